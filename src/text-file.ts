// Decodes a text file as browsers do: a byte-order mark names the encoding, and without one it is UTF-8.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** The cause and the remedy for bytes that `decodeText` refuses. */
export const NOT_TEXT = 'it is not text in UTF-8, or in UTF-16 with a byte-order mark: save it as UTF-8';

/** The encoding that the byte-order mark at the start names, or undefined if there is none. */
export const markedEncoding = (bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | undefined =>
  getBOMEncoding(bytes) ?? undefined;

const decode = (bytes: Uint8Array, fatal: boolean): string =>
  new TextDecoder(markedEncoding(bytes), { fatal }).decode(bytes);

/** Returns the text without its byte-order mark, or undefined if it has an invalid sequence or a NUL. */
export function decodeText(bytes: Uint8Array): string | undefined {
  try {
    return withoutNul(decode(bytes, true));
  } catch {
    return undefined;
  }
}

/**
 * Like `decodeText`, but for ASCII formats, whose comments may be in any encoding: an invalid sequence becomes U+FFFD.
 * NULs at the end are dropped, because programs that use Mbed TLS write them after PEM.
 */
export function decodeTextLeniently(bytes: Uint8Array): string | undefined {
  const text = decode(bytes, false);
  let end = text.length;
  while (text[end - 1] === '\0') end--;
  return withoutNul(text.slice(0, end));
}

/** No text has a NUL. UTF-16 without a mark has many, and can be valid UTF-8. */
const withoutNul = (text: string): string | undefined => (text.includes('\0') ? undefined : text);
