// Checks a request before it is proposed: etcd's validation in etcd's order (v3rpc/key.go), and the storage quota. Also
// lists the keys and leases that a request touches.

import type {
  AddRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { isEmptyRange, isSingle, isToLast } from '../format/key-range.js';
import { ChangedKeys } from './changed-keys.js';

export function checkRange(r: RangeRequest): void {
  if (r.key.length === 0) throw errors.emptyKey();
  if (r.sortOrder < 0 || r.sortOrder > 2 || r.sortTarget < 0 || r.sortTarget > 4) throw errors.invalidSortOption();
}

export function checkPut(r: PutRequest): void {
  if (r.key.length === 0) throw errors.emptyKey();
  if (r.ignoreValue && r.value.length > 0) throw errors.valueProvided();
  if (r.ignoreLease && r.lease !== 0n) throw errors.leaseProvided();
}

export function checkDelete(r: DeleteRangeRequest): void {
  if (r.key.length === 0) throw errors.emptyKey();
}

function checkAdd({ key, sumMin, sumMax }: AddRequest): void {
  if (key.length === 0) throw errors.emptyKey();
  if (sumMin !== undefined && sumMax !== undefined && sumMin > sumMax) throw errors.emptyBounds();
}

/**
 * The operation's add, unless it has another request too. Such an operation is rejected now, but the log of a release
 * before 0.1.0 may have one, and that release applied the other request. [compat:data]
 */
export const addOf = (op: RequestOp): AddRequest | undefined =>
  op.requestAdd === undefined ||
  (op.requestRange ?? op.requestPut ?? op.requestDeleteRange ?? op.requestTxn) !== undefined
    ? undefined
    : op.requestAdd;

/**
 * Maximum nesting depth of transactions, whatever the operation limit is. Each level uses stack space at apply time,
 * and a replica cannot get past a log entry that it fails to apply.
 */
const NESTED_MAX = 128;

/** Validates operation counts and keys, and rejects the overlapping writes that etcd rejects. */
export function checkTxn(r: TxnRequest, opsMax: number): void {
  checkOps(r, opsMax, NESTED_MAX);
  checkWrites(r.success);
  checkWrites(r.failure);
}

/** The limit holds for each list; a nested transaction's budget is what its parent left. */
function checkOps(r: TxnRequest, opsMax: number, nestedMax: number): void {
  const used = Math.max(r.compare.length, r.success.length, r.failure.length);
  if (used > opsMax || nestedMax === 0) throw errors.tooManyOps();
  for (const compare of r.compare) if (compare.key.length === 0) throw errors.emptyKey();
  for (const op of r.success) checkOp(op, opsMax - used, nestedMax - 1);
  for (const op of r.failure) checkOp(op, opsMax - used, nestedMax - 1);
}

function checkOp(op: RequestOp, opsMax: number, nestedMax: number): void {
  if (op.requestAdd !== addOf(op)) throw errors.mixedOperation();
  if (op.requestRange !== undefined) checkRange(op.requestRange);
  else if (op.requestPut !== undefined) checkPut(op.requestPut);
  else if (op.requestDeleteRange !== undefined) checkDelete(op.requestDeleteRange);
  else if (op.requestTxn !== undefined) checkOps(op.requestTxn, opsMax, nestedMax);
  else if (op.requestAdd !== undefined) checkAdd(op.requestAdd);
  else throw errors.keyNotFound();
}

interface Writes {
  readonly puts: readonly string[];
  readonly deletions: readonly DeleteRangeRequest[];
}

const NO_WRITES: Writes = { puts: [], deletions: [] };

/** The writes of the steps of a branch that have been taken so far. Each step throws duplicateKey if it writes a key that they put. */
class LaterWrites implements Writes {
  readonly puts: string[] = [];
  readonly deletions: DeleteRangeRequest[] = [];
  readonly #isPut = new ChangedKeys<true>();

  takePut(name: string): void {
    if (this.#isPut.get(name)) throw errors.duplicateKey();
    this.#addPut(name);
  }

  /** The two branches may write the same keys. */
  takeStep(success: Writes, failure: Writes): void {
    if (this.#overlaps(success) || this.#overlaps(failure)) throw errors.duplicateKey();
    for (const { puts, deletions } of [success, failure]) {
      for (const name of puts) this.#addPut(name);
      for (const deletion of deletions) this.deletions.push(deletion);
    }
  }

  #addPut(name: string): void {
    this.#isPut.set(name, true);
    this.puts.push(name);
  }

  #overlaps({ puts, deletions }: Writes): boolean {
    if (this.puts.length === 0) return false;
    const coversPut = (r: DeleteRangeRequest): unknown =>
      isSingle(r.rangeEnd) ? this.#isPut.get(toName(r.key)) : this.#isPut.within(r).length > 0;
    return puts.some((name) => this.#isPut.get(name)) || deletions.some(coversPut);
  }
}

/**
 * Checks one branch like etcd's checkIntervals, and returns its writes. That takes the branch's own deletions, then its nested
 * transactions in order, then its own puts and adds, and throws duplicateKey for a put of a key that an earlier step writes. A
 * nested transaction may therefore delete what an earlier one has put. A deletion up to the last key never conflicts, because
 * etcd takes its range for an empty one.
 */
function checkWrites(ops: readonly RequestOp[]): Writes {
  if (ops.length === 0) return NO_WRITES;
  // The steps are taken in reverse, so that a deletion needs only one search.
  const later = new LaterWrites();
  const nested: TxnRequest[] = [];
  const deletions: DeleteRangeRequest[] = [];
  for (const op of ops) {
    const { requestRange, requestTxn, requestDeleteRange: deletion } = op;
    const put = op.requestPut ?? addOf(op);
    if (requestRange !== undefined) continue;
    if (put !== undefined) later.takePut(toName(put.key));
    else if (deletion === undefined) nested.push(requestTxn as TxnRequest);
    else if (!isToLast(deletion.rangeEnd) && !isEmptyRange(deletion.key, deletion.rangeEnd)) deletions.push(deletion);
  }
  for (const { success, failure } of nested.reverse()) later.takeStep(checkWrites(success), checkWrites(failure));
  if (deletions.length > 0) later.takeStep({ puts: [], deletions }, NO_WRITES);
  return later;
}

/** Estimated storage overhead per key (etcd's figure). */
export const KEY_OVERHEAD_BYTES = 256;

interface HostedGroup {
  /** Whether this member has a replica of the group. If not, the size in `store` is stale. */
  readonly isHere: boolean;
  readonly store: Readonly<Record<'quotaBytes' | 'quotaUsedBytes' | 'sizeBytes' | 'movedBytes', number>>;
}

/** How much of the copies that moved keys have left on a member counts against its quota. */
export const countedCopies = (movedBytes: number, quotaBytes: number): number =>
  quotaBytes > 0 ? Math.max(0, movedBytes - limits.movedCopiesQuotasMax * quotaBytes) : 0;

/** The copies that moved keys have left on the member that hosts `groups`. */
export const movedBytesOf = (groups: readonly HostedGroup[]): number =>
  groups.reduce((sum, { isHere, store }) => sum + (isHere ? store.movedBytes : 0), 0);

/** The size that the member that hosts `groups` reports, for comparison with its quota. */
export function countedBytes(groups: readonly HostedGroup[]): number {
  const stores = groups.filter(({ isHere }) => isHere).map(({ store }) => store);
  const size = stores.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const moved = movedBytesOf(groups);
  return size - moved + countedCopies(moved, stores[0]?.quotaBytes ?? 0);
}

/** Bytes left in the quota of the member that hosts `groups`. A write of this size or more exceeds the quota. */
export function quotaBytesLeft(groups: Iterable<HostedGroup>): number {
  let used = KEY_OVERHEAD_BYTES;
  let moved = 0;
  let quota = 0;
  for (const { isHere, store } of groups) {
    quota = store.quotaBytes;
    if (!isHere) continue;
    used += store.quotaUsedBytes;
    moved += store.movedBytes;
  }
  return quota > 0 ? quota - used - countedCopies(moved, quota) : Number.POSITIVE_INFINITY;
}

/** A key or range that a transaction touches, in a compare or in either branch. */
export interface Span {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** The revision that a read requests; 0 for the newest. */
  readonly revision: number;
  /** True for an add too. */
  readonly isPut: boolean;
  /** A deletion without `prev_kv`, which needs no values. */
  readonly isPlainDeletion?: boolean;
}

/** Appends the transaction's spans to `into` and returns it. */
export function spansOf({ compare, success, failure }: TxnRequest, into: Span[] = []): readonly Span[] {
  for (const { key, rangeEnd } of compare) into.push({ key, rangeEnd, revision: 0, isPut: false });
  for (const ops of [success, failure]) for (const op of ops) addSpanOf(op, into);
  return into;
}

function addSpanOf(
  { requestTxn, requestPut, requestRange, requestDeleteRange, requestAdd }: RequestOp,
  into: Span[],
): void {
  if (requestTxn !== undefined) spansOf(requestTxn, into);
  else if (requestPut !== undefined) into.push({ key: requestPut.key, rangeEnd: EMPTY, revision: 0, isPut: true });
  else if (requestRange !== undefined) {
    const { key, rangeEnd, revision } = requestRange;
    into.push({ key, rangeEnd, revision, isPut: false });
  } else if (requestDeleteRange !== undefined) {
    const { key, rangeEnd, prevKv } = requestDeleteRange;
    into.push({ key, rangeEnd, revision: 0, isPut: false, isPlainDeletion: !prevKv });
  } else if (requestAdd !== undefined) into.push({ key: requestAdd.key, rangeEnd: EMPTY, revision: 0, isPut: true });
}

/**
 * Whether either branch contains a put or an add. Only these are subject to the quota, because deletes must still work to free
 * space.
 */
export function hasPut(request: TxnRequest): boolean {
  const puts = (op: RequestOp): boolean =>
    (op.requestPut ?? addOf(op)) !== undefined || (op.requestTxn !== undefined && hasPut(op.requestTxn));
  return request.success.some(puts) || request.failure.some(puts);
}

export function hasAdd(request: TxnRequest): boolean {
  const adds = (op: RequestOp): boolean =>
    addOf(op) !== undefined || (op.requestTxn !== undefined && hasAdd(op.requestTxn));
  return request.success.some(adds) || request.failure.some(adds);
}

export const NO_LEASES: readonly bigint[] = [];

/**
 * The lease that a put attaches its key to, as a list. Empty if the put has no lease or keeps the key's current one.
 */
export const leasesOfPut = ({ lease, ignoreLease }: PutRequest): readonly bigint[] =>
  lease === 0n || ignoreLease ? NO_LEASES : [lease];

/** Appends the puts of both branches, nested ones included, to `into` and returns it. */
export function putsOf({ success, failure }: TxnRequest, into: PutRequest[] = []): readonly PutRequest[] {
  for (const ops of [success, failure]) {
    for (const { requestPut, requestTxn } of ops) {
      if (requestPut !== undefined) into.push(requestPut);
      else if (requestTxn !== undefined) putsOf(requestTxn, into);
    }
  }
  return into;
}
