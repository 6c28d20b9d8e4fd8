// Computes how much a request may add to the quota usage of a key prefix: keys, bytes, bytes of MVCC history, and
// leases.

import { type LockAcquireRequest, LockKind } from '../../../proto/gen/hexkeep.js';
import { KeyValue } from '../../../proto/gen/kv.js';
import type { PutRequest, RequestOp, TxnRequest } from '../../../proto/gen/rpc.js';
import type { CampaignRequest, ProclaimRequest } from '../../../proto/gen/v3election.js';
import { INTEGER_BYTES_MAX } from '../../../proto/integers.js';
import { overlaps } from '../../../proto/slots.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { candidateKey, candidatePrefix, exclusive, shared } from '../../lock-queue/candidate.js';
import { changeBytes } from '../../mvcc/format/state-records.js';

/** A put that a request may execute. */
export interface Put extends Pick<PutRequest, 'key' | 'value' | 'lease'> {
  readonly ignoreValue?: boolean;
  /** The server will grant a new lease for this put. */
  readonly grantsLease?: boolean;
  /** `key` is a placeholder: the real key ends with the ID of a lease that the server has yet to grant. */
  readonly isUnnamed?: boolean;
  /** For a lock or campaign request, the prefix of the queue of waiters that the key joins. */
  readonly queue?: Buffer;
}

/** Upper bounds for whichever branches of a transaction are executed. Deletions are not subtracted. */
export interface Amounts {
  keys: number;
  bytes: number;
  historyBytes: number;
}

export interface Additions extends Amounts {
  /** What the largest single put contributes to `bytes` and to `historyBytes`. */
  largestBytes: number;
  largestHistoryBytes: number;
  /** Across all branches: the names of keys that do not exist yet, and the IDs of the leases used. */
  readonly newKeys: Set<string>;
  readonly leases: Set<bigint>;
  /** Numbers of new keys and leases whose names or IDs are not known yet. */
  unnamedKeys: number;
  grantedLeases: number;
  readonly queue: Put['queue'];
}

/** The lease ID that gives the longest key for a lock or election waiter; such a key ends with its lease ID. */
const LONGEST_LEASE = 2n ** 63n - 1n;
/** An add counts as a put of the longest sum. */
const LONGEST_SUM = new Uint8Array(INTEGER_BYTES_MAX);
const RECORD_BYTES = changeBytes({ type: 'put', kv: KeyValue.empty() });

export const putOfProclaim = ({ leader, value }: ProclaimRequest): Put | undefined =>
  leader && { key: leader.key, value, lease: leader.lease, grantsLease: leader.lease === 0n };

export function putOfCandidate(request: { name: Uint8Array } & Partial<CampaignRequest & LockAcquireRequest>): Put {
  const { name, lease = 0n, value = EMPTY, kind } = request;
  const queue = candidatePrefix(name);
  const key = candidateKey(queue, kind === LockKind.SHARED ? shared : exclusive, lease || LONGEST_LEASE);
  return { key, value, lease, grantsLease: lease === 0n, isUnnamed: lease === 0n, queue };
}

/**
 * Returns undefined if the request writes no key below `prefix`. `sizeOf` returns the size of a key's present value,
 * if it is known to exist.
 */
export function additionsOf(
  request: Put | TxnRequest,
  prefix: Uint8Array,
  sizeOf: (key: Uint8Array) => number | undefined,
): Additions | undefined {
  const all = {
    largestBytes: 0,
    largestHistoryBytes: 0,
    newKeys: new Set<string>(),
    leases: new Set<bigint>(),
    unnamedKeys: 0,
    grantedLeases: 0,
    queue: 'key' in request ? request.queue : undefined,
  };
  const addPut = ({ key, value, lease, ignoreValue, grantsLease, isUnnamed }: Put, to: Amounts): void => {
    if (!overlaps(prefix, key, EMPTY)) return;
    const old = isUnnamed ? undefined : sizeOf(key);
    const size = key.length + (ignoreValue ? (old ?? 0) : value.length);
    const growth = Math.max(0, size - (old === undefined ? 0 : key.length + old));
    to.bytes += growth;
    to.historyBytes += RECORD_BYTES + size;
    all.largestBytes = Math.max(all.largestBytes, growth);
    all.largestHistoryBytes = Math.max(all.largestHistoryBytes, RECORD_BYTES + size);
    if (grantsLease) all.grantedLeases++;
    else if (lease !== 0n) all.leases.add(lease);
    if (old !== undefined) return;
    to.keys++;
    if (isUnnamed) all.unnamedKeys++;
    else all.newKeys.add(toName(key));
  };
  const ofBranch = (ops: readonly RequestOp[]): Amounts => {
    const sum = { keys: 0, bytes: 0, historyBytes: 0 };
    for (const { requestPut, requestTxn, requestAdd } of ops) {
      if (requestPut !== undefined) addPut(requestPut, sum);
      else if (requestTxn !== undefined) addTxn(requestTxn, sum);
      else if (requestAdd !== undefined) addPut({ key: requestAdd.key, value: LONGEST_SUM, lease: 0n }, sum);
    }
    return sum;
  };
  const addTxn = ({ success, failure }: TxnRequest, to: Amounts): void => {
    const [one, other] = [ofBranch(success), ofBranch(failure)];
    to.keys += Math.max(one.keys, other.keys);
    to.bytes += Math.max(one.bytes, other.bytes);
    to.historyBytes += Math.max(one.historyBytes, other.historyBytes);
  };
  const sum = { keys: 0, bytes: 0, historyBytes: 0 };
  if ('key' in request) addPut(request, sum);
  else addTxn(request, sum);
  return sum.historyBytes === 0 ? undefined : Object.assign(all, sum);
}
