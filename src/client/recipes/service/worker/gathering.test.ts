import { expect, it } from 'vitest';
import { seeded } from '../../../../../test/support/fakes/scheduler.js';
import { seeds } from '../../../../../test/support/seeds.js';
import type { ClientEnvironment } from '../../../base/environment.js';
import { GATHER_MS_MAX, type Gatherer, Gathering } from './gathering.js';

/** An event loop with at most one timer, whose lateness the test chooses. */
class Loop {
  nowMs = 0;
  timer: { readonly dueMs: number; readonly fire: () => void } | undefined;
  readonly gathering = new Gathering({
    nowMs: () => this.nowMs,
    after: (delayMs, fire) => {
      expect(this.timer).toBeUndefined();
      this.timer = { dueMs: this.nowMs + delayMs, fire };
      return { cancel: () => {} };
    },
  } as ClientEnvironment);

  tick(lateMs: number): void {
    const { timer } = this;
    this.timer = undefined;
    this.nowMs = (timer?.dueMs ?? this.nowMs) + lateMs;
    timer?.fire();
  }
}

it.each([...seeds(20)])('resumes each waiting cell once, in order and in time (seed %i)', (seed) => {
  const random = seeded(seed);
  const loop = new Loop();
  const waiting = new Map<Gatherer, number>();
  let resumed = 0;
  for (let step = 0; step < 600 || waiting.size > 0; step++) {
    if (step < 600) loop.gathering.onCall();
    for (let i = step < 600 ? random.below(20) : 0; i > 0; i--) {
      const cell: Gatherer = {
        resume: () => {
          expect(waiting.keys().next().value).toBe(cell);
          waiting.delete(cell);
          resumed++;
        },
      };
      if (!loop.gathering.holds(cell, loop.nowMs)) continue;
      if (random.below(10) === 0) loop.gathering.leave(cell);
      else waiting.set(cell, loop.nowMs);
    }
    if (waiting.size > 0) expect(loop.timer).toBeDefined();
    loop.tick([0, 0, 10, random.below(400)][random.below(4)] as number);
    const [sinceMs = loop.nowMs] = waiting.values();
    expect(loop.nowMs - sinceMs).toBeLessThan(GATHER_MS_MAX);
  }
  expect(resumed).toBeGreaterThan(1_000);
});

it('holds no cell that is rarely used, and none once the ticks are punctual again', () => {
  const loop = new Loop();
  const holdsAfter = (ticks: number, lateMs: number, idleMs = 0): boolean => {
    for (let i = 0; i < ticks; i++) {
      loop.gathering.onCall();
      loop.gathering.holds({ resume: () => {} }, loop.nowMs);
      loop.tick(lateMs);
    }
    return loop.gathering.holds({ resume: () => {} }, loop.nowMs - idleMs);
  };
  expect([holdsAfter(1, 500), holdsAfter(100, 10), holdsAfter(0, 0, 2_001)]).toEqual([false, true, false]);
  expect(holdsAfter(400, 0)).toBe(false);
});
