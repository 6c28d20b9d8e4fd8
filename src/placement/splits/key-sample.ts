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

/** The keys that one revision changed. */
export interface SampledWrite {
  readonly keys: readonly SampledKey[];
  /** False for a range deletion or a lease expiry, whose keys need not belong together. */
  readonly hasPut: boolean;
}

const PAGE_KEYS = 1_000;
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
  const all = { ...RangeRequest.empty(), rangeEnd: prefixEnd(prefix) ?? ZERO, limit: PAGE_KEYS, keysOnly: true };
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

/** Every n-th stored key, with the smallest power of two that keeps the sample within its limit. */
export async function sampleStored(source: KeySource): Promise<SampledKey[]> {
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
  return sample;
}

/** The writes of the latest revisions, as far as they are not compacted. */
export async function sampleWrites(source: KeySource): Promise<SampledWrite[]> {
  const to = await source.reader.closedRevision();
  for (let span = Math.min(to, limits.growthSampleKeys); span > 0; span >>= 1) {
    try {
      const revisions = await source.history(to - span + 1, to, limits.growthSampleKeys);
      return revisions.map(({ events }) => ({
        keys: events.map(({ kv }) => sampled(kv)),
        hasPut: events.some(({ type }) => type === 'put'),
      }));
    } catch (error) {
      if (!errors.compacted.is(error)) throw error;
    }
  }
  return [];
}
