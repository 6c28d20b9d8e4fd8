import { expect, it } from 'vitest';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { ClusterSpace, type ClusterSpaceOptions } from './cluster-space.js';

const SELF = 1n;

function group(id: number, quotaUsedBytes: number, isHere: boolean) {
  const listeners: (() => void)[] = [];
  return {
    id,
    isHere,
    store: { quotaBytes: 10_000, quotaUsedBytes, movedBytes: 0, placement: { voters: new Map() } },
    setLeaderHandler() {},
    onMoved: (listener: () => void) => void listeners.push(listener),
    move(isHere: boolean): void {
      this.isHere = isHere;
      for (const listener of listeners) listener();
    },
  };
}

it('checks each write against the current size of the replicas that are here now', () => {
  const [system, first, second] = [group(0, 0, true), group(1, 4_000, true), group(2, 5_000, false)];
  const router = { system, groups: [first, second] };
  const space = new ClusterSpace({ router, self: SELF } as unknown as ClusterSpaceOptions);
  const doubtful = () => space.doubtful(1_000, [first as unknown as GroupHandle]);
  expect(doubtful()).toEqual([]);
  second.move(true);
  expect(doubtful()).toEqual([SELF]);
  second.move(false);
  expect(doubtful()).toEqual([]);
  first.store.quotaUsedBytes = 9_000;
  expect(doubtful()).toEqual([SELF]);
});
