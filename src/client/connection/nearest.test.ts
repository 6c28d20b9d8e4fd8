import { expect, it } from 'vitest';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { Code, RpcError } from '../../errors.js';
import type { Channel, ChannelSettings, ClientEnvironment } from '../base/environment.js';
import { Endpoint } from './endpoints.js';
import { Nearest } from './nearest.js';

/** Endpoints that respond as etcd does, each after the time in `delaysMs`. */
function start(delaysMs: Record<string, number>) {
  const scheduler = new Scheduler();
  const { clock, timers } = scheduler.host().runtime;
  const probes: string[] = [];
  const channel = (address: string): Pick<Channel, 'connect' | 'unary'> => ({
    connect: () => true,
    unary: (_path, _request, _deadlineMs, done) => {
      probes.push(address);
      return timers.after(delaysMs[address]!, () =>
        done(new RpcError(Code.unimplemented, 'unknown service'), undefined),
      );
    },
  });
  const environment = {
    nowMs: () => clock.monotonicMs(),
    random: () => 0.5,
    after: (ms: number, fn: () => void) => timers.after(ms, fn),
    channel,
  } as unknown as ClientEnvironment;
  const endpoints = Object.keys(delaysMs).map(
    (name) => new Endpoint(name, environment, {} as ChannelSettings, () => {}),
  );
  const nearest = new Nearest(environment, endpoints);
  /** The endpoints that are picked after `rounds` more measurements. */
  const picked = async (rounds: number): Promise<(string | undefined)[]> => {
    for (let round = 0; round < rounds; round++) {
      await scheduler.advance(10_000);
      nearest.pick();
      await scheduler.advance(500);
    }
    return [...new Set(endpoints.map(() => nearest.pick()?.address))].sort();
  };
  return { endpoints, nearest, probes, picked, scheduler };
}

it('prefers no endpoint if all are about equally near', async () => {
  expect(await start({ a: 1, b: 2, c: 4 }).picked(1)).toEqual([undefined]);
});

it('changes its choice only for a clear and lasting difference', async () => {
  const delaysMs = { a: 1, b: 2, c: 80 };
  const { picked } = start(delaysMs);
  expect(await picked(1)).toEqual(['a', 'b']);
  delaysMs.b = 9;
  expect(await picked(3)).toEqual(['a', 'b']);
  delaysMs.b = 30;
  expect(await picked(2)).toEqual(['a', 'b']);
  expect(await picked(1)).toEqual(['a']);
  delaysMs.b = 9;
  expect(await picked(3)).toEqual(['a']);
});

it('avoids an endpoint that has failed for a while, even if it responds again', async () => {
  const { endpoints, picked } = start({ a: 1, b: 40, c: 80 });
  await picked(1);
  endpoints[0]!.failed();
  endpoints[0]!.succeeded();
  expect(await picked(0)).toEqual(['b']);
  expect(await picked(1)).toEqual(['a']);
});

it('sends no probes while nothing is picked', async () => {
  const { probes, picked, scheduler } = start({ a: 1, b: 80 });
  await picked(1);
  await scheduler.advance(600_000);
  expect(probes).toEqual(['a', 'b']);
});

it('waits for the first measurement of the near endpoints only, and never for a later one', async () => {
  const delaysMs = { a: 80, b: 1 };
  const { nearest, scheduler } = start(delaysMs);
  const picks: (string | undefined)[] = [];
  const pick = (): void => void nearest.measured().then(() => picks.push(nearest.pick()?.address));
  pick();
  await scheduler.advance(10);
  expect(picks).toEqual(['b']);
  await scheduler.advance(20_000);
  delaysMs.b = 900;
  pick();
  await scheduler.advance(1);
  expect(picks).toEqual(['b', 'b']);
});

it('does not pick the holder of a replica before it has responded to a probe', async () => {
  const { nearest, picked, scheduler } = start({ a: 1, b: 700 });
  const pick = (): string | undefined => nearest.pick(({ address }) => address === 'b')?.address;
  await picked(1);
  expect(pick()).toBe('a');
  await scheduler.advance(300);
  expect(pick()).toBe('b');
});
