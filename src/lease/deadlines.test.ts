import { describe, expect, it } from 'vitest';
import { seeded } from '../../test/support/fakes/scheduler.js';
import { seeds } from '../../test/support/seeds.js';
import { DeadlineHeap, type HeapItem } from '../deadline-heap.js';
import { limits } from '../limits.js';
import { Deadlines, type LeaseDeadline } from './deadlines.js';

describe('DeadlineHeap', () => {
  it('agrees with sorting, under pushes, updates and removals', () => {
    const wrong: object[] = [];
    for (const seed of seeds(50)) {
      const random = seeded(seed);
      const heap = new DeadlineHeap<HeapItem>();
      const items: HeapItem[] = [];
      for (let step = 0; step < 300; step++) {
        const choice = random.below(4);
        const any = items[random.below(Math.max(1, items.length))];
        if (choice < 2 || any === undefined) {
          const item = { checkAtMs: random.below(100), place: -1 };
          items.push(item);
          heap.push(item);
        } else if (choice === 2) heap.update(any, random.below(100));
        else {
          heap.remove(any);
          heap.remove(any);
          items.splice(items.indexOf(any), 1);
        }
        const least = Math.min(...items.map(({ checkAtMs }) => checkAtMs));
        const found = heap.peek()?.checkAtMs ?? Number.POSITIVE_INFINITY;
        if (heap.size !== items.length || found !== least) wrong.push({ seed, step, found, least });
      }
    }
    expect(wrong).toEqual([]);
  });

  it('rejects an item that is already in the heap', () => {
    const heap = new DeadlineHeap<HeapItem>();
    const item = { checkAtMs: 1, place: -1 };
    heap.push(item);
    expect(() => heap.push(item)).toThrow('already');
  });
});

it('takeDue examines a bounded number of renewed leases at a time', () => {
  let nowMs = 0;
  const deadlines = new Deadlines(1, { monotonicMs: () => nowMs, wallMs: () => 0 });
  for (let id = 1n; id <= limits.leasesExaminedMax; id++) {
    deadlines.add(id, 10, false);
    deadlines.renew(deadlines.get(id)!, 5_000);
  }
  deadlines.add(0n, 11, false);
  nowMs = 11_000;
  expect([deadlines.takeDue(nowMs), deadlines.nextCheckMs]).toEqual([[], nowMs]);
  expect(deadlines.takeDue(nowMs)).toMatchObject([{ id: 0n }]);
});

it.each([1, 2 ** 21 - 1, 2 ** 21, 2 ** 32 + 5])('numbers the renewals of a lease consecutively in term %i', (term) => {
  const numbersIn = (number: number): number[] => {
    const deadlines = new Deadlines(number, { monotonicMs: () => 0, wallMs: () => 0 });
    deadlines.add(1n, 5, false);
    const lease = deadlines.get(1n) as LeaseDeadline;
    return [1, 2, 3].map(() => {
      deadlines.renew(lease, 0);
      expect(deadlines.isInherited(lease)).toBe(false);
      return lease.renewed;
    });
  };
  const [numbers, next] = [numbersIn(term), numbersIn(term + 1)];
  expect(numbers.map((number) => number - (numbers[0] as number))).toEqual([0, 1, 2]);
  expect(new Set([...numbers, ...next]).size).toBe(6);
});
