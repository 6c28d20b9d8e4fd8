import { expect, it } from 'vitest';
import { SimRandom } from './random.js';
import { SortedRecords } from './sorted-records.js';

it('matches a map while it grows and shrinks, and leaves its copies unchanged', () => {
  const random = new SimRandom(1);
  const someKey = (): string => String(random.below(1_000));
  const [records, model] = [new SortedRecords(), new Map<string, Uint8Array>()];
  const copies: [SortedRecords, Map<string, Uint8Array>][] = [];
  for (let step = 0; step < 14_000; step++) {
    const key = someKey();
    if (step % 12_000 < 2_000) model.set(key, Uint8Array.of(step));
    else model.delete(key);
    records.set(key, model.get(key));
    if (step % 200 === 0) copies.push([records.copy(), new Map(model)]);
  }
  for (const [copy, expected] of copies) {
    const [low, high, limit] = [someKey(), someKey(), random.below(400)];
    const keys = [...expected.keys()].sort();
    const entriesOf = (some: string[]) => some.map((key) => [key, expected.get(key)]);
    expect(copy.keys()).toEqual(keys);
    expect(copy.get(low)).toBe(expected.get(low));
    expect([...copy.entries({ gte: Buffer.from(low), lt: Buffer.from(high) })]).toEqual(
      entriesOf(keys.filter((key) => key >= low && key < high)),
    );
    expect([...copy.entries({ gt: Buffer.from(low), lte: Buffer.from(high), limit, reverse: true })]).toEqual(
      entriesOf(
        keys
          .filter((key) => key > low && key <= high)
          .reverse()
          .slice(0, limit),
      ),
    );
  }
});
