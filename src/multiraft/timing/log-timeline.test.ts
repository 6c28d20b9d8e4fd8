import { describe, expect, it } from 'vitest';
import { BATCHES_MAX, LogTimeline } from './log-timeline.js';

function setup() {
  let nowMs = 0;
  // Each recorded batch gets the next millisecond.
  const timeline = new LogTimeline(() => ++nowMs);
  return { timeline, appendedAt: (...indexes: number[]) => indexes.map((index) => timeline.timesOf(index).appendedMs) };
}

describe('a log timeline', () => {
  it('gives each entry the times of its batches', () => {
    const { timeline } = setup();
    timeline.appended(1, 3);
    timeline.appended(4, 5);
    timeline.synced(5);
    timeline.committed(4);
    timeline.applied(3);
    expect(timeline.timesOf(3)).toEqual({ appendedMs: 1, syncedMs: 3, committedMs: 4, appliedMs: 5 });
    expect(timeline.timesOf(5)).toEqual({ appendedMs: 2, syncedMs: 3, committedMs: Number.NaN, appliedMs: Number.NaN });
    expect([1, 1.5, 3].map((ms) => timeline.indexAppendedSince(ms))).toEqual([3, 5, 0]);
  });

  it('forgets applied entries instead of giving them wrong times', () => {
    const { timeline, appendedAt } = setup();
    for (let index = 1; index <= BATCHES_MAX + 1; index++) {
      timeline.appended(index, index);
      timeline.applied(index);
    }
    expect(appendedAt(1, 2)).toEqual([Number.NaN, 3]);
  });

  it('keeps the times of entries that are not applied yet, however long a stall lasts', () => {
    const { timeline, appendedAt } = setup();
    for (let index = 1; index <= 3 * BATCHES_MAX; index++) timeline.appended(index, index);
    expect(appendedAt(1, 3 * BATCHES_MAX)).toEqual([1, BATCHES_MAX]);
  });

  it('takes the times of entries that replace others', () => {
    const { timeline, appendedAt } = setup();
    timeline.appended(1, 4);
    timeline.appended(5, 6);
    timeline.synced(6);
    timeline.appended(3, 3);
    expect(appendedAt(2, 3, 4)).toEqual([1, 4, Number.NaN]);
    expect([2, 3].map((index) => timeline.timesOf(index).syncedMs)).toEqual([3, Number.NaN]);
    timeline.reset();
    expect([...appendedAt(1), timeline.finishedIndex]).toEqual([Number.NaN, 0]);
  });
});
