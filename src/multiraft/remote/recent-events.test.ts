import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { limits } from '../../limits.js';
import { RecentEvents } from './recent-events.js';

/** Nine events of this size fit. */
const LARGE = Buffer.alloc(Math.ceil(limits.remoteFollowBytesMax / 10));

function add(recent: RecentEvents, first: number, last: number, value = Buffer.of(1)): void {
  const kv = { ...KeyValue.empty(), value };
  for (let revision = first; revision <= last; revision++)
    recent.add({ revision, events: [{ type: 'put', sub: 0, kv, prev: undefined }] });
}

const after = (recent: RecentEvents, from: number, to = Number.MAX_SAFE_INTEGER): number[] | undefined =>
  recent.between(from, to)?.map(({ revision }) => revision);

it('keeps nothing while no feed polls', () => {
  const recent = new RecentEvents(0);
  add(recent, 1, 3);
  expect([after(recent, 2), after(recent, 3)]).toEqual([undefined, []]);
});

it('never loses the events of a feed that keeps up', () => {
  const recent = new RecentEvents(0);
  for (let from = 0; from < 3_000; from += 3) {
    recent.keepFor(1, from);
    add(recent, from + 1, from + 3, LARGE);
    expect(after(recent, from)).toEqual([from + 1, from + 2, from + 3]);
  }
});

it('releases events once the slowest feed has fetched them', () => {
  const recent = new RecentEvents(0);
  for (const feed of [1, 2]) recent.keepFor(feed, 0);
  add(recent, 1, 5);
  recent.keepFor(1, 5);
  recent.keepFor(2, 2);
  expect([after(recent, 1), after(recent, 2, 4)]).toEqual([undefined, [3, 4]]);
});

it('gives up the slowest feed at the limit, and serves it again once it has read the history', () => {
  const recent = new RecentEvents(0);
  for (const feed of [1, 2]) recent.keepFor(feed, 0);
  add(recent, 1, 9, LARGE);
  recent.keepFor(1, 8);
  expect(after(recent, 0)).toHaveLength(9);
  add(recent, 10, 10, LARGE);
  expect([after(recent, 7), after(recent, 8)]).toEqual([undefined, [9, 10]]);
  recent.keepFor(2, 0);
  add(recent, 11, 12);
  recent.keepFor(1, 12);
  expect(after(recent, 10)).toEqual([11, 12]);
});

it('has no events from before it was cleared', () => {
  const recent = new RecentEvents(0);
  recent.keepFor(1, 0);
  add(recent, 1, 2);
  recent.clear(7);
  add(recent, 8, 8);
  expect([after(recent, 2), after(recent, 7)]).toEqual([undefined, [8]]);
});

it('keeps nothing for the feeds that it has released', () => {
  const recent = new RecentEvents(0);
  recent.keepFor(1, 0);
  add(recent, 1, 2);
  recent.release(2);
  add(recent, 3, 4);
  expect([after(recent, 0), after(recent, 3), after(recent, 4)]).toEqual([undefined, undefined, []]);
});
