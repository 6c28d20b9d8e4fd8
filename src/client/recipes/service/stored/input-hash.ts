// Tells a repeated call from another one with the same ID. A call or send whose ID the program has chosen carries the hash of its
// input, and the owner copies that to its result.
//
// Invariant: no caller gets, and no send is ended by, a result with the hash of another input. A result without a hash matches
// every input, because workers and callers of 0.6.0 write none.

import { hash } from 'node:crypto';
import { record } from '../../../base/arguments.js';
import { formsOf } from '../deploy/forms.js';
import { objectOf } from './results.js';

/** These are 132 bits. */
const HASH_CHARS = 22;
const FIELD = '"inputHash"';

const withSortedProperties = (_name: string, value: unknown): unknown =>
  record.accepts(value)
    ? Object.fromEntries(Object.entries(value as object).sort(([a], [b]) => (a < b ? -1 : 1)))
    : value;

/**
 * Hashes the input of a call or a send in its stored form. The order of an object's properties does not count. An input with versions gets a list of
 * `VERSION:HASH`.
 */
export function hashOfInput(json: Uint8Array): string {
  const { input } = objectOf<{ input?: unknown }>(json) ?? {};
  const hashes = formsOf(input).map(({ version, value }) => {
    const digest = hash('sha256', JSON.stringify({ input: value }, withSortedProperties), 'base64url');
    return (version === 1 ? '' : `${version}:`) + digest.slice(0, HASH_CHARS);
  });
  return hashes.join();
}

const versionOf = (one: string): string => one.slice(0, one.indexOf(':') + 1);

/** Whether two hashes agree in the newest version that both have. An older one may lack what tells two inputs apart. */
export function areOfOneInput(some: string, other: string | undefined): boolean {
  const others = other?.split(',') ?? [];
  const newest = some.split(',').findLast((one) => others.some((each) => versionOf(each) === versionOf(one)));
  return newest !== undefined && others.includes(newest);
}

/** The hash that a call, a send or a result carries. Most have none, and are not parsed. */
export function carriedHash(json: Uint8Array | string): string | undefined {
  const searched = typeof json === 'string' ? json : Buffer.from(json.buffer, json.byteOffset, json.byteLength);
  if (!searched.includes(FIELD)) return undefined;
  const inputHash = objectOf<{ inputHash?: unknown }>(json)?.inputHash;
  return typeof inputHash === 'string' ? inputHash : undefined;
}

/** Whether `result` is known to be that of another input than the one with `inputHash`. */
export const isOfOtherInput = (result: Uint8Array, inputHash: string | undefined): boolean =>
  inputHash !== undefined && !areOfOneInput(carriedHash(result) ?? inputHash, inputHash);
