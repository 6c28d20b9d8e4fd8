// Compares and prints messages.

import { toName } from '../../../src/bytes.js';

const SHOWN_BYTES = 32;

/** One line of JSON, without the fields that have their default value. */
export function show(message: unknown, lengthMax = 700): string {
  function replace(this: Record<string, unknown>, field: string, value: unknown): unknown {
    const original = this[field];
    const plain = original instanceof Uint8Array ? toName(original.subarray(0, SHOWN_BYTES)) : value;
    if (field !== '' && !plain) return undefined;
    return typeof plain === 'bigint' ? String(plain) : plain;
  }
  return (JSON.stringify(message, replace) ?? 'nothing').slice(0, lengthMax);
}

/** Describes the first difference, if there is one. Fields that `expected` does not have are ignored. */
export function difference(actual: unknown, expected: unknown): string | undefined {
  if (actual === expected) return undefined;
  if (typeof actual !== 'object' || typeof expected !== 'object') return mismatch(actual, expected);
  if (expected instanceof Uint8Array)
    return areEqual(actual as Uint8Array, expected) ? undefined : mismatch(actual, expected);
  if (Array.isArray(expected)) {
    const list = actual as unknown[];
    for (let at = 0; at < Math.max(list.length, expected.length); at++) {
      const found = difference(list[at], expected[at]);
      if (found !== undefined) return `[${at}]${found}`;
    }
    return undefined;
  }
  for (const field in expected) {
    const found = difference((actual as Record<string, unknown>)[field], (expected as Record<string, unknown>)[field]);
    if (found !== undefined) return `.${field}${found}`;
  }
  return undefined;
}

const mismatch = (actual: unknown, expected: unknown): string => ` is ${show(actual)}, expected ${show(expected)}`;

/** A loop is faster than a native call for the short keys and values that most seeds use. */
function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  if (a.length > 64) return Buffer.compare(a, b) === 0;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}
