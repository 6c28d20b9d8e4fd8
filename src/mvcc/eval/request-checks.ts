// What a request must satisfy before it is proposed: etcd's checks in etcd's order (v3rpc/key.go), and room for it. And what it
// touches.

import type { DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import { type Interval, intervalOf, watchSpan } from '../format/key-range.js';
import type { MvccStore } from '../state-machine.js';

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

/**
 * Transactions in one another, however many operations they may have: whoever applies one needs room on its stack for each, and no
 * replica comes past an entry of the log that it can not apply.
 */
const NESTED_MAX = 128;

/** Operation counts, keys, and that no key is changed twice by what runs together. */
export function checkTxn(r: TxnRequest, opsMax: number): void {
  checkOps(r, opsMax, NESTED_MAX);
  checkWrites(r);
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
  if (op.requestRange !== undefined) checkRange(op.requestRange);
  else if (op.requestPut !== undefined) checkPut(op.requestPut);
  else if (op.requestDeleteRange !== undefined) checkDelete(op.requestDeleteRange);
  else if (op.requestTxn !== undefined) checkOps(op.requestTxn, opsMax, nestedMax);
  else throw errors.keyNotFound();
}

/** Of a transaction, nested or not. One of the two runs. */
class Branch {
  readonly parent: Branch | undefined;
  other: Branch = this;
  /** Writes in it, and in what is nested there, that change the key which is looked at. */
  count = 0;

  constructor(parent: Branch | undefined) {
    this.parent = parent;
  }
}

interface Write extends Interval {
  readonly branch: Branch;
}

interface Writes {
  readonly puts: Write[];
  readonly deletes: Write[];
}

function collectWrites({ success, failure }: TxnRequest, parent: Branch | undefined, { puts, deletes }: Writes): void {
  const [taken, other] = [new Branch(parent), new Branch(parent)];
  taken.other = other;
  other.other = taken;
  for (const branch of [taken, other]) {
    for (const { requestPut, requestDeleteRange, requestTxn } of branch === taken ? success : failure) {
      if (requestPut !== undefined)
        puts.push({ ...intervalOf({ key: toName(requestPut.key), end: undefined }), branch });
      else if (requestTxn !== undefined) collectWrites(requestTxn, branch, { puts, deletes });
      else if (requestDeleteRange !== undefined) {
        const span = watchSpan(requestDeleteRange.key, requestDeleteRange.rangeEnd);
        if (span !== undefined) deletes.push({ ...intervalOf(span), branch });
      }
    }
  }
}

const by =
  (bound: keyof Interval) =>
  (a: Interval, b: Interval): number =>
    a[bound] < b[bound] ? -1 : a[bound] > b[bound] ? 1 : 0;

/**
 * Throws duplicateKey for two puts of one key, or a put inside a deleted range, unless only one of them can run. Looks at the keys
 * in their order: a request may have 100,000 of them. (etcd 3.4 looks at the deletions of earlier siblings only, so that the order
 * decides what is taken.)
 */
function checkWrites(r: TxnRequest): void {
  const writes: Writes = { puts: [], deletes: [] };
  collectWrites(r, undefined, writes);
  if (writes.puts.length === 0 || writes.puts.length + writes.deletes.length === 1) return;
  const puts = writes.puts.sort(by('start'));
  const begins = writes.deletes.sort(by('start'));
  const ends = [...begins].sort(by('end'));
  let all = 0;
  const count = (write: Write | undefined, sign: 1 | -1): void => {
    all += sign;
    for (let branch = write?.branch; branch !== undefined; branch = branch.parent) branch.count += sign;
  };
  let [begun, ended, former] = [0, 0, 0];
  puts.forEach((put, at) => {
    const { start: key } = put;
    while (former < at && puts[former]?.start !== key) count(puts[former++], -1);
    while (begun < begins.length && (begins[begun] as Write).start <= key) count(begins[begun++], 1);
    while (ended < begun && (ends[ended] as Write).end <= key) count(ends[ended++], -1);
    let excluded = 0;
    for (let branch: Branch | undefined = put.branch; branch !== undefined; branch = branch.parent)
      excluded += branch.other.count;
    if (all > excluded) throw errors.duplicateKey();
    count(put, 1);
  });
}

/** What a key is reckoned to take beside its bytes (etcd's figure). */
const KEY_OVERHEAD_BYTES = 256;

interface Held {
  /** Else what its store tells is old. */
  readonly isHere: boolean;
  readonly store: Pick<MvccStore, 'quotaBytes' | 'sizeBytes'>;
}

/** A write of so many bytes, or more, would fill a member, of which these are the groups, beyond its quota. */
export function roomIn(groups: Iterable<Held>): number {
  let used = KEY_OVERHEAD_BYTES;
  let quota = 0;
  for (const { isHere, store } of groups) {
    if (isHere) used += store.sizeBytes;
    quota = store.quotaBytes;
  }
  return quota > 0 ? quota - used : Number.POSITIVE_INFINITY;
}

export const exceedsQuota = (groups: Iterable<Held>, bytes: number): boolean => bytes >= roomIn(groups);

/** Keys that a transaction touches: those of its compares and of both branches, taken or not. */
export interface Span {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** That a read names; 0: the newest. */
  readonly revision: number;
  readonly isPut: boolean;
}

/** `into`: what they are added to. */
export function spansOf({ compare, success, failure }: TxnRequest, into: Span[] = []): readonly Span[] {
  for (const { key, rangeEnd } of compare) into.push({ key, rangeEnd, revision: 0, isPut: false });
  for (const ops of [success, failure]) for (const op of ops) addSpanOf(op, into);
  return into;
}

function addSpanOf({ requestTxn, requestPut, requestRange, requestDeleteRange }: RequestOp, into: Span[]): void {
  if (requestTxn !== undefined) spansOf(requestTxn, into);
  else if (requestPut !== undefined) into.push({ key: requestPut.key, rangeEnd: EMPTY, revision: 0, isPut: true });
  else if (requestRange !== undefined) {
    const { key, rangeEnd, revision } = requestRange;
    into.push({ key, rangeEnd, revision, isPut: false });
  } else if (requestDeleteRange !== undefined) {
    const { key, rangeEnd } = requestDeleteRange;
    into.push({ key, rangeEnd, revision: 0, isPut: false });
  }
}

/** Only what can grow the store is held to the quota: deletes must work to free space. */
export function hasPut(request: TxnRequest): boolean {
  const puts = (op: RequestOp): boolean =>
    op.requestPut !== undefined || (op.requestTxn !== undefined && hasPut(op.requestTxn));
  return request.success.some(puts) || request.failure.some(puts);
}

export const NO_LEASES: readonly bigint[] = [];

/** The lease that a put may attach its key to; one that keeps the lease it has needs none. */
export const leasesOfPut = ({ lease, ignoreLease }: PutRequest): readonly bigint[] =>
  lease === 0n || ignoreLease ? NO_LEASES : [lease];

/** The puts of both branches, nested ones too. `into`: what they are added to. */
export function putsOf({ success, failure }: TxnRequest, into: PutRequest[] = []): readonly PutRequest[] {
  for (const ops of [success, failure]) {
    for (const { requestPut, requestTxn } of ops) {
      if (requestPut !== undefined) into.push(requestPut);
      else if (requestTxn !== undefined) putsOf(requestTxn, into);
    }
  }
  return into;
}
