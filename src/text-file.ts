// Decodes a text file, whichever editor or shell wrote it.

export type TextEncoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** Detects the encoding as YAML does: by the byte-order mark, or by the zero byte of a first character in ASCII. */
export function detectEncoding(bytes: Uint8Array): TextEncoding {
  const [first, second] = bytes;
  if (first === undefined || second === undefined) return 'utf-8';
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}

/** True if the file is UTF-16 or starts with a byte-order mark, so that its bytes differ from its text in UTF-8. */
export function hasBomOrUtf16(bytes: Uint8Array): boolean {
  return detectEncoding(bytes) !== 'utf-8' || (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf);
}

/**
 * Decodes UTF-8, UTF-16LE or UTF-16BE and removes one leading byte-order mark. Line endings are left as they are.
 * Never throws: an invalid sequence becomes U+FFFD.
 */
export function decodeTextFile(bytes: Uint8Array): string {
  return new TextDecoder(detectEncoding(bytes)).decode(bytes);
}
