// The keys and leases that a request names. The rows of method-table.ts refer to these functions.

import type { RequestOp, TxnRequest } from '../../proto/gen/rpc.js';
import type { LeaderKey } from '../../proto/gen/v3election.js';
import { prefixEnd } from '../../proto/slots.js';
import { EMPTY } from '../../proto/wire.js';
import type { Access } from '../auth/permissions.js';
import { candidatePrefix } from '../lock-queue/candidate.js';
import { putsOf } from '../mvcc/eval/request-checks.js';

/** `rangeEnd` is as in a RangeRequest: empty for a single key, `\0` for all keys from `key` on. */
export interface KeyRange {
  readonly access: Access;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** A request's use of a lease, which affects or reveals all attached keys. The caller needs `access` to each of them. */
export interface LeaseUse {
  readonly access: Access;
  readonly lease: bigint;
  /** The user who granted the lease needs no permission for keys that others have attached. */
  readonly isOpenToOwner?: boolean;
}

export type Keys<Req> = (request: Req) => readonly KeyRange[];
export type Leases<Req> = (request: Req) => readonly LeaseUse[];

const NONE: readonly never[] = [];
export const none = (): readonly never[] => NONE;
const TO_LAST = Buffer.of(0);

const range = (access: Access, key: Uint8Array, rangeEnd: Uint8Array = EMPTY): KeyRange => ({ access, key, rangeEnd });
const under = (access: Access, prefix: Uint8Array): readonly KeyRange[] => [
  range(access, prefix, prefixEnd(prefix) ?? TO_LAST),
];
export const everything: Keys<unknown> = () => [range('read', TO_LAST, TO_LAST)];

interface Span {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly prevKv?: boolean;
}
export const readOf = ({ key, rangeEnd }: Span): readonly KeyRange[] => [range('read', key, rangeEnd)];
/** A write with `prevKv` returns the old value, so it also needs read permission. */
export const writeOf = ({ key, rangeEnd, prevKv }: Span): readonly KeyRange[] => {
  const write = range('write', key, rangeEnd);
  return prevKv === true ? [write, range('read', key, rangeEnd)] : [write];
};

/** Appends the key ranges of the comparisons and of both branches to `into`, whichever branch is taken. */
export const keysOfTxn = ({ compare, success, failure }: TxnRequest, into: KeyRange[] = []): readonly KeyRange[] => {
  for (const one of compare) into.push(...readOf(one));
  for (const ops of [success, failure]) for (const op of ops) addKeysOfOp(op, into);
  return into;
};
const addKeysOfOp = (
  { requestRange, requestPut, requestDeleteRange, requestTxn, requestAdd }: RequestOp,
  into: KeyRange[],
): void => {
  if (requestTxn !== undefined) return void keysOfTxn(requestTxn, into);
  const write = requestPut ?? requestDeleteRange;
  if (requestRange !== undefined) into.push(...readOf(requestRange));
  else if (write !== undefined) into.push(...writeOf(write));
  // An add returns the sum, which reveals the value.
  else if (requestAdd !== undefined) into.push(range('write', requestAdd.key), range('read', requestAdd.key));
};

export const keysOfWatch: Keys<{ createRequest: Span | undefined }> = ({ createRequest }) =>
  createRequest === undefined ? NONE : readOf(createRequest);

/** The keys of the holder and the waiters of a lock or election lie below its name. */
export const readsQueue: Keys<{ name: Uint8Array }> = ({ name }) => under('read', candidatePrefix(name));
export const writesQueue: Keys<{ name: Uint8Array }> = ({ name }) => under('write', candidatePrefix(name));
export const keyOfLeader: Keys<{ leader: LeaderKey | undefined }> = ({ leader }) =>
  leader === undefined ? NONE : [range('write', leader.key)];

/** Changing or checking a routing rule can reveal an example key, so it needs read permission for the prefix. */
export const ofPrefix: Keys<{ prefix: Uint8Array }> = ({ prefix }) => under('read', prefix);
export const ofPrefixes: Keys<{ prefixes: Uint8Array[] }> = ({ prefixes }) => prefixes.flatMap((p) => under('read', p));
export const ofRule: Keys<{ rule: { prefix: Uint8Array } | undefined }> = ({ rule }) => (rule ? ofPrefix(rule) : NONE);

export const uses = (lease: bigint, access: Access = 'write'): readonly LeaseUse[] =>
  lease === 0n ? NONE : [{ access, lease }];
/** As in etcd, attaching a key to a lease requires permission to revoke that lease. */
export const leaseOf: Leases<{ lease: bigint }> = ({ lease }) => uses(lease);
export const leaseOfLeader: Leases<{ leader: LeaderKey | undefined }> = ({ leader }) => uses(leader?.lease ?? 0n);
export const leasesOfTxn: Leases<TxnRequest> = (request) =>
  [...new Set(putsOf(request).map(({ lease }) => lease))].flatMap((lease) => uses(lease));
export const renews: Leases<bigint> = (lease) => uses(lease).map((use) => ({ ...use, isOpenToOwner: true }));
