// Records of the state machine inside its group's key space.
//   k key                       the current version of a key
//   r revision u64, sub u32     one change: what watchers are shown, and the value of that version
//   b revision u64, sub u32     changes that were overwritten before the state was written, see blocks.ts
//   h key', revision, sub       a version that is no longer current, or a tombstone; key' is escaped. Behind it those in blocks
//   l lease u64                 a lease and its TTL
//   s lease u64                 the stub of a lease with another home, and its incarnation
//   a lease u64, key            a key attached to a lease
//   m name                      counters, members, alarms, configuration
//   t name                      transactions over partitions, see txn-table.ts
//   w name                      answers to a caller's writes, see answers.ts
// Storage adds a checksum to each, over key and value, and checks it at every read.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { EMPTY } from '../../../proto/wire.js';
import { asBuffer } from '../../bytes.js';
import { NO_CONF } from '../../raft/conf-change.js';
import type { ConfState } from '../../raft/types.js';
import type { GroupState, StateBatch, StateSnapshot } from '../../storage/types.js';
import { type LeaseRecord, ownerOf } from '../types.js';

const K = 0x6b;
const R = 0x72;
const B = 0x62;
const H = 0x68;
const L = 0x6c;
const S = 0x73;
const A = 0x61;
const M = 0x6d;
const T = 0x74;
const W = 0x77;

/** A current version: its key-value and its place among the changes of its revision. */
export interface Current {
  readonly kv: KeyValue;
  readonly sub: number;
  /** Of one that came from another partition: since when it is here. Its place is in that revision, then. */
  readonly came?: number | undefined;
}

/** From when on a version is in its partition. */
export const sinceOf = ({ kv, came }: Pick<Current, 'kv' | 'came'>): number => came ?? kv.modRevision;

function tagged(tag: number, key: Uint8Array): Buffer {
  const out = Buffer.allocUnsafe(1 + key.length);
  out[0] = tag;
  out.set(key, 1);
  return out;
}

export const currentKey = (key: Uint8Array): Buffer => tagged(K, key);
export const keyOfCurrent = (record: Uint8Array): Buffer => asBuffer(record).subarray(1);
/** Bounds of all current keys in [key, end); end undefined: to the last. */
export const currentRange = (key: Uint8Array, end: Uint8Array | undefined): { gte: Buffer; lt: Buffer } => ({
  gte: tagged(K, key),
  lt: end === undefined ? Buffer.from([K + 1]) : tagged(K, end),
});

function writeRevision(out: Buffer, at: number, revision: number, sub: number): void {
  out.writeUInt32BE(Math.floor(revision / 2 ** 32), at);
  out.writeUInt32BE(revision >>> 0, at + 4);
  out.writeUInt32BE(sub, at + 8);
}

const readRevision = (bytes: Buffer, at: number): number =>
  bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4);

const PLACE_BYTES = 12;
export const CHANGE_KEY_BYTES = 1 + PLACE_BYTES;

/** Writes it as `changeKey` does. */
export function writeChangeKey(out: Buffer, at: number, revision: number, sub: number): void {
  out[at] = R;
  writeRevision(out, at + 1, revision, sub);
}

export function changeKey(revision: number, sub: number): Buffer {
  const out = Buffer.allocUnsafe(CHANGE_KEY_BYTES);
  writeChangeKey(out, 0, revision, sub);
  return out;
}

/** Of a block that begins with this change. */
export function blockKey(revision: number, sub: number): Buffer {
  const out = changeKey(revision, sub);
  out[0] = B;
  return out;
}

export const revisionOfChange = (key: Uint8Array): number => readRevision(asBuffer(key), 1);
export const subOfChange = (key: Uint8Array): number => asBuffer(key).readUInt32BE(9);

/** 0x00 becomes 0x00 0xff and 0x00 0x01 ends the key: the byte order of keys is kept. */
function escaped(tag: number, key: Uint8Array, tail: number): Buffer {
  let zeros = 0;
  for (const byte of key) if (byte === 0) zeros++;
  const out = Buffer.allocUnsafe(1 + key.length + zeros + tail);
  let at = 0;
  out[at++] = tag;
  for (const byte of key) {
    out[at++] = byte;
    if (byte === 0) out[at++] = 0xff;
  }
  return out;
}

export function historyKey(key: Uint8Array, revision: number, sub: number): Buffer {
  const out = escaped(H, key, 14);
  const at = out.length - 14;
  out[at] = 0;
  out[at + 1] = 1;
  writeRevision(out, at + 2, revision, sub);
  return out;
}

/** Bounds of the history of all keys in [key, end). */
export const historyRange = (key: Uint8Array, end: Uint8Array | undefined): { gte: Buffer; lt: Buffer } => ({
  gte: escaped(H, key, 0),
  lt: end === undefined ? Buffer.from([H + 1]) : escaped(H, end, 0),
});

function parseHistoryKey(record: Uint8Array): { key: Buffer; revision: number; sub: number } {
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

export const HISTORY_TOMBSTONE = Buffer.from([1]);
const HISTORY_PUT = Buffer.from([0]);

/** Versions of a key, each but the first overwritten before the state was written: revision and sub of each, in order. */
export function putPast(batch: StateBatch, key: Uint8Array, places: readonly number[]): void {
  const [revision = 0, sub = 0] = places;
  let value = HISTORY_PUT;
  if (places.length > 2) {
    value = Buffer.allocUnsafe(1 + (places.length / 2 - 1) * PLACE_BYTES);
    value[0] = 0;
    for (let i = 2, at = 1; i < places.length; i += 2, at += PLACE_BYTES) {
      writeRevision(value, at, places[i] as number, places[i + 1] as number);
    }
  }
  batch.put(historyKey(key, revision, sub), value);
}

/** A version that is no longer current, or a tombstone. */
export interface HistoryEntry {
  readonly key: Buffer;
  readonly revision: number;
  readonly sub: number;
  readonly tombstone: boolean;
}

/** A record for each version that one record tells. */
export function singlePast(entry: readonly [Uint8Array, Uint8Array]): (readonly [Uint8Array, Uint8Array])[] {
  if (entry[1].length === 1) return [entry];
  return decodeHistory(entry).map(({ key, revision, sub }) => [historyKey(key, revision, sub), HISTORY_PUT]);
}

/** All that one record tells, in order: one version at least. */
export function decodeHistory([record, value]: readonly [Uint8Array, Uint8Array]): [HistoryEntry, ...HistoryEntry[]] {
  const first = { ...parseHistoryKey(record), tombstone: value[0] === 1 };
  const all: [HistoryEntry, ...HistoryEntry[]] = [first];
  const bytes = asBuffer(value);
  for (let at = 1; at < bytes.length; at += PLACE_BYTES) {
    const sub = bytes.readUInt32BE(at + 8);
    all.push({ key: first.key, revision: readRevision(bytes, at), sub, tombstone: false });
  }
  return all;
}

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
const only = (tag: number): { gte: Buffer; lt: Buffer } => ({ gte: Buffer.from([tag]), lt: Buffer.from([tag + 1]) });
export const txnKey = (name: string): Buffer => Buffer.from(`${String.fromCharCode(T)}${name}`);
export const nameOfTxnKey = (record: Uint8Array): string => asBuffer(record).toString('latin1', 1);
export const answersKey = (name: string): Buffer => Buffer.from(`${String.fromCharCode(W)}${name}`, 'latin1');
export const nameOfAnswersKey = (record: Uint8Array): string => asBuffer(record).toString('latin1', 1);
export const answersRange = only(W);
export const leaseRange = only(L);
export const stubRange = only(S);
export const attachmentRange = only(A);
export const txnRange = only(T);
/** All records but blocks, history and changes; in order. The last three lie between them. */
export const plainRanges = [
  { lt: Buffer.from([B]) },
  { gte: Buffer.from([B + 1]), lt: Buffer.from([H]) },
  { gte: Buffer.from([H + 1]), lt: Buffer.from([R]) },
  { gte: Buffer.from([R + 1]), lt: Buffer.from([0xff]) },
] as const;
export const ALL_HISTORY = only(H);
export const ALL_BLOCKS = only(B);
export const changeRange = (from: number, to: number): { gte: Buffer; lt: Buffer } => ({
  gte: changeKey(from, 0),
  lt: changeKey(to + 1, 0),
});

const CURRENT_HEAD_BYTES = 36;
const CAME_BYTES = 8;

/** Of the version as it is encoded. */
export const currentBytes = ({ kv, came }: Current): number =>
  CURRENT_HEAD_BYTES + kv.value.length + (came === undefined ? 0 : CAME_BYTES);

export function encodeCurrent(current: Current): Buffer {
  const out = Buffer.allocUnsafe(currentBytes(current));
  writeCurrent(out, 0, current);
  return out;
}

/** That of a version that came from another partition has its create revision negative, and says behind the value since when. */
export function writeCurrent(out: Buffer, at: number, { kv, sub, came }: Current): void {
  if (came !== undefined) out.writeDoubleLE(came, at + CURRENT_HEAD_BYTES + kv.value.length);
  out.writeDoubleLE(came === undefined ? kv.createRevision : -kv.createRevision, at);
  out.writeDoubleLE(kv.modRevision, at + 8);
  out.writeUInt32LE(sub, at + 16);
  out.writeDoubleLE(kv.version, at + 20);
  out.writeBigInt64LE(kv.lease, at + 28);
  out.set(kv.value, at + CURRENT_HEAD_BYTES);
}

/** `key` is the bare key; value shares memory with `record`, of which [at, end) counts. */
export function decodeCurrent(key: Uint8Array, record: Uint8Array, at = 0, end = record.length): Current {
  const bytes = asBuffer(record);
  const created = bytes.readDoubleLE(at);
  const hasCome = created < 0;
  const valueEnd = hasCome ? end - CAME_BYTES : end;
  const kv: KeyValue = {
    key,
    createRevision: hasCome ? -created : created,
    modRevision: bytes.readDoubleLE(at + 8),
    version: bytes.readDoubleLE(at + 20),
    value: valueEnd > at + CURRENT_HEAD_BYTES ? bytes.subarray(at + CURRENT_HEAD_BYTES, valueEnd) : EMPTY,
    lease: bytes.readBigInt64LE(at + 28),
  };
  const sub = bytes.readUInt32LE(at + 16);
  return hasCome ? { kv, sub, came: bytes.readDoubleLE(valueEnd) } : { kv, sub };
}

export interface Change {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  /** The key did not change: it came from another partition, or went to one. Nobody is told of an event. */
  readonly moved?: boolean | undefined;
}

const CHANGE_HEAD_BYTES = 29;
/** Types of changes: a put; a deletion; a key that came, its own revision and then the put that made it; one that went. */
const [PUT, DELETE, CAME, WENT] = [0, 1, 2, 3];
const CAME_HEAD_BYTES = 9;

/** Of the change as it is encoded. */
export function changeBytes({ type, kv, moved = false }: Change): number {
  const size = CHANGE_HEAD_BYTES + kv.key.length + kv.value.length;
  return moved && type === 'put' ? CAME_HEAD_BYTES + size : size;
}

export function encodeChange(change: Change): Buffer {
  const out = Buffer.allocUnsafe(changeBytes(change));
  writeChange(out, 0, change);
  return out;
}

/** Writes as many bytes as `changeBytes` tells. */
export function writeChange(out: Buffer, start: number, { type, kv, moved = false }: Change): void {
  let at = start;
  if (moved && type === 'put') {
    out[at] = CAME;
    out.writeDoubleLE(kv.modRevision, at + 1);
    at += CAME_HEAD_BYTES;
  }
  out[at] = type === 'put' ? PUT : moved ? WENT : DELETE;
  out.writeDoubleLE(kv.createRevision, at + 1);
  out.writeDoubleLE(kv.version, at + 9);
  out.writeBigInt64LE(kv.lease, at + 17);
  out.writeUInt32LE(kv.key.length, at + 25);
  out.set(kv.key, at + CHANGE_HEAD_BYTES);
  out.set(kv.value, at + CHANGE_HEAD_BYTES + kv.key.length);
}

/** `revision`: that of the record. A version that came from another partition keeps its own. */
export function decodeChange(revision: number, record: Uint8Array): Change {
  const bytes = asBuffer(record);
  if (bytes[0] === CAME) {
    const { kv } = decodeChange(bytes.readDoubleLE(1), bytes.subarray(CAME_HEAD_BYTES));
    return { type: 'put', kv, moved: true };
  }
  const keyEnd = CHANGE_HEAD_BYTES + bytes.readUInt32LE(25);
  const kv: KeyValue = {
    key: bytes.subarray(CHANGE_HEAD_BYTES, keyEnd),
    createRevision: bytes.readDoubleLE(1),
    modRevision: revision,
    version: bytes.readDoubleLE(9),
    value: bytes.length > keyEnd ? bytes.subarray(keyEnd) : EMPTY,
    lease: bytes.readBigInt64LE(17),
  };
  if (bytes[0] === WENT) return { type: 'delete', kv, moved: true };
  return { type: bytes[0] === PUT ? 'put' : 'delete', kv };
}

// ---- leases ----

/**
 * Of a lease that an earlier version granted in a cluster with one partition: its record tells none. No grant stands at
 * the first index of a log, which is a no-op.
 */
const FIRST_INCARNATION = 1;

/** Of most leases: all share it. */
export const NO_PARTITIONS: readonly number[] = [];

const TTL_BYTES = 8;
const HEAD_BYTES = TTL_BYTES + 8 + 1;

const [REVOKING, EXTENDED] = [1, 2];
const EXTENSION_BYTES = 8 + 8 + 4;

/**
 * [ttl f64][incarnation f64][flags u8][extension][partition u32]...
 * The extension, if its flag is set: [reopened f64][owner's revision f64][length u32][owner's name].
 */
export function encodeLease({
  ttlSeconds,
  incarnation,
  revoking,
  partitions,
  owner,
  reopened = 0,
}: LeaseRecord): Buffer {
  const isExtended = owner !== undefined || reopened > 0;
  const nameBytes = Buffer.byteLength(owner?.name ?? '');
  const headBytes = isExtended ? HEAD_BYTES + EXTENSION_BYTES + nameBytes : HEAD_BYTES;
  const out = Buffer.allocUnsafe(headBytes + 4 * partitions.length);
  out.writeDoubleLE(ttlSeconds, 0);
  out.writeDoubleLE(incarnation, 8);
  out[16] = (revoking ? REVOKING : 0) | (isExtended ? EXTENDED : 0);
  if (isExtended) {
    out.writeDoubleLE(reopened, HEAD_BYTES);
    out.writeDoubleLE(owner?.revision ?? 0, HEAD_BYTES + 8);
    out.writeUInt32LE(nameBytes, HEAD_BYTES + 16);
    out.write(owner?.name ?? '', HEAD_BYTES + EXTENSION_BYTES);
  }
  partitions.forEach((partition, i) => {
    out.writeUInt32LE(partition, headBytes + 4 * i);
  });
  return out;
}

/** Records of earlier versions may end behind the TTL. */
export function decodeLease(id: bigint, record: Uint8Array): LeaseRecord {
  const bytes = asBuffer(record);
  const ttlSeconds = bytes.readDoubleLE(0);
  if (bytes.length === TTL_BYTES) {
    return { id, ttlSeconds, incarnation: FIRST_INCARNATION, revoking: false, partitions: NO_PARTITIONS };
  }
  const flags = bytes[16] as number;
  const isExtended = (flags & EXTENDED) !== 0;
  const headBytes = isExtended ? HEAD_BYTES + EXTENSION_BYTES + bytes.readUInt32LE(HEAD_BYTES + 16) : HEAD_BYTES;
  const partitions: number[] = [];
  for (let at = headBytes; at < bytes.length; at += 4) partitions.push(bytes.readUInt32LE(at));
  const lease = {
    id,
    ttlSeconds,
    incarnation: bytes.readDoubleLE(8),
    revoking: (flags & REVOKING) !== 0,
    partitions: partitions.length === 0 ? NO_PARTITIONS : partitions,
  };
  if (!isExtended) return lease;
  const owner = ownerOf(
    bytes.toString('utf8', HEAD_BYTES + EXTENSION_BYTES, headBytes),
    bytes.readDoubleLE(HEAD_BYTES + 8),
  );
  return { ...lease, owner, reopened: bytes.readDoubleLE(HEAD_BYTES) };
}

/** [incarnation f64], and while the stub is closed (U7) [version f64]. */
export function encodeStub(incarnation: number, closedAt?: number): Buffer {
  const out = Buffer.allocUnsafe(closedAt === undefined ? 8 : 16);
  out.writeDoubleLE(incarnation, 0);
  if (closedAt !== undefined) out.writeDoubleLE(closedAt, 8);
  return out;
}

export function decodeStub(record: Uint8Array): { incarnation: number; closedAt: number | undefined } {
  const bytes = asBuffer(record);
  return { incarnation: bytes.readDoubleLE(0), closedAt: bytes.length > 8 ? bytes.readDoubleLE(8) : undefined };
}

// ---- small replicated records: counters with every write, the rest when it changes ----

export interface Counters {
  revision: number;
  compactRevision: number;
  /** History up to here has been removed; trails compactRevision. */
  removedRevision: number;
  keyCount: number;
  /** Of the system group: revisions up to here may have been handed out. */
  revisionBound: number;
  /** Logical bytes of everything, and of live keys alone. */
  sizeBytes: number;
  liveBytes: number;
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
] as const;

export const newCounters = (): Counters => ({
  revision: 1,
  // etcd's beginning: compacting at 0 is a compaction, once.
  compactRevision: -1,
  removedRevision: 0,
  revisionBound: 1,
  keyCount: 0,
  sizeBytes: 0,
  liveBytes: 0,
});

export function putCounters(batch: StateBatch, counters: Counters): void {
  const out = Buffer.allocUnsafe(FIELDS.length * 8);
  FIELDS.forEach((field, i) => {
    out.writeDoubleLE(counters[field], i * 8);
  });
  batch.put(COUNTERS, out);
}

export function getCounters(state: Pick<GroupState, 'getSync'>): Counters {
  const counters = newCounters();
  const record = state.getSync(COUNTERS);
  if (record === undefined) return counters;
  const bytes = Buffer.from(record);
  FIELDS.forEach((field, i) => {
    // Fields that were added later are not in the records of earlier versions.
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

export function getConf(state: GroupState | StateSnapshot): ConfState {
  const record = state.getSync(CONF);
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
