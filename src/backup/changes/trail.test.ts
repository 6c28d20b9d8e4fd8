import { expect, it } from 'vitest';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import { KeyValue } from '../../../proto/gen/kv.js';
import { SnapshotChange } from '../../../proto/gen/snapshot.js';
import type { ChangeSource } from './source.js';
import { checkTrail, Trail } from './trail.js';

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
  await expect(check([20], [20], [20, 20])).rejects.toThrow('gone back to a revision before 100');
});

it('finds a change at a revision that the trail has as unused', async () => {
  expect(await check([], [5])).toBe(false);
  await expect(check([], [50])).rejects.toThrow('other changes at revision 50');
  await expect(check([20], [20, 50])).rejects.toThrow('other changes at revision 50');
});
