import { expect, it } from 'vitest';
import { canMakeRoom, excessHistory, historyBytesOf, revisionAfter } from './history-budget.js';

const useOf = (keys: number, historyBytes: number) => ({
  quotaBytes: 1_000,
  usedBytes: keys + historyBytes,
  historyBytes,
});
const CALM = { waitingBytes: undefined, hasAlarm: false };

it.each([
  [0, 750, 0],
  [0, 751, 101],
  [500, 250, 0],
  [500, 260, 110],
  [900, 50, 0],
  [900, 51, 26],
  [1_050, 10, 0],
  [1_050, 12, 7],
])('beside %i bytes of keys, %i of history call for a compaction of %i', (keys, history, excess) => {
  expect(excessHistory(useOf(keys, history), CALM)).toBe(excess);
});

it('leaves the history of deleted keys until the store is fuller than those keys allowed', () => {
  const after = { ...CALM, peakKeysBytes: 800 };
  expect([800, 900, 901].map((history) => excessHistory(useOf(0, history), after))).toEqual([0, 0, 101]);
  expect(excessHistory(useOf(0, 800), { ...after, waitingBytes: 200 })).toBe(101);
  expect(excessHistory(useOf(0, 980), { ...CALM, peakKeysBytes: 980, hasAlarm: true })).toBe(110);
});

it('frees enough to end an alarm, if the keys allow that', () => {
  const during = { ...CALM, hasAlarm: true };
  expect([excessHistory(useOf(960, 15), CALM), excessHistory(useOf(960, 15), during)]).toEqual([0, 10]);
  expect(excessHistory(useOf(980, 5), during)).toBe(0);
});

it('frees enough for a waiting write, unless the keys leave no room for it', () => {
  const excessFor = (waitingBytes: number): number => excessHistory(useOf(100, 600), { ...CALM, waitingBytes });
  expect([299, 300, 891].map(excessFor)).toEqual([0, 101, 0]);
  expect([890, 891].map((bytes) => canMakeRoom(useOf(100, 600), bytes))).toEqual([true, false]);
});

it('does not take the overhead of current keys, or a late removal, for history', () => {
  const store = { quotaUsedBytes: 500, sizeInUseBytes: 100, keyCount: 10, movedBytes: 0 };
  expect(historyBytesOf([store, { ...store, quotaUsedBytes: 100 }], 1_000)).toBe(110);
});

it('compacts by size across a gap in the revisions, and at most half of the changes', () => {
  const revisions = [11, 12, 13, 14, 15, 16, 1e15, 1e15 + 1];
  const bytesAfter = (revision: number): number => 10 * revisions.filter((one) => one > revision).length;
  const changes = { compacted: 10, newest: 1e15 + 1, bytesAfter };
  expect([1, 20, 21, 1_000].map((bytes) => revisionAfter(changes, bytes))).toEqual([11, 12, 13, 14]);
  expect(revisionAfter({ ...changes, compacted: 1e15 }, 1)).toBe(1e15 + 1);
});

it('passes revisions without changes in one compaction', () => {
  expect(revisionAfter({ compacted: 10, newest: 1e9, bytesAfter: () => 0 }, 1)).toBe(1e9);
});
