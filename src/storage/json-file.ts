// The checksum of the small JSON files in a data directory. Most flipped bits leave JSON valid, but change its meaning.
//
//   {"crc32":"<checksum of the following lines>",
//   "format":7,...}
//
// Releases before 0.3.0 write no checksum. When they change a file they may keep the field, but not the line break
// after it. So only a checksum on a line of its own is verified. [compat:data]

import { asBuffer } from '../bytes.js';
import { crc32 } from '../checksum.js';
import { CorruptionError, DAMAGE_REMEDY } from '../errors.js';

const HEAD = /^\{"crc32":"([0-9a-f]{8})",(\n?)/;

const checksumOf = (rest: string): string => crc32(rest).toString(16).padStart(8, '0');

/** `json` is an object with at least one field. */
export function encodeJsonFile(json: string): Buffer {
  const rest = `${json.slice(1)}\n`;
  return Buffer.from(`{"crc32":"${checksumOf(rest)}",\n${rest}`);
}

/** Returns the JSON without its checksum. Throws CorruptionError if that does not match. */
export function decodeJsonFile(file: string, bytes: Uint8Array): string {
  const text = asBuffer(bytes).toString();
  const [head, checksum, lineBreak] = HEAD.exec(text) ?? [];
  if (head === undefined) return text;
  const rest = text.slice(head.length);
  if (lineBreak === '' || checksumOf(rest) === checksum) return `{${rest}`;
  const what = 'the file is damaged (checksum does not match); if you can correct it, also remove its "crc32" field';
  throw new CorruptionError(file, -1, what, DAMAGE_REMEDY);
}
