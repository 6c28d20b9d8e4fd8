// Pairs this cluster's keys with those of its source, one page at a time.

import { KeyValue } from '../../../proto/gen/kv.js';
import { RangeRequest, type RangeResponse } from '../../../proto/gen/rpc.js';
import type { KeyCursor } from '../../../proto/gen/standby.js';
import { toName } from '../../bytes.js';
import { isBeyondMemoryBudget } from '../../errors.js';
import { limits } from '../../limits.js';
import { keyAfter } from '../../mvcc/format/feed.js';
import type { Router } from '../../placement/routing/router-types.js';
import { rereading } from '../../txn/read-retries.js';
import { snapshotAt } from '../../txn/read-snapshots.js';

/** The lowest key. As the end of a range, it means no upper bound. */
const ZERO = Buffer.of(0);
/** What a key takes in memory besides its name and value. */
const KEY_OVERHEAD_BYTES = 100;

export type ReadKeys = (request: RangeRequest) => Promise<Pick<RangeResponse, 'kvs' | 'more'>>;

/** At least one side has the key. */
export interface KeyPair {
  readonly key: Uint8Array;
  readonly own: KeyValue | undefined;
  readonly source: KeyValue | undefined;
}

export interface KeyPage {
  /** In key order. Invariant: it has every key of either side from the page's cursor up to `next`. */
  readonly pairs: readonly KeyPair[];
  readonly next: KeyCursor | undefined;
}

export const bytesOf = ({ key, value }: KeyValue): number => key.length + value.length + KEY_OVERHEAD_BYTES;
const totalBytes = (kvs: readonly KeyValue[]): number => kvs.reduce((sum, kv) => sum + bytesOf(kv), 0);

export const isSame = (a: KeyValue, b: KeyValue | undefined): boolean =>
  b !== undefined && Buffer.compare(KeyValue.encode(a), KeyValue.encode(b)) === 0;

/** A key that is kept must not keep its whole page in memory. */
export const copyOf = (kv: KeyValue): KeyValue => ({ ...kv, key: Buffer.from(kv.key), value: Buffer.from(kv.value) });

export const tombstoneOf = (key: Uint8Array, modRevision: number): KeyValue => ({
  ...KeyValue.empty(),
  key,
  modRevision,
});

export async function hasKeyAt(router: Pick<Router, 'inUse'>, revision: number): Promise<boolean> {
  const request = { ...RangeRequest.empty(), key: ZERO, rangeEnd: ZERO, limit: 1, keysOnly: true };
  return (await ownKeysAt(router, revision)(request)).kvs.length > 0;
}

/** Whether all keys of this cluster at `revision` fit in one page. */
export async function hasFewKeysAt(router: Pick<Router, 'inUse'>, revision: number): Promise<boolean> {
  const request = { ...RangeRequest.empty(), key: ZERO, rangeEnd: ZERO, limit: limits.reloadPageKeysMax };
  return !(await ownKeysAt(router, revision)(request)).more;
}

/** Reads all partitions of this cluster at `revision`, and keeps no more than a page's bytes. */
export function ownKeysAt({ inUse }: Pick<Router, 'inUse'>, revision: number): ReadKeys {
  const read: ReadKeys = async (request) => {
    await Promise.all(inUse.map(({ reader }) => reader.closedRevision()));
    const kvs: KeyValue[] = [];
    let bytes = 0;
    const take = (batch: readonly KeyValue[]): undefined => {
      for (const kv of batch) {
        if (bytes < limits.reloadPageBytes) kvs.push(kv);
        bytes += bytesOf(kv);
      }
    };
    // The leaders of a former primary serve no other kind of read. At a given revision, it is exact.
    const response = await snapshotAt(inUse, revision).range({ ...request, serializable: true }, take);
    take(response.kvs);
    return { kvs, more: response.count > kvs.length };
  };
  return (request) => rereading(() => read(request));
}

const endOf = ({ kvs, more }: Awaited<ReturnType<ReadKeys>>): Uint8Array | undefined =>
  more ? keyAfter((kvs.at(-1) as KeyValue).key) : undefined;

/** Pages begin with one key, and double while they are small. */
export async function readKeyPage(readOwn: ReadKeys, readSource: ReadKeys, cursor: KeyCursor): Promise<KeyPage> {
  const limit = Math.min(Math.max(1, cursor.limit), limits.reloadPageKeysMax);
  const request = { ...RangeRequest.empty(), key: cursor.key.length > 0 ? cursor.key : ZERO, rangeEnd: ZERO, limit };
  const source = await readSource(request).catch((error: unknown): undefined => {
    if (limit === 1 || !isBeyondMemoryBudget(error)) throw error;
  });
  // Large values can follow many small ones.
  if (source === undefined) return { pairs: [], next: { key: cursor.key, limit: Math.ceil(limit / 4) } };
  const own = await readOwn({ ...request, rangeEnd: endOf(source) ?? ZERO, limit: 2 * limit });
  const end = endOf(own) ?? endOf(source);
  const pairs = new Map<string, KeyPair>();
  for (const kv of own.kvs) pairs.set(toName(kv.key), { key: kv.key, own: kv, source: undefined });
  for (const kv of source.kvs) {
    if (end !== undefined && Buffer.compare(kv.key, end) >= 0) break;
    pairs.set(toName(kv.key), { key: kv.key, own: pairs.get(toName(kv.key))?.own, source: kv });
  }
  const isFull = Math.max(totalBytes(own.kvs), totalBytes(source.kvs)) >= limits.reloadPageBytes;
  return {
    pairs: [...pairs.values()].sort((a, b) => Buffer.compare(a.key, b.key)),
    next: end && { key: end, limit: isFull ? Math.ceil(limit / 2) : 2 * limit },
  };
}
