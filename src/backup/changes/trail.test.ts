import { expect, it } from 'vitest';
import { ChangeBatch, type ChangeBatchInit } from '../../../proto/gen/changes.js';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { SnapshotChange } from '../../../proto/gen/snapshot.js';
import type { ChangeSource } from './source.js';
import { checksumOfPut, checkTrail, Trail } from './trail.js';

const { signal } = new AbortController();
const END = 100;

const putsAt = (revisions: readonly number[]): SnapshotChange[] =>
  revisions.map((modRevision) => ({ ...SnapshotChange.empty(), kv: { ...KeyValue.empty(), modRevision } }));

/** Checks a trail that ends at END. The source's status reports the revisions `reported` first, and then END. */
function check(own: number[], atSource: number[], reported: number[] = []): Promise<boolean> {
  const trail = new Trail(10);
  trail.add({ revision: END, events: putsAt(own) });
  const source: ChangeSource = {
    status: async () => ({ clusterId: 1n, revision: reported.shift() ?? END }),
    base: () => expect.unreachable(),
    async *follow(after) {
      yield { ...ChangeBatch.empty(), after, revision: END, events: putsAt(atSource.filter((at) => at > after)) };
    },
    close: async () => {},
  };
  return checkTrail(source, trail, signal);
}

it('takes a source for behind only if it says so twice', async () => {
  expect(await check([20], [20], [20])).toBe(true);
  await expect(check([20], [20], [20, 20])).rejects.toThrow('rolled back to a revision before 100');
});

it('tells keys with empty values apart', () => {
  const value = Buffer.from(new ArrayBuffer(0));
  const checksumOf = (key: string): number => checksumOfPut({ ...KeyValue.empty(), key: Buffer.from(key), value });
  expect(checksumOf('a')).not.toBe(checksumOf('b'));
});

it('finds a change at a revision that the trail has as unused', async () => {
  expect(await check([], [5])).toBe(false);
  await expect(check([], [50])).rejects.toThrow('other changes at revision 50');
  await expect(check([20], [20, 50])).rejects.toThrow('other changes at revision 50');
});

const sourceOf = (batch: ChangeBatch): ChangeSource => ({
  status: async () => ({ clusterId: 1n, revision: END }),
  base: () => expect.unreachable(),
  async *follow() {
    yield batch;
  },
  close: async () => {},
});

/** Compares two copies of one revision, given as the keys that it puts. The side `partial` lacks a partition. */
function checkPartial(partial: 'own' | 'source', own: string[], atSource: string[]): Promise<boolean> {
  const batchOf = (side: typeof partial, keys: string[]): ChangeBatch => {
    const events = keys.map((key) => ({ kv: { key: Buffer.from(key), modRevision: 20 } }));
    const missing = side === partial ? [{ partition: 2, after: 10 }] : [];
    return ChangeBatch.decode(ChangeBatch.encode({ revision: END, events, missing }));
  };
  const trail = new Trail(10);
  trail.add(batchOf('own', own));
  return checkTrail(sourceOf(batchOf('source', atSource)), trail, signal);
}

it('finds another timeline although one side lacks a partition', async () => {
  await expect(checkPartial('source', ['a'], ['b'])).rejects.toThrow('other changes at revision 20');
  await expect(checkPartial('own', ['a'], ['b'])).rejects.toThrow('other changes at revision 20');
  await expect(checkPartial('own', ['a'], [])).rejects.toThrow('other changes at revision 20');
});

it('accepts a revision that lacks the keys of a missing partition', async () => {
  for (const some of [[], ['a'], ['a', 'b']]) expect(await checkPartial('source', ['a', 'b'], some)).toBe(true);
  for (const some of [['a'], ['a', 'b']]) expect(await checkPartial('own', some, ['a', 'b'])).toBe(true);
});

it('finds another timeline that differs only in the key that it deletes', async () => {
  const batchOf = (deleted: string): ChangeBatch => {
    const deletion = { type: EventType.DELETE, kv: { key: Buffer.from(deleted), modRevision: 30 } };
    return ChangeBatch.decode(ChangeBatch.encode({ revision: END, events: [...putsAt([20]), deletion] }));
  };
  const trail = new Trail(10);
  trail.add(batchOf('a'));
  expect(await checkTrail(sourceOf(batchOf('a')), trail, signal)).toBe(true);
  await expect(checkTrail(sourceOf(batchOf('b')), trail, signal)).rejects.toThrow('other changes at revision 30');
});

it('accepts a first revision that lacks a key which was put and deleted in it', async () => {
  const put = (key: string) => ({ kv: { key: Buffer.from(key), modRevision: 20, version: 1 } });
  const deletion = (key: string) => ({ type: EventType.DELETE, kv: { key: Buffer.from(key), modRevision: 20 } });
  const batchOf = (events: ChangeBatchInit['events']): ChangeBatch =>
    ChangeBatch.decode(ChangeBatch.encode({ revision: END, events }));
  const compare = (own: ChangeBatchInit['events'][], atSource: ChangeBatchInit['events']): Promise<boolean> => {
    const trail = new Trail(19);
    for (const events of own) trail.add(batchOf(events));
    return checkTrail(sourceOf(batchOf(atSource)), trail, signal);
  };
  const whole = [put('a'), put('b'), deletion('a')];
  // A reload copies only the keys that exist at its revision.
  expect(await compare([[put('b')]], whole)).toBe(true);
  expect(await compare([], [put('a'), deletion('a')])).toBe(false);
  expect(await compare([whole.slice(0, 2), whole.slice(2)], [put('b')])).toBe(true);
  await expect(compare([[put('a'), put('b')]], whole)).rejects.toThrow('other changes at revision 20');
  await expect(compare([[put('b')]], [deletion('a'), put('a'), put('b')])).rejects.toThrow('other changes');
});
