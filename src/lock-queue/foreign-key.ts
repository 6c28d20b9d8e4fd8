// In etcd's lock and election recipes, every key under `<name>/` is in the queue, including keys that were stored there for
// another purpose. Hexkeep queues the same way, so that all clients agree on the holder, and reports such keys.

import type { KeyValue } from '../../proto/gen/kv.js';

/**
 * A key suffix that looks like a generated lease ID. It need not match the key's current lease, because a candidate
 * keeps its key when it proclaims under a new lease.
 */
const LEASE_ID = /^[0-9a-f]{12,}$/;

const QUOTED_BYTES_MAX = 200;

/** Whether `kv`, which is stored under `prefix`, was not created by a candidate for that name. */
export function isForeignKey(prefix: Uint8Array, { key, lease }: Pick<KeyValue, 'key' | 'lease'>): boolean {
  if (lease === 0n) return true;
  // Keys of shared locks start with "r". The etcd3 package for Node.js writes the lease ID in decimal.
  const suffix = Buffer.from(key.subarray(prefix.length)).toString('latin1').replace(/^r/, '');
  return suffix !== lease.toString(16) && suffix !== lease.toString(10) && !LEASE_ID.test(suffix);
}

/** A key for use in a message: quoted, escaped and truncated. */
export const quoteKey = (key: Uint8Array): string =>
  JSON.stringify(
    Buffer.from(key.subarray(0, QUOTED_BYTES_MAX)).toString() + (key.length > QUOTED_BYTES_MAX ? '…' : ''),
  );

/** Tells a user which key blocks the queue under `prefix`, and what to do about it. */
export const explainForeignKey = (prefix: Uint8Array, key: Uint8Array): string =>
  `the key ${quoteKey(key)} blocks the lock or election ${quoteKey(prefix.subarray(0, -1))}: every key under ` +
  `${quoteKey(prefix)} counts as a candidate; delete the key, or use a name that has no other keys under it`;
