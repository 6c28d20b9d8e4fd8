// Reads samples of a partition's keys and of its latest writes, in bounded memory.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { RangeRequest } from '../../../proto/gen/rpc.js';
import { prefixEnd } from '../../../proto/slots.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { ReplicaReader } from '../../multiraft/remote/replica-reader.js';
import type { RevisionEvents } from '../../mvcc/state-machine-types.js';

/** The reads of one partition. All functions here reject with RpcError if a read fails. */
export interface KeySource {
  readonly reader: Pick<ReplicaReader, 'range' | 'rangeAt' | 'closedRevision'>;
  history(from: number, to: number, eventsMax: number): Promise<RevisionEvents[]>;
}

/** `value` is empty for a stored key, and for a write of more than VALUE_BYTES_MAX. */
export type SampledKey = Pick<KeyValue, 'key' | 'lease' | 'value'>;

export interface StoredKey extends SampledKey {
  /** The size of the keys and values for which this key stands in the sample. 0 if sizes were not requested. */
  readonly bytes: number;
}

/** The keys that one revision changed. Of a range deletion or a lease expiry, only the first: they need not belong together. */
export type SampledWrite = readonly SampledKey[];

/** A read of the history ends early at large values, and at a deletion of many keys. */
const HISTORY_READS_MAX = 4;
const VALUE_BYTES_MAX = 100;
const ZERO = Buffer.of(0);

/** A copy does not keep the whole response in memory. Bytes beyond twice the longest rule hardly affect routing. */
const sampled = ({ key, lease, value }: SampledKey): SampledKey => ({
  key: Buffer.from(key.subarray(0, 2 * limits.routingPrefixBytesMax)),
  lease,
  value: Buffer.from(value.length > VALUE_BYTES_MAX ? [] : value),
});

/** Yields the keys under `prefix` in pages, without their values. */
export async function* keysUnder({ reader }: KeySource, prefix: Uint8Array): AsyncGenerator<readonly SampledKey[]> {
  const all = {
    ...RangeRequest.empty(),
    rangeEnd: prefixEnd(prefix) ?? ZERO,
    limit: limits.rangeBatchKeys,
    keysOnly: true,
  };
  let key = prefix.length === 0 ? ZERO : prefix;
  // Pages of one revision share their count of the remaining keys. Counting for each page would take quadratic time.
  let revision = await reader.closedRevision();
  for (;;) {
    const request = { ...all, key };
    const { kvs, more } = await reader.rangeAt(request, revision).catch(async (error: unknown) => {
      if (!errors.compacted.is(error)) throw error;
      const latest = await reader.range(request);
      revision = latest.revision;
      return latest.response;
    });
    yield kvs;
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    key = Buffer.concat([last.key, ZERO]);
  }
}

/**
 * Every n-th stored key, with the smallest power of two that keeps the sample within its limit. `withSizes` costs one
 * more read for each sampled key.
 */
export async function sampleStored(source: KeySource, withSizes: boolean): Promise<StoredKey[]> {
  let sample: SampledKey[] = [];
  let [seen, stride] = [0, 1];
  for await (const page of keysUnder(source, Buffer.alloc(0))) {
    for (const kv of page) {
      if (seen++ % stride === 0) sample.push(sampled(kv));
      if (sample.length <= limits.growthSampleKeys) continue;
      sample = sample.filter((_, i) => i % 2 === 0);
      stride *= 2;
    }
  }
  if (!withSizes) return sample.map((one) => ({ ...one, bytes: 0 }));
  const sized = async (one: SampledKey): Promise<StoredKey> => {
    const [kv] = (await source.reader.range({ ...RangeRequest.empty(), key: one.key })).response.kvs;
    return { ...one, bytes: stride * (one.key.length + (kv?.value.length ?? 0)) };
  };
  const found: StoredKey[] = [];
  for (let i = 0; i < sample.length; i += limits.growthSampleReads)
    found.push(...(await Promise.all(sample.slice(i, i + limits.growthSampleReads).map(sized))));
  return found;
}

/** The writes of the latest revisions, as far as they are not compacted. */
export async function sampleWrites(source: KeySource): Promise<SampledWrite[]> {
  const to = await source.reader.closedRevision();
  for (let span = Math.min(to, limits.growthSampleKeys); span > 0; span >>= 1) {
    try {
      return await writesIn(source, to - span + 1, to);
    } catch (error) {
      if (!errors.compacted.is(error)) throw error;
    }
  }
  return [];
}

/** A deletion of many keys counts as one write, so that it neither outweighs nor hides the writes after it. */
async function writesIn(source: KeySource, from: number, to: number): Promise<SampledWrite[]> {
  const writes: SampledWrite[] = [];
  let [at, left] = [from, limits.growthSampleKeys];
  for (let reads = 0; reads < HISTORY_READS_MAX && at <= to && left > 0; reads++) {
    const revisions = await source.history(at, to, left);
    for (const { events } of revisions) {
      const isDeletion = events.every(({ type }) => type === 'delete');
      const keys = (isDeletion ? events.slice(0, 1) : events).map(({ kv }) => sampled(kv));
      writes.push(keys);
      left -= keys.length;
    }
    at = (revisions.at(-1)?.revision ?? to) + 1;
  }
  return writes;
}
