import { afterEach, expect, it, vi } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { merged, type StreamedRead } from './range-streams.js';

afterEach(() => void vi.restoreAllMocks());

const sortedKeys = (length: number): KeyValue[] =>
  Array.from({ length }, (_, i) => ({ ...KeyValue.empty(), key: Buffer.from(`${10_000 + i}`) }));

const readOf =
  (all: readonly KeyValue[], batchKeys: () => number): StreamedRead =>
  async (take) => {
    const kvs = [...all];
    for (let keys = batchKeys(); keys <= kvs.length; keys = batchKeys()) await take(kvs.splice(0, keys));
    return { header: undefined, kvs, more: false, count: all.length };
  };

async function collect(reads: readonly StreamedRead[]): Promise<{ kvs: KeyValue[]; count: number }> {
  const result = { kvs: [] as KeyValue[], count: 0 };
  for await (const batch of merged(reads, (count) => (result.count += count))) result.kvs.push(...batch);
  return result;
}

it('merges reads in key order, however their keys are divided into batches', async () => {
  const random = seeded(1);
  for (let round = 0; round < 100; round++) {
    const kvs = sortedKeys(random.below(40));
    const parts = Array.from({ length: 1 + random.below(8) }, (): KeyValue[] => []);
    for (const kv of kvs) parts[random.below(parts.length)]!.push(kv);
    expect(await collect(parts.map((part) => readOf(part, () => random.below(5))))).toEqual({ kvs, count: kvs.length });
  }
});

it('needs a logarithmic number of comparisons for each of many reads', async () => {
  const kvs = sortedKeys(256);
  const compare = vi.spyOn(Buffer, 'compare');
  await collect(kvs.map((_, i) => readOf([kvs[(i * 101) % 256]!], () => 1)));
  expect(compare.mock.calls.length).toBeLessThanOrEqual(256 * 8);
});

it('passes on the keys of a batch before it reads the next one', async () => {
  const kvs = sortedKeys(100);
  let [offered, received] = [0, 0];
  const reads = [0, 1].map(
    (parity): StreamedRead =>
      (take) => {
        const own = kvs.filter((_, i) => i % 2 === parity);
        const read = readOf(own, () => 5);
        return read((batch) => {
          offered += batch.length;
          return take(batch);
        });
      },
  );
  for await (const batch of merged(reads)) {
    expect(offered - received).toBeLessThanOrEqual(2 * 5);
    received += batch.length;
  }
  expect(received).toBe(100);
});
