// Makes the guard of a lock or leadership valid in every namespace, and in only one incarnation of the cluster.
//
// A guard is a plain comparison whose key is relative to the lock's namespace. The key's bytes also carry the absolute key in a
// hidden property, which survives when the comparison is copied or nested. A transaction substitutes the absolute key before it
// is sent, and namespaces do not prefix that key. A second property holds the binding of the holder's session, because a
// restore can bring the key back with its token, or give that token to another holder.

import { unpooled } from '../../../proto/buffers.js';
import {
  type CompareInit,
  CompareResult,
  CompareTarget,
  type RequestOpInit,
  type TxnRequestInit,
} from '../../../proto/gen/rpc.js';
import type { ClusterBinding } from './cluster-binding.js';

/** Registered globally, because a program may load both the ES module and the CommonJS build. */
const ABSOLUTE = Symbol.for('hexkeep.absoluteKey');
const BINDING = Symbol.for('hexkeep.incarnation');

type Anchored = Uint8Array & { readonly [ABSOLUTE]?: Uint8Array; readonly [BINDING]?: ClusterBinding | undefined };

/**
 * Attaches to `key` its absolute form, which includes the namespace `prefix` (undefined: no namespace). Returns `key`.
 */
export function anchorKey(key: Uint8Array, prefix: Uint8Array | undefined): Uint8Array {
  const absolute = unpooled(prefix === undefined ? key : Buffer.concat([prefix, key]));
  Object.defineProperty(absolute, ABSOLUTE, { value: absolute });
  return Object.defineProperty(key, ABSOLUTE, { value: absolute });
}

/** The absolute form of a key that went through `anchorKey`. Any other key is returned unchanged. */
export const absoluteKeyOf = (key: Anchored): Uint8Array => key[ABSOLUTE] ?? key;

/** Whether `key` is an absolute key from `absoluteKeyOf`, which a namespace must not prefix. */
export const isAbsoluteKey = (key: Anchored): boolean => key[ABSOLUTE] === key;

/** Makes the guards of an anchored key false outside the binding of `session`. Returns `key`. */
export function bindKey(key: Uint8Array, session: { readonly binding: ClusterBinding | undefined }): Uint8Array {
  for (const form of [key, absoluteKeyOf(key)])
    Object.defineProperty(form, BINDING, { value: session.binding, configurable: true });
  return key;
}

/** Returns the binding for which a guard was made. Other comparisons of the same key have none. */
function bindingOf({ key, result = CompareResult.EQUAL, createRevision = 0 }: CompareInit): ClusterBinding | undefined {
  return createRevision > 0 && result === CompareResult.EQUAL ? (key as Anchored | undefined)?.[BINDING] : undefined;
}

/** No version is negative. The key stays, so that the transaction needs the same permissions and partitions. */
const never = ({ key }: CompareInit): CompareInit => ({
  key,
  target: CompareTarget.VERSION,
  result: CompareResult.LESS,
  version: 0,
});

/**
 * If the comparison is a guard (it checks that a lock is held), replaces its key with the absolute key, and makes it false
 * if its binding is over. A comparison of a range is left unchanged, because its end is relative to the transaction's
 * namespace.
 */
export function resolveGuard(compare: CompareInit): CompareInit {
  const absolute = (compare.key as Anchored | undefined)?.[ABSOLUTE];
  if (absolute === undefined || (compare.rangeEnd?.length ?? 0) > 0) return compare;
  const resolved = { ...compare, key: absolute };
  return bindingOf(compare)?.isOver === true ? never(resolved) : resolved;
}

/** Maps the comparisons of a transaction, and of the transactions nested in it. */
function mapComparisons(request: TxnRequestInit, map: (compare: CompareInit) => CompareInit): TxnRequestInit {
  const { compare = [], success = [], failure = [] } = request;
  const nested = (op: RequestOpInit): RequestOpInit =>
    op.requestTxn === undefined ? op : { ...op, requestTxn: mapComparisons(op.requestTxn, map) };
  return {
    ...request,
    compare: compare.map((one) => map(one)),
    success: success.map(nested),
    failure: failure.map(nested),
  };
}

/** Applies `resolveGuard` to a transaction, and to the transactions nested in it. */
export const resolveGuards = (request: TxnRequestInit): TxnRequestInit => mapComparisons(request, resolveGuard);

/** Makes the guards of the stale bindings false. */
export const failGuards = (request: TxnRequestInit, isStale: (of: ClusterBinding) => boolean): TxnRequestInit =>
  mapComparisons(request, (compare) => {
    const binding = bindingOf(compare);
    return binding !== undefined && isStale(binding) ? never(compare) : compare;
  });

/** Lists the distinct bindings of the guards in a transaction, including nested ones. */
export function bindingsOfGuards(request: TxnRequestInit, found: ClusterBinding[] = []): ClusterBinding[] {
  for (const compare of request.compare ?? []) {
    const binding = bindingOf(compare);
    if (binding !== undefined && !found.includes(binding)) found.push(binding);
  }
  for (const ops of [request.success, request.failure])
    for (const { requestTxn } of ops ?? []) if (requestTxn !== undefined) bindingsOfGuards(requestTxn, found);
  return found;
}
