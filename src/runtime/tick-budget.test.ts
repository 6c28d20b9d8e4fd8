import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { ManualLoop } from '../../test/support/fakes/manual-loop.js';
import { seeds } from '../../test/support/seeds.js';
import { limits } from '../limits.js';
import { TickBudget } from './tick-budget.js';

it.each(seeds(5))('random tasks run once, in order and within the budget (seed %i)', async (seed) => {
  const TASK_MS_MAX = 3;
  const [random, loop] = [new SimRandom(seed), new ManualLoop()];
  const budget = new TickBudget(loop);
  const kinds = [budget.reads, budget.encoding, budget.handshakes].map((queue) => ({
    queue,
    added: 0,
    done: 0,
    ms: 0,
  }));
  const arrive = (): void => {
    if (random.below(3) === 0) budget.accepted();
    for (const kind of kinds) {
      for (let left = random.below(random.below(20) === 0 ? 80 : 3); left > 0; left--) {
        const number = kind.added++;
        kind.queue.run(() => {
          expect(number).toBe(kind.done++);
          const ms = TASK_MS_MAX * random.float();
          kind.ms += ms;
          loop.nowMs += ms;
        });
      }
    }
  };
  for (let tick = 0; tick < 1_000; tick++) {
    await loop.tick(tick < 300 ? arrive : undefined);
    for (const kind of kinds) {
      expect(kind.ms).toBeLessThan(limits.tickSliceMs + TASK_MS_MAX);
      kind.ms = 0;
    }
  }
  expect(kinds.map(({ done }) => done)).toEqual(kinds.map(({ added }) => added));
  expect(loop.isIdle).toBe(true);
});

it('counts the promise callbacks of a task, and runs handshakes last but in every tick', async () => {
  const loop = new ManualLoop();
  const budget = new TickBudget(loop);
  const ran: string[] = [];
  for (const kind of ['handshakes', 'handshakes', 'requests', 'requests'] as const) {
    void budget[kind].wait().then(() => {
      ran.push(kind);
      loop.nowMs += 100;
    });
  }
  expect([await loop.tick(), await loop.tick(), await loop.tick()]).toEqual([0, 200, 200]);
  expect(ran).toEqual(['requests', 'handshakes', 'requests', 'handshakes']);
});

it('an endless stream of connections shares the time with queued work', async () => {
  const loop = new ManualLoop();
  const budget = new TickBudget(loop);
  let workMs = 0;
  for (let i = 0; i < 1_000; i++) {
    budget.reads.enqueue(() => {
      loop.nowMs++;
      workMs++;
    });
  }
  while (loop.nowMs < 500) {
    await loop.tick(() => {
      budget.accepted();
      loop.nowMs += 0.25;
    });
  }
  expect(workMs / loop.nowMs).toBeCloseTo(0.5, 1);
});
