// The text of a configuration file, whatever program wrote it.

import { ConfigError } from '../../src/errors.js';
import { detectEncoding } from '../../src/text-file.js';

const BOM = '\uFEFF';

/** UTF-8 or UTF-16, with the line ends of any system. Throws ConfigError for what is no text. */
export function textOf(path: string, bytes: Uint8Array): string {
  let text: string;
  try {
    text = new TextDecoder(detectEncoding(bytes), { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    // The same error as for zeros.
    text = '\0';
  }
  if (text.includes('\0')) {
    throw new ConfigError(`configuration file ${path}: it is not text in UTF-8 or UTF-16: save it as one of them`);
  }
  return text.replace(BOM, '').replace(/\r\n?/g, '\n');
}
