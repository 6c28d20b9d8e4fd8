import { describe, expect, it } from 'vitest';
import { Code } from '../errors.js';
import { limits } from '../limits.js';
import { defaultBudgetBytes, MemoryBudget, type MemoryHold } from './memory-budget.js';

const MiB = 1024 * 1024;

function setUp() {
  const due = new Set<() => void>();
  const after = (_ms: number, fn: () => void) => {
    due.add(fn);
    return { cancel: () => void due.delete(fn) };
  };
  /** Fires the pending stall timers, as if `memoryStallMs` had passed. */
  const tick = (): void => {
    for (const fn of [...due]) if (due.delete(fn)) fn();
  };
  return { budget: new MemoryBudget(256 * MiB, { after, defer: setImmediate }), tick, due };
}

/** Takes memory until the budget refuses, and returns the total in MiB. */
function fill(hold: MemoryHold): number {
  while (hold.take(MiB));
  return hold.bytes / MiB;
}

describe('the memory budget', () => {
  it('defaults to a quarter of the memory or half of the heap, and to 768 MiB at most', () => {
    const of = (total: number, heap: number) =>
      defaultBudgetBytes({ totalBytes: total * MiB, heapBytes: heap * MiB }) / MiB;
    expect([of(1_024, 4_096), of(65_536, 256), of(65_536, 4_096)]).toEqual([256, 128, 768]);
    expect([of(128, 4_096), of(256, 4_096), of(640, 4_096)]).toEqual([16, 32, 160]);
  });

  it('gives a lone caller most of the memory, and reserves some for a light caller however many others are greedy', () => {
    const { budget } = setUp();
    expect(fill(budget.forUser('a'))).toBeGreaterThan(210);
    expect(fill(budget.forUser('b'))).toBeGreaterThan(20);
    for (const name of 'cdef') fill(budget.forUser(name));
    expect(budget.forUser('light').take(MiB / 2)).toBe(true);
    expect(budget.bytes).toBeLessThanOrEqual(budget.bytesMax);
  });

  it('has one account per host, with a small share for unauthenticated callers', async () => {
    const { budget } = setUp();
    const anonymous = budget.forAddress('[::1]:1', true);
    expect(fill(anonymous)).toBeLessThanOrEqual(32);
    expect(budget.forAddress('[::1]:2', true).take(MiB)).toBe(false);
    expect(budget.forAddress('[::2]:1', true).take(MiB)).toBe(true);
    await expect(anonymous.reserve(MiB)).rejects.toMatchObject({ code: Code.resourceExhausted, retryAfterMs: 500 });
  });

  it("does not let one caller's already allocated excess use up the shares of others", () => {
    const { budget } = setUp();
    budget.forUser('a').add(400 * MiB);
    expect(fill(budget.forUser('b'))).toBeGreaterThan(10);
  });

  it('finishes responses that together exceed it, within twice its size', async () => {
    const { budget, due } = setUp();
    let peak = 0;
    const respond = async (): Promise<void> => {
      const hold = budget.forUser('a');
      for (let i = 0; i < 200; i++) {
        await hold.grow(MiB);
        peak = Math.max(peak, budget.bytes);
      }
      hold.close();
    };
    await Promise.all(Array.from({ length: 30 }, respond));
    expect(peak).toBeLessThanOrEqual(2 * budget.bytesMax);
    expect([budget.bytes, budget.refused, due.size]).toEqual([0, 0, 0]);
  });

  it('spreads the responses of one caller over ticks, and does not delay those of another', async () => {
    const { budget } = setUp();
    const waits = Array.from({ length: 20 }, () => budget.forUser('a').grow(MiB));
    expect(waits.filter((wait) => wait === undefined)).toHaveLength(8);
    expect(budget.forUser('b').grow(MiB)).toBeUndefined();
    await new Promise(setImmediate);
    expect(budget.bytes).toBe(17 * MiB);
    await Promise.all(waits);
  });

  it('refuses what could never fit without a retry delay', async () => {
    const refused = setUp()
      .budget.forUser('a')
      .grow(257 * MiB);
    await expect(refused).rejects.toMatchObject({ code: Code.resourceExhausted, retryAfterMs: undefined });
  });

  it('lets requests wait while their queue moves, and refuses them when it stops', async () => {
    const { budget, tick } = setUp();
    const holds = Array.from({ length: 5 }, () => budget.forUser('a'));
    const states = holds.map((hold) => hold.reserve(100 * MiB)?.then(() => 'granted', String));
    holds[0]?.close();
    tick();
    holds[3]?.close();
    expect(budget.refused).toBe(0);
    tick();
    expect(await Promise.all(states)).toEqual([
      undefined,
      undefined,
      'granted',
      expect.stringContaining('context canceled'),
      expect.stringContaining('try again in 500 ms'),
    ]);
  });

  it('keeps the memory of a cancelled call until its handler has ended', () => {
    const { budget } = setUp();
    const hold = budget.forUser('a');
    hold.take(MiB);
    hold.retain();
    hold.close();
    hold.close();
    expect(budget.bytes).toBe(MiB);
    hold.release();
    hold.add(MiB);
    expect([budget.bytes, hold.take(1)]).toEqual([0, false]);
  });
});

it('requests wait for as long as a large write of their caller is being committed', async () => {
  const { budget, tick } = setUp();
  const [first, second, waiting] = [budget.forUser('a'), budget.forUser('a'), budget.forUser('a')];
  for (const hold of [first, second]) expect(hold.reserve(100 * MiB)).toBeUndefined();
  const granted = waiting.reserve(100 * MiB);
  first.account.writing++;
  for (let i = 0; i < 3; i++) tick();
  expect(budget.refused).toBe(0);
  first.account.writing--;
  tick();
  await expect(granted).rejects.toMatchObject({ code: Code.resourceExhausted });
});

it('a response waits for its turn while another caller slowly receives a larger one than its share', async () => {
  const { budget, tick } = setUp();
  const [first, slow] = [budget.forUser('slow'), budget.forUser('slow')];
  first.add(160 * MiB);
  expect(slow.grow(100 * MiB)).toBeUndefined();
  const granted = budget.forUser('other').grow(100 * MiB);
  const periods = limits.memoryTurnStallMs / limits.memoryStallMs;
  for (let i = 0; i < 3 * periods; i++) {
    if (i % (periods - 1) === 0) slow.progressed();
    tick();
  }
  expect([budget.delayed, budget.refused]).toEqual([1, 0]);
  slow.close();
  await granted;

  // Now `other` has the overdraft, and never reads.
  const refused = budget.forUser('third').grow(100 * MiB);
  for (let i = 0; i < periods; i++) tick();
  await expect(refused).rejects.toMatchObject({ code: Code.resourceExhausted, retryAfterMs: 500 });
});
