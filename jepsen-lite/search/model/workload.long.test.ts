// The workload must accept a correct store, and report one that misbehaves.

import { expect, it } from 'vitest';
import type { LeaseTimeToLiveResponse, RangeResponse, WatchResponse } from '../../../proto/gen/rpc.js';
import { errors } from '../../../src/errors.js';
import { SimWorld } from '../../runtime/sim-world.js';
import { ReplicaPair } from '../machine/replica-pair.js';
import { EVERYTHING, History, spanOf } from './history.js';
import { Dice, drawProfile, OPTION_CHANCES, REQUEST_WEIGHTS } from './profile.js';
import type { Method, Request, Response, Target } from './target.js';
import { Workload } from './workload.js';

interface Fault {
  readonly isOnePartition?: boolean;
  call?(request: Request, send: (request: Request) => Promise<Response>): Promise<Response>;
  hadNoEffect?(error: unknown): boolean;
  watch?(response: WatchResponse): WatchResponse;
  /** The workload gets the state at revision `last` instead of the events from `first` to `last`. */
  readonly gap?: readonly [first: number, last: number];
  readonly stalenessMs?: readonly number[];
}

async function anomaliesWith({
  call = (request, send) => send(request),
  watch = (same) => same,
  isOnePartition = true,
  gap: [first, last] = [0, 0],
  stalenessMs,
  hadNoEffect = () => false,
}: Fault): Promise<string> {
  const [world, dice] = [new SimWorld(1), new Dice(1)];
  const pair = new ReplicaPair(world, dice);
  await world.wait(pair.start(), 10_000);
  const complete = new History();
  const target: Target = {
    isOnePartition,
    call: (request, metadata, caller) => call(request, (one) => pair.call(one, metadata, caller)),
    tolerates: (error) => pair.tolerates(error),
    hadNoEffect,
    observe: (listener) =>
      pair.observe((event) => {
        const revision = event.kv?.modRevision ?? 0;
        if (last > 0 && revision > last && complete.revision === last)
          workload.history.skip(first, last, complete.range(spanOf(EVERYTHING), last));
        complete.add(event);
        if (revision < first || revision > last) listener(event);
      }),
    watch: (listener) =>
      pair.watch({ response: (one) => listener.response(watch(one)), ended: () => listener.ended() }),
  };
  const profile = {
    ...drawProfile(dice),
    ...{ callers: 4, pauseMsMax: 0, keys: 8, leases: 2, watchStreams: 3, watchActionChance: 0.05 },
    weights: { ...REQUEST_WEIGHTS, revoke: 3, timeToLive: 8 },
    chances: { ...OPTION_CHANCES, shortTtl: 0, slowWatch: 0, ...(stalenessMs && { past: 0 }) },
    ...(stalenessMs && { stalenessMs, pauseMsMax: 10 }),
  };
  const workload: Workload = new Workload({ world, target, dice, profile });
  await world.wait(
    workload.run(() => workload.calls.length >= 300),
    100_000,
  );
  return (await world.wait(workload.finish(), 1_000_000)).anomalies.join('\n');
}

const on = (method: Method, serve: (send: () => Promise<Response>) => Promise<Response>): Fault => ({
  call: (request, send) => (request.method === method ? serve(() => send(request)) : send(request)),
});

it('accepts lost requests and lost responses', async () => {
  const dice = new Dice(2);
  const lose = (): void => {
    if (dice.chance(0.1)) throw errors.timeout();
  };
  const call: Fault['call'] = async (request, send) => {
    lose();
    return send(request).finally(lose);
  };
  expect(await anomaliesWith({ call })).toBe('');
});

it('reports a write that takes effect although its error promises otherwise', async () => {
  const fail = (): Promise<never> => Promise.reject(errors.timeout());
  const hadNoEffect = (): boolean => true;
  expect(await anomaliesWith({ hadNoEffect, ...on('deleteRange', fail) })).toBe('');
  const applied = on('deleteRange', (send) => send().then(fail));
  expect(await anomaliesWith({ hadNoEffect, ...applied })).toMatch(/no request explains revision/);
});

it('checks the revisions outside a gap in its history', async () => {
  const around = { gap: [20, 40], isOnePartition: false } as const;
  expect(await anomaliesWith(around)).toBe('');
  const twice = on('put', (send) => send().then(send));
  expect(await anomaliesWith({ ...around, ...twice })).toMatch(/no request explains revision/);
});

it('accepts an old read only within its staleness bound', async () => {
  const anomaliesWithin = (stalenessMs: number): Promise<string> => {
    const readsOld: Fault['call'] = async (one, send) => {
      const response = await send(one);
      if (one.method !== 'range' || one.request.revision !== 0 || (response.header?.revision ?? 0) < 2) return response;
      return { header: { ...response.header, revision: 1 }, kvs: [], more: false, count: 0 } as RangeResponse;
    };
    return anomaliesWith({ call: readsOld, stalenessMs: [stalenessMs], isOnePartition: false });
  };
  expect(await anomaliesWithin(1_000_000)).toBe('');
  expect(await anomaliesWithin(20)).toMatch(/was returned before it started/);
});

it.each<[string, Fault, RegExp]>([
  [
    'a missing key',
    on('range', async (send) => ({ ...((await send()) as RangeResponse), kvs: [] })),
    /kvs\[0\] is nothing/,
  ],
  [
    'a stale read',
    on('range', async (send) => ({
      ...(await send()),
      header: { clusterId: 1n, memberId: 1n, raftTerm: 1, revision: 1 },
    })),
    /was returned before it started/,
  ],
  ['a write that is applied twice', on('put', (send) => send().then(send)), /no request explains revision/],
  ['an error without a reason', on('deleteRange', () => Promise.reject(errors.compacted())), /explains the error/],
  ['a lost lease', on('leaseRevoke', () => Promise.reject(errors.leaseNotFound())), /lease -?\d+ exists/],
  ['events out of order', { watch: (one) => ({ ...one, events: one.events.toReversed() }) }, /^watch .*events\[\d+\]/],
  ['a lost event', { watch: (one) => ({ ...one, events: one.events.slice(-1) }) }, /^watch .*events\[\d+\]/],
])('reports %s', async (_, fault, anomaly) => {
  expect(await anomaliesWith(fault)).toMatch(anomaly);
});

it.each([true, false])('checks the keys of a lease (one partition: %s)', async (isOnePartition) => {
  const anomaliesIf = (change: (keys: Uint8Array[]) => Uint8Array[]): Promise<string> =>
    anomaliesWith({
      isOnePartition,
      ...on('leaseTimeToLive', async (send) => {
        const response = (await send()) as LeaseTimeToLiveResponse;
        return response.keys.length === 0 ? response : { ...response, keys: change(response.keys) };
      }),
    });
  expect(await anomaliesIf((keys) => keys.toReversed())).toBe('');
  expect(await anomaliesIf((keys) => keys.slice(1))).toMatch(/wrong keys/);
  expect(await anomaliesIf((keys) => [...keys, ...keys])).toMatch(/wrong keys/);
  expect(await anomaliesIf((keys) => [...keys, Buffer.from('never written')])).toMatch(/wrong keys/);
});
