// The state machine's records within its group's key space. The versions of keys are in segments (../history):
//    C key                       the current version of a key, without its value if that is large
//    V key', revision            an anchor; key' is escaped; see segments/anchors.ts
//    S, G id, I id, D id         the list of segments; see segments/segment.ts
//    N start, O number           the number of keys in each bucket; see ../state/key-buckets.ts
// or, until they are converted (../compat), in the layout of release 0.1.0:
//    k key                       the current version of a key
//    r, b revision, sub          changes; see src/migrations/records/version-blocks.ts
//    h key', revision, sub       an old version or a tombstone; see src/migrations/records/history-records.ts
// The other records are the same in both:
//    l lease u64                 a lease and its TTL
//    s lease u64                 a lease stub and its grant index
//    a lease u64, key            a key attached to a lease
//    m name                      counters, members, alarms, configuration
//    t name                      cross-partition transactions; see txn-table.ts
//    w name                      a caller's idempotency records; see idempotency-table.ts
// The storage layer adds a checksum over each key and value, and verifies it on every read.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { EMPTY } from '../../../proto/wire.js';
import { asBuffer, encodeDoubles } from '../../bytes.js';
import { NO_CONF } from '../../raft/conf-change.js';
import type { ConfState } from '../../raft/raft-types.js';
import type { Scratch } from '../../storage/scratch.js';
import type { GroupState, StateBatch, StateSnapshot } from '../../storage/storage-types.js';

const tagOf = (letter: string): number => letter.charCodeAt(0);

/** The first byte of each record of the two layouts. */
export const Tag = {
  current: tagOf('C'),
  removed: tagOf('D'),
  segment: tagOf('G'),
  blockIndex: tagOf('I'),
  bucket: tagOf('N'),
  bucketCounts: tagOf('O'),
  segmentList: tagOf('S'),
  anchor: tagOf('V'),
  versionBlock: tagOf('b'),
  history: tagOf('h'),
  wholeCurrent: tagOf('k'),
  change: tagOf('r'),
  /** Only in a snapshot for a follower: blocks of a segment. */
  blocks: 0xfe,
} as const;
export const SEGMENT_LAYOUT_TAGS = [
  Tag.current,
  Tag.removed,
  Tag.segment,
  Tag.blockIndex,
  Tag.bucket,
  Tag.bucketCounts,
  Tag.anchor,
];
export const RECORD_LAYOUT_TAGS = [Tag.versionBlock, Tag.history, Tag.wholeCurrent, Tag.change];

const L = 0x6c;
const S = 0x73;
const A = 0x61;
const M = 0x6d;
const T = 0x74;
const W = 0x77;

/** A key's current version: its key-value and its sub-revision. */
export interface Current {
  readonly kv: KeyValue;
  readonly sub: number;
  /**
   * For a version that moved in from another partition: the revision of the move. `sub` then refers to that revision.
   */
  readonly came?: number | undefined;
  /** Defined if the value is only in a segment and has not been read: its length. `kv.value` is then empty. */
  readonly separateBytes?: number | undefined;
}

export const valueBytesOf = ({ kv, separateBytes }: Current): number => separateBytes ?? kv.value.length;

/** The position and the `changeBytes` of the change that created a version. */
export const refOfCurrent = (current: Current): { revision: number; sub: number; bytes: number } => ({
  revision: sinceOf(current),
  sub: current.sub,
  bytes:
    CHANGE_HEAD_BYTES +
    current.kv.key.length +
    valueBytesOf(current) +
    (current.came === undefined ? 0 : MOVED_IN_HEAD_BYTES),
});

/** The revision since which a version has been in this partition. */
export const sinceOf = ({ kv, came }: Pick<Current, 'kv' | 'came'>): number => came ?? kv.modRevision;

export function currentKey(tag: number, key: Uint8Array): Buffer {
  const out = Buffer.allocUnsafe(1 + key.length);
  out[0] = tag;
  out.set(key, 1);
  return out;
}

/** Like `currentKey`, from the key's name and in reused memory. */
export function currentKeyIn(scratch: Scratch, tag: number, name: string): Buffer {
  const out = scratch.take(1 + name.length);
  out[0] = tag;
  out.write(name, 1, 'latin1');
  return out;
}
export const keyOfCurrent = (record: Uint8Array): Buffer => asBuffer(record).subarray(1);
/** Record bounds for the current versions in [key, end). An undefined `end` means unbounded. */
export const currentRange = (tag: number, key: Uint8Array, end: Uint8Array | undefined): RecordRange => ({
  gte: currentKey(tag, key),
  lt: end === undefined ? Buffer.of(tag + 1) : currentKey(tag, end),
});

export interface RecordRange {
  readonly gte: Buffer;
  readonly lt: Buffer;
}

export function writeRevision(out: Buffer, at: number, revision: number, sub: number): void {
  out.writeUInt32BE(Math.floor(revision / 2 ** 32), at);
  out.writeUInt32BE(revision >>> 0, at + 4);
  out.writeUInt32BE(sub, at + 8);
}

export const readRevision = (bytes: Buffer, at: number): number =>
  bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4);

export const POSITION_BYTES = 12;

/**
 * Escapes 0x00 as 0x00 0xff, so that 0x00 0x01 can terminate the key and byte order is preserved. Reserves `tail` more
 * bytes.
 */
function escaped(tag: number, key: Uint8Array, tail: number, scratch?: Scratch): Buffer {
  let length = 1 + key.length + tail;
  for (let i = 0; i < key.length; i++) if (key[i] === 0) length++;
  const out = scratch?.take(length) ?? Buffer.allocUnsafe(length);
  let at = 0;
  out[at++] = tag;
  for (let i = 0; i < key.length; i++) {
    out[at++] = key[i] as number;
    if (key[i] === 0) out[at++] = 0xff;
  }
  return out;
}

export function historyKey(tag: number, key: Uint8Array, revision: number, sub: number, scratch?: Scratch): Buffer {
  const out = escaped(tag, key, 14, scratch);
  const at = out.length - 14;
  out[at] = 0;
  out[at + 1] = 1;
  writeRevision(out, at + 2, revision, sub);
  return out;
}

export function parseHistoryKey(record: Uint8Array): { key: Buffer; revision: number; sub: number } {
  const bytes = asBuffer(record);
  const end = bytes.length - 14;
  const key = Buffer.allocUnsafe(end - 1);
  let size = 0;
  for (let at = 1; at < end; at++) {
    key[size++] = bytes[at] as number;
    if (bytes[at] === 0) at++;
  }
  return { key: key.subarray(0, size), revision: readRevision(bytes, end + 2), sub: bytes.readUInt32BE(end + 10) };
}

/** Bounds of the history of all keys in [key, end). */
export const historyRange = (tag: number, key: Uint8Array, end: Uint8Array | undefined): RecordRange => ({
  gte: escaped(tag, key, 0),
  lt: end === undefined ? Buffer.of(tag + 1) : escaped(tag, end, 0),
});

function ofLease(tag: number, id: bigint): Buffer {
  const out = Buffer.allocUnsafe(9);
  out[0] = tag;
  out.writeBigInt64BE(id, 1);
  return out;
}

export const leaseKey = (id: bigint): Buffer => ofLease(L, id);
export const stubKey = (id: bigint): Buffer => ofLease(S, id);

export function attachmentKey(id: bigint, key: Uint8Array): Buffer {
  const out = Buffer.allocUnsafe(9 + key.length);
  out[0] = A;
  out.writeBigInt64BE(id, 1);
  out.set(key, 9);
  return out;
}

export const leaseOfKey = (record: Uint8Array): bigint => asBuffer(record).readBigInt64BE(1);
export const keyOfAttachment = (record: Uint8Array): Buffer => asBuffer(record).subarray(9);
export const metaKey = (name: string): Buffer => Buffer.from(`${String.fromCharCode(M)}${name}`);
export const only = (tag: number): RecordRange => ({ gte: Buffer.from([tag]), lt: Buffer.from([tag + 1]) });
export const txnKey = (name: string): Buffer => Buffer.from(`${String.fromCharCode(T)}${name}`);
export const nameOfTxnKey = (record: Uint8Array): string => asBuffer(record).toString('latin1', 1);
export const idempotencyRecordKey = (name: string): Buffer => Buffer.from(`${String.fromCharCode(W)}${name}`, 'latin1');
export const nameOfIdempotencyRecordKey = (record: Uint8Array): string => asBuffer(record).toString('latin1', 1);
export const idempotencyRecordRange = only(W);
export const leaseRange = only(L);
export const stubRange = only(S);
export const attachmentRange = only(A);
export const txnRange = only(T);

/** Ranges that cover all records, except those with these tags. */
export function rangesWithout(tags: readonly number[]): RecordRange[] {
  const gaps = [-1, ...tags.toSorted((a, b) => a - b), Tag.blocks];
  return gaps.slice(1).map((tag, i) => ({ gte: Buffer.of((gaps[i] as number) + 1), lt: Buffer.of(tag) }));
}

/** Most keys have no lease, and converting a bigint allocates several others. */
function writeLease(out: Buffer, at: number, lease: bigint): void {
  if (lease === 0n) out.writeDoubleLE(0, at);
  else out.writeBigInt64LE(lease, at);
}

const readLease = (bytes: Buffer, at: number): bigint =>
  (bytes.readInt32LE(at) | bytes.readInt32LE(at + 4)) === 0 ? 0n : bytes.readBigInt64LE(at);

const CURRENT_HEAD_BYTES = 36;
const MOVE_REVISION_BYTES = 8;

/** Encoded size of a current version. */
export const currentBytes = ({ kv, came, separateBytes }: Current): number =>
  CURRENT_HEAD_BYTES +
  (separateBytes === undefined ? kv.value.length : 4) +
  (came === undefined ? 0 : MOVE_REVISION_BYTES);

export function encodeCurrent(current: Current): Buffer {
  const out = Buffer.allocUnsafe(currentBytes(current));
  writeCurrent(out, 0, current);
  return out;
}

/**
 * A version that moved in from another partition is marked by a negated create revision, and the revision of the move
 * follows its value. A separate value is marked by a negated modification revision, and its length stands in for it.
 */
export function writeCurrent(out: Buffer, at: number, current: Current): void {
  const { kv, sub, came, separateBytes } = current;
  if (came !== undefined) out.writeDoubleLE(came, at + currentBytes(current) - MOVE_REVISION_BYTES);
  out.writeDoubleLE(came === undefined ? kv.createRevision : -kv.createRevision, at);
  out.writeDoubleLE(separateBytes === undefined ? kv.modRevision : -kv.modRevision, at + 8);
  out.writeUInt32LE(sub, at + 16);
  out.writeDoubleLE(kv.version, at + 20);
  writeLease(out, at + 28, kv.lease);
  if (separateBytes === undefined) out.set(kv.value, at + CURRENT_HEAD_BYTES);
  else out.writeUInt32LE(separateBytes, at + CURRENT_HEAD_BYTES);
}

/** Decodes bytes [at, end) of `record`. `key` is the key without its tag. The value shares memory with `record`. */
export function decodeCurrent(key: Uint8Array, record: Uint8Array, at = 0, end = record.length): Current {
  const bytes = asBuffer(record);
  const created = bytes.readDoubleLE(at);
  const isMovedIn = created < 0;
  const valueEnd = isMovedIn ? end - MOVE_REVISION_BYTES : end;
  const modified = bytes.readDoubleLE(at + 8);
  const separateBytes = modified < 0 ? bytes.readUInt32LE(at + CURRENT_HEAD_BYTES) : undefined;
  const hasValue = separateBytes === undefined && valueEnd > at + CURRENT_HEAD_BYTES;
  const kv: KeyValue = {
    key,
    createRevision: isMovedIn ? -created : created,
    modRevision: Math.abs(modified),
    version: bytes.readDoubleLE(at + 20),
    value: hasValue ? bytes.subarray(at + CURRENT_HEAD_BYTES, valueEnd) : EMPTY,
    lease: readLease(bytes, at + 28),
  };
  const came = isMovedIn ? bytes.readDoubleLE(valueEnd) : undefined;
  return { kv, sub: bytes.readUInt32LE(at + 16), came, separateBytes };
}

export interface Change {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  /** The key did not change, but moved to or from another partition. Watchers get no event. */
  readonly moved?: boolean | undefined;
}

export const CHANGE_HEAD_BYTES = 29;
/** Change types: put, delete, moved in (followed by the key's own revision and its original put), and moved out. */
const [PUT, DELETE, MOVED_IN, MOVED_OUT] = [0, 1, 2, 3];
const MOVED_IN_HEAD_BYTES = 9;

/** Encoded size of a change. */
export function changeBytes({ type, kv, moved = false }: Change): number {
  const size = CHANGE_HEAD_BYTES + kv.key.length + kv.value.length;
  return moved && type === 'put' ? MOVED_IN_HEAD_BYTES + size : size;
}

export function encodeChange(change: Change): Buffer {
  const out = Buffer.allocUnsafe(changeBytes(change));
  writeChange(out, 0, change);
  return out;
}

/** Writes exactly `changeBytes` bytes at offset `start`. */
export function writeChange(out: Buffer, start: number, { type, kv, moved = false }: Change): void {
  let at = start;
  if (moved && type === 'put') {
    out[at] = MOVED_IN;
    out.writeDoubleLE(kv.modRevision, at + 1);
    at += MOVED_IN_HEAD_BYTES;
  }
  out[at] = type === 'put' ? PUT : moved ? MOVED_OUT : DELETE;
  out.writeDoubleLE(kv.createRevision, at + 1);
  out.writeDoubleLE(kv.version, at + 9);
  writeLease(out, at + 17, kv.lease);
  out.writeUInt32LE(kv.key.length, at + 25);
  out.set(kv.key, at + CHANGE_HEAD_BYTES);
  out.set(kv.value, at + CHANGE_HEAD_BYTES + kv.key.length);
}

/**
 * `revision` comes from the record's key. A version that moved in from another partition keeps its original revision.
 */
export function decodeChange(revision: number, record: Uint8Array, at = 0, end = record.length): Change {
  const bytes = asBuffer(record);
  if (bytes[at] === MOVED_IN) {
    const { kv } = decodeChange(bytes.readDoubleLE(at + 1), bytes, at + MOVED_IN_HEAD_BYTES, end);
    return { type: 'put', kv, moved: true };
  }
  const keyEnd = at + CHANGE_HEAD_BYTES + bytes.readUInt32LE(at + 25);
  const kv: KeyValue = {
    key: bytes.subarray(at + CHANGE_HEAD_BYTES, keyEnd),
    createRevision: bytes.readDoubleLE(at + 1),
    modRevision: revision,
    version: bytes.readDoubleLE(at + 9),
    value: end > keyEnd ? bytes.subarray(keyEnd, end) : EMPTY,
    lease: readLease(bytes, at + 17),
  };
  if (bytes[at] === MOVED_OUT) return { type: 'delete', kv, moved: true };
  return { type: bytes[at] === PUT ? 'put' : 'delete', kv };
}

/** The name of the key of the change at offset `start`. */
export function nameOfChange(bytes: Buffer, start: number): string {
  const at = bytes[start] === MOVED_IN ? start + MOVED_IN_HEAD_BYTES : start;
  return bytes.toString('latin1', at + CHANGE_HEAD_BYTES, at + CHANGE_HEAD_BYTES + bytes.readUInt32LE(at + 25));
}

// ---- small replicated records: counters are written with every flush, the others when they change ----

export interface Counters {
  revision: number;
  compactRevision: number;
  /** History up to this revision has been removed from disk. Trails `compactRevision`. */
  removedRevision: number;
  keyCount: number;
  /** System group only: revisions up to this one may have been assigned. */
  revisionBound: number;
  /** Logical size of live keys plus history (`sizeBytes`), and of live keys alone (`liveBytes`). */
  sizeBytes: number;
  liveBytes: number;
  /**
   * The part of `sizeBytes` that keys have left behind when they moved to another partition: their last versions and their
   * tombstones. Invariant: it is never too high. It omits what release 0.2.0 has stored. [compat:data]
   */
  movedBytes?: number;
}

const COUNTERS = metaKey('counters');
const CONF = metaKey('conf');
const FIELDS = [
  'revision',
  'compactRevision',
  'removedRevision',
  'keyCount',
  'sizeBytes',
  'liveBytes',
  'revisionBound',
  'movedBytes',
] as const;

export const newCounters = (): Counters => ({
  revision: 1,
  // As in etcd, start at -1, so that the first compaction at revision 0 succeeds.
  compactRevision: -1,
  removedRevision: 0,
  revisionBound: 1,
  keyCount: 0,
  sizeBytes: 0,
  liveBytes: 0,
  movedBytes: 0,
});

/** With `withBuckets`, the record has one more field, which says that the batch also brings the buckets up to date. */
export function putCounters(batch: StateBatch, counters: Counters, withBuckets = false): void {
  const fields = FIELDS.map((field) => counters[field] ?? 0);
  batch.put(COUNTERS, encodeDoubles(withBuckets ? [...fields, 1] : fields));
}

/**
 * Whether the stored buckets describe the stored keys. Every writer of keys also writes the counters, so one that keeps no
 * buckets drops the field: a restore, a conversion, or a release before 0.4.0.
 */
export const hasBucketCounts = (state: Pick<GroupState, 'getSync'>): boolean =>
  (state.getSync(COUNTERS)?.length ?? 0) > FIELDS.length * 8;

export const getCounters = (state: Pick<GroupState, 'getSync'>): Counters => decodeCounters(state.getSync(COUNTERS));
export const readCounters = (view: StateSnapshot): Promise<Counters> => view.get(COUNTERS).then(decodeCounters);

function decodeCounters(record: Uint8Array | undefined): Counters {
  const counters = newCounters();
  if (record === undefined) return counters;
  const bytes = Buffer.from(record);
  FIELDS.forEach((field, i) => {
    // Records of releases before 0.1.0 lack the fields that were added later. [compat:data]
    if (bytes.length >= (i + 1) * 8) counters[field] = bytes.readDoubleLE(i * 8);
  });
  return counters;
}

export const pack = (parts: readonly Uint8Array[]): Buffer =>
  Buffer.from(JSON.stringify(parts.map((p) => Buffer.from(p).toString('base64'))));
export const unpack = (record: Uint8Array | undefined): Buffer[] =>
  record === undefined
    ? []
    : (JSON.parse(Buffer.from(record).toString('utf8')) as string[]).map((part) => Buffer.from(part, 'base64'));

const IDS = ['voters', 'learners', 'votersOutgoing', 'learnersNext'] as const;

export function putConf(batch: StateBatch, conf: ConfState): void {
  const text = Object.fromEntries(IDS.map((field) => [field, conf[field].map(String)]));
  batch.put(CONF, Buffer.from(JSON.stringify({ ...text, autoLeave: conf.autoLeave })));
}

export const getConf = (state: GroupState): ConfState => decodeConf(state.getSync(CONF));
export const readConf = (view: StateSnapshot): Promise<ConfState> => view.get(CONF).then(decodeConf);

function decodeConf(record: Uint8Array | undefined): ConfState {
  if (record === undefined) return NO_CONF;
  const value = JSON.parse(Buffer.from(record).toString('utf8')) as Record<(typeof IDS)[number], string[]> & {
    autoLeave: boolean;
  };
  const ids = (list: string[]): bigint[] => list.map(BigInt);
  return {
    voters: ids(value.voters),
    learners: ids(value.learners),
    votersOutgoing: ids(value.votersOutgoing),
    learnersNext: ids(value.learnersNext),
    autoLeave: value.autoLeave,
  };
}
