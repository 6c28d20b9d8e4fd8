// Keys and values as byte strings, and their lossless text form for the page, its inputs and its URLs.

/** A string with one character for each byte, so `<` compares in the store's key order. */
export type Bytes = string;

/** The keys from `start` up to but excluding `end`. An undefined `end` means no upper bound. */
export interface Span {
  readonly start: Bytes;
  readonly end: Bytes | undefined;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const fromBase64 = (base64 = ''): Bytes => atob(base64);

export function toArray(bytes: Bytes): Uint8Array<ArrayBuffer> {
  const array = new Uint8Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) array[i] = bytes.charCodeAt(i);
  return array;
}

export const fromArray = (array: Uint8Array): Bytes => Array.from(array, (byte) => String.fromCharCode(byte)).join('');

export const utf8Of = (text: string): Bytes => fromArray(encoder.encode(text));

/** Returns undefined if `bytes` is not valid UTF-8. */
export function decode(bytes: Bytes): string | undefined {
  try {
    return decoder.decode(toArray(bytes));
  } catch {
    return undefined;
  }
}

export const hexOf = (byte: Bytes): string => byte.charCodeAt(0).toString(16).padStart(2, '0');
const escaped = (bytes: Bytes): string => Array.from(bytes, (byte) => `\\x${hexOf(byte)}`).join('');

/** A possible UTF-8 sequence, or any other byte except printable ASCII. */
const NOT_PLAIN = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]|\\/g;
/** Control and format characters are invisible, and some of them reorder the text around them. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

/** Shows bytes as text, with `\xNN` for invisible characters and invalid UTF-8. `parseText` is its inverse. */
export const textOf = (bytes: Bytes): string =>
  bytes.replace(NOT_PLAIN, (sequence) => {
    if (sequence === '\\') return '\\\\';
    const char = decode(sequence);
    return char === undefined || INVISIBLE.test(char) ? escaped(sequence) : char;
  });

export const parseText = (text: string): Bytes =>
  utf8Of(text).replace(/\\(?:\\|x([0-9a-fA-F]{2}))/g, (_, hex?: string) =>
    hex === undefined ? '\\' : String.fromCharCode(Number.parseInt(hex, 16)),
  );

/** Like `textOf`, but cut off after `bytesMax`. */
export const excerptOf = (bytes: Bytes, bytesMax: number): string =>
  bytes.length > bytesMax ? `${textOf(bytes.slice(0, bytesMax))}…` : textOf(bytes);

/** The first key after all keys that begin with `prefix`; undefined if there is none. */
export function prefixEnd(prefix: Bytes): Bytes | undefined {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === '\xff') length--;
  if (length === 0) return undefined;
  return prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1);
}

export const under = (prefix: Bytes): Span => ({ start: prefix, end: prefixEnd(prefix) });

/** Converts from etcd's form, where an empty end means a single key and `\0` means no upper bound. */
export function spanOf(key: Bytes, rangeEnd: Bytes): Span {
  if (rangeEnd === '') return { start: key, end: `${key}\0` };
  return rangeEnd === '\0' ? { start: key === '\0' ? '' : key, end: undefined } : { start: key, end: rangeEnd };
}

export const isSingleKey = ({ start, end }: Span): boolean => end === `${start}\0`;
export const isPrefix = ({ start, end }: Span): boolean => end === prefixEnd(start);

export function describeSpan(span: Span): string {
  const start = excerptOf(span.start, 200);
  if (isSingleKey(span)) return start;
  if (isPrefix(span)) return span.start === '' ? 'all keys' : `${start}*`;
  return span.end === undefined ? `from ${start}` : `${start} to ${excerptOf(span.end, 200)}`;
}

/** The parts of `spans` that lie within `bounds`. */
export const clip = (spans: readonly Span[], bounds: Span): Span[] =>
  spans
    .map(({ start, end }) => ({
      start: [start, bounds.start].sort()[1] as Bytes,
      end: end === undefined || (bounds.end !== undefined && bounds.end < end) ? bounds.end : end,
    }))
    .filter(({ start, end }) => end === undefined || start < end);

/** Sorts spans, and joins those that overlap or touch. */
export function merge(spans: readonly Span[]): Span[] {
  const merged: Span[] = [];
  for (const span of spans.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = merged.at(-1);
    if (last === undefined || (last.end !== undefined && last.end < span.start)) merged.push(span);
    else if (last.end !== undefined && (span.end === undefined || span.end > last.end))
      merged[merged.length - 1] = { start: last.start, end: span.end };
  }
  return merged;
}

/** `key` up to and including its last `/`. */
export const folderOf = (key: Bytes): Bytes => key.slice(0, key.lastIndexOf('/') + 1);
