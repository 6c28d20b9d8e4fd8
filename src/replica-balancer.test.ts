import { expect, it } from 'vitest';
import { Scheduler } from '../test/support/fakes/scheduler.js';
import { ReplicaBalancer } from './replica-balancer.js';
import { sleep } from './runtime/sleep.js';

it('a slow former leader delays no request for long, although its latency is still in the mean', async () => {
  const scheduler = new Scheduler();
  const { clock, timers } = scheduler.host().runtime;
  const balancer = new ReplicaBalancer<string>({
    nowMs: () => clock.monotonicMs(),
    after: (ms, fn) => timers.after(ms, fn),
  });
  const latencies: number[] = [];
  for (const leaderMs of [2_000, 5, 5, 5, 5]) {
    const sentMs = clock.monotonicMs();
    const response = balancer.send(['former'], (id) => sleep(timers, id === undefined ? leaderMs : 1_000));
    void response.then(() => latencies.push(clock.monotonicMs() - sentMs));
    await scheduler.advance(3_000);
  }
  // The follower is probed beside the second request, and has its turn with the fourth.
  expect(latencies).toEqual([2_000, 5, 5, 205, 5]);
});
