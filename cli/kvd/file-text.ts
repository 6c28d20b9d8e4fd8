// Decodes a configuration file, whichever editor or shell wrote it.

import { ConfigError } from '../../src/errors.js';
import { detectEncoding } from '../../src/text-file.js';

const BOM = '\uFEFF';

/** Decodes UTF-8 or UTF-16 and normalises line endings. Throws ConfigError if the file is not text. */
export function textOf(path: string, bytes: Uint8Array): string {
  let text: string;
  try {
    text = new TextDecoder(detectEncoding(bytes), { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    // An invalid encoding gets the same error as NUL bytes, below.
    text = '\0';
  }
  if (text.includes('\0')) {
    throw new ConfigError(`configuration file ${path}: it is not text in UTF-8 or UTF-16: save it as one of them`);
  }
  return text.replace(BOM, '').replace(/\r\n?/g, '\n');
}
