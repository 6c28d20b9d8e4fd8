// Makes the guard of a lock or leadership valid in every namespace.
//
// A guard is a plain comparison whose key is relative to the lock's namespace. The key's bytes also carry the absolute key in a
// hidden property, which survives when the comparison is copied or nested. A transaction substitutes the absolute key before it
// is sent, and namespaces do not prefix that key.

import type { CompareInit, RequestOpInit, TxnRequestInit } from '../../proto/gen/rpc.js';

/** Registered globally, because a program may load both the ES module and the CommonJS build. */
const ABSOLUTE = Symbol.for('hexkeep.absoluteKey');

type Anchored = Uint8Array & { readonly [ABSOLUTE]?: Uint8Array };

/**
 * Attaches to `key` its absolute form, which includes the namespace `prefix` (undefined: no namespace). Returns `key`.
 */
export function anchorKey(key: Uint8Array, prefix: Uint8Array | undefined): Uint8Array {
  const absolute = Buffer.concat(prefix === undefined ? [key] : [prefix, key]);
  Object.defineProperty(absolute, ABSOLUTE, { value: absolute });
  return Object.defineProperty(key, ABSOLUTE, { value: absolute });
}

/** The absolute form of a key that went through `anchorKey`. Any other key is returned unchanged. */
export const absoluteKeyOf = (key: Anchored): Uint8Array => key[ABSOLUTE] ?? key;

/** Whether `key` is an absolute key from `absoluteKeyOf`, which a namespace must not prefix. */
export const isAbsoluteKey = (key: Anchored): boolean => key[ABSOLUTE] === key;

/**
 * If the comparison is a guard (it checks that a lock is held), replaces its key with the absolute key. A comparison of
 * a range is left unchanged, because its end is relative to the transaction's namespace.
 */
export function resolveGuard(compare: CompareInit): CompareInit {
  const absolute = (compare.key as Anchored | undefined)?.[ABSOLUTE];
  return absolute === undefined || (compare.rangeEnd?.length ?? 0) > 0 ? compare : { ...compare, key: absolute };
}

const resolveNested = (op: RequestOpInit): RequestOpInit =>
  op.requestTxn === undefined ? op : { ...op, requestTxn: resolveGuards(op.requestTxn) };

/** Replaces the keys of lock guards with their absolute keys, in a transaction and in the transactions nested in it. */
export const resolveGuards = ({ compare = [], success = [], failure = [] }: TxnRequestInit): TxnRequestInit => ({
  compare: compare.map(resolveGuard),
  success: success.map(resolveNested),
  failure: failure.map(resolveNested),
});
