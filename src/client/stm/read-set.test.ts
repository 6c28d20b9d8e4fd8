import { expect, it } from 'vitest';
import type { Kv } from '../kv/kv.js';
import { when } from '../kv/txn.js';
import { ReadSet } from './read-set.js';

/** Each request gets the next response: its revision, and the mod revision of the key if it exists. */
function answering(...responses: (readonly [number, number?])[]): { reads: ReadSet; requested: number[] } {
  const requested: number[] = [];
  const range = async (_key: unknown, _end: unknown, options: { revision: number }): Promise<unknown> => {
    const [revision, modRevision] = responses[requested.push(options.revision) - 1] ?? [];
    return { header: { revision }, kvs: modRevision === undefined ? [] : [{ modRevision }] };
  };
  return { reads: new ReadSet({ range } as unknown as Kv), requested };
}

const read = (reads: ReadSet, name: string): Promise<void> => reads.fetch(Buffer.from(name), name, {}, {});

it('the first response fixes the revision, and a missing key is compared too', async () => {
  const { reads, requested } = answering([5, 3], [9]);
  await read(reads, 'a');
  await read(reads, 'b');
  expect([reads.revision, requested]).toEqual([5, [0, 5]]);
  expect(reads.unchanged()).toEqual([
    when.modRevision(Buffer.from('a'), '=', 3),
    when.modRevision(Buffer.from('b'), '=', 0),
  ]);
});

it.each<[string, readonly [number, number?], boolean]>([
  ['the same revision', [5], false],
  ['a later revision and an unchanged key', [6, 5], false],
  ['a later revision and a changed key', [6, 6], true],
  ['a later revision and a missing key', [6], true],
  ['an earlier revision', [4, 2], true],
])('an overlapping read with %s is repeated only if it may differ from the snapshot', async (_, second, isRepeated) => {
  const { reads, requested } = answering([5, 3], second, [7, 1]);
  await Promise.all([read(reads, 'a'), read(reads, 'b')]);
  expect(requested).toEqual(isRepeated ? [0, 0, 5] : [0, 0]);
  expect(reads.get('b')?.modRevision).toBe(isRepeated ? 1 : second[1]);
});
