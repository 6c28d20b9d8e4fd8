// Converts keys and values between bytes, text and JSON. A conversion that would lose data throws instead.

import { types } from 'node:util';
import { unpooled } from '../../../proto/buffers.js';
import { prefixEnd as endOfPrefix } from '../../../proto/slots.js';
import { check, bytes as isBytes, refusal } from './arguments.js';

/** A key or value. A string is encoded as UTF-8. */
export type Bytes = string | Uint8Array;

/** Converts a key to a string with one character per byte, for use as the key of a Map. */
export const nameOf = (key: Uint8Array): string => (Buffer.isBuffer(key) ? key : Buffer.from(key)).toString('latin1');

const NOT_ASCII = /[^\0-\x7f]/;

export const isAsciiText = (text: string): boolean => !NOT_ASCII.test(text);

/** The `nameOf` a key that is given as well-formed text. */
export const nameOfText = (key: string): string => (NOT_ASCII.test(key) ? Buffer.from(key).toString('latin1') : key);

/** Like `startsWith`, which takes four times as long for the prefixes of keys. */
export const hasPrefix = (name: string, prefix: string): boolean => name.lastIndexOf(prefix, 0) === 0;

/** The key that has this `nameOf`. */
export const keyOfName = (name: string): Buffer => Buffer.from(name, 'latin1');

/** The same key as text, in which invalid UTF-8 is replaced. */
export const textOfName = (name: string): string => (NOT_ASCII.test(name) ? keyOfName(name).toString() : name);

/** Throws TypeError unless `value` is well-formed text or bytes. `name` is the argument's name in the error. */
export function toBytes(value: Bytes, name = 'key'): Uint8Array {
  // UTF-8 encodes every lone surrogate as the same replacement character, so different keys would collide.
  if (typeof value === 'string' && value.isWellFormed()) return Buffer.from(value, 'utf8');
  if (types.isUint8Array(value)) return value;
  const takes =
    typeof value === 'string' ? 'a string without lone surrogates, or bytes' : 'a string or bytes (a Uint8Array)';
  throw refusal(name, value, { takes });
}

/** Like `toBytes`, for an argument that a long-lived object keeps. */
export const keptBytes = (value: Bytes, name = 'key'): Uint8Array => unpooled(toBytes(value, name));

/** Returns the exclusive end of the range of all keys that start with the given prefix. */
export function prefixEnd(text: Bytes): Uint8Array {
  return endOfPrefix(toBytes(text, 'prefix')) ?? FROM_KEY;
}

/** The range end that means "up to the last key". */
export const FROM_KEY: Uint8Array = Buffer.from([0]);

/** Returns the range of all keys that start with `prefix`. An empty prefix selects every key. */
export function prefixRange(prefix: Bytes): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = toBytes(prefix, 'prefix');
  return key.length === 0 ? { key: FROM_KEY, rangeEnd: FROM_KEY } : { key, rangeEnd: prefixEnd(key) };
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes a key or value as text. Throws TypeError if it is not valid UTF-8. */
export function textOf(bytes: Uint8Array): string {
  check('bytes', bytes, isBytes);
  return decoder.decode(bytes);
}

/** Parses a value as JSON. The result is not validated against `T`. Throws SyntaxError for invalid JSON. */
export function jsonOf<T = unknown>(bytes: Uint8Array): T {
  return JSON.parse(textOf(bytes)) as T;
}
