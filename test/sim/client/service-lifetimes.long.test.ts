// How long the calls, sends and cells of a service last, and what outlasts a deploy or a restore (docs/reference/services.md).

import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import { type Client, type ClientEnvironment, typed } from '../../../src/client/index.js';
import { NearCache } from '../../../src/client/watch/near-cache.js';
import { sleep as sleepIn } from '../../../src/runtime/sleep.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect, inScene } from './recipe-scene.js';

const QUIET = { onError: (): void => {} };
const MINUTE_MS = 60_000;

/** `during` runs in each run of `count`, and gets its time. */
const countersOf = (client: Client, during: (now: number) => void = () => {}) =>
  client.ownership.group('counters').service({
    state: { counts: typed<number>() },
    methods: {
      count({ counts, now }) {
        during(now);
        counts.put('all', (counts.get('all') ?? 0) + 1);
        return counts.get('all');
      },
      countIn({ timers }, ms: number) {
        timers.set('count', ms, this.count);
      },
      look: async ({ peek }, cell: string) => (await peek(cell)).counts.get('all'),
    },
    queries: { total: ({ counts }) => counts.get('all') ?? 0 },
  });

/** Like `inScene`, for a test that takes longer or restarts the member. */
async function inCluster(test: (cluster: SimCluster, sleep: (ms: number) => Promise<void>) => Promise<void>) {
  const cluster = new SimCluster(1, 1, { partitions: 1 });
  await cluster.startAll();
  try {
    await cluster.world.wait(
      test(cluster, (ms) => sleepIn(cluster.world, ms)),
      30 * MINUTE_MS,
    );
  } finally {
    cluster.closeClients();
  }
  expect(cluster.failures).toEqual([]);
}

/** Resolves to the name of a cell in a lane of the worker. */
async function cellOf(client: Client, worker: string): Promise<string> {
  for (let i = 0; ; i++)
    if ((await client.kv.getText(cellKeys('counters', `cell-${i}`).lane.owner)) === worker) return `cell-${i}`;
}

/** While `isPaused`, no timer fires and no stream delivers. Unlike with a frozen machine, the simulator leaves the connections open. */
function pausing(inner: ClientEnvironment, isPaused: () => boolean): ClientEnvironment {
  const channel: ClientEnvironment['channel'] = (...settings) => {
    const opened = inner.channel(...settings);
    const stream = opened.stream.bind(opened);
    opened.stream = (path, needsLeader, handlers, metadata) => {
      const onMessage = (message: Uint8Array): void => void (isPaused() || handlers.onMessage(message));
      return stream(path, needsLeader, { ...handlers, onMessage }, metadata);
    };
    return opened;
  };
  return { ...inner, channel, after: (delayMs, fn) => inner.after(delayMs, () => isPaused() || fn()) };
}

it.each([
  ['dies', 250, 500],
  ['is paused', 6_600, 10_500],
])('with the default session, the cell of a process that %s moves after %i to %i ms', (fate, minMs, maxMs) =>
  inScene(async ({ client, cluster, sleep }) => {
    let isPaused = false;
    const environment = pausing(cluster.connectionOptions('first').environment as ClientEnvironment, () => isPaused);
    await countersOf(cluster.client('first', { environment })).serve({ ...QUIET, name: 'first' });
    await using next = await countersOf(client).serve({ name: 'next' });
    await sleep(5_000);
    const cell = countersOf(client).at(await cellOf(client, 'first'));
    await cell.count();
    expect(next.owned).toEqual([]);
    const beganMs = cluster.world.nowMs;
    if (fate === 'dies') cluster.machine('first').crash(false);
    else isPaused = true;
    expect(await cell.count(undefined, { timeoutMs: MINUTE_MS })).toBe(2);
    expect(cluster.world.nowMs - beganMs).toBeGreaterThanOrEqual(minMs);
    expect(cluster.world.nowMs - beganMs).toBeLessThan(maxMs);
  }),
);

it.each([
  ['takes effect if it gets an owner before its deadline', 500, 1],
  ['is gone 30 seconds after its deadline', 31_000, 0],
])('the call of a dead process %s', (_, waitMs, total) =>
  inScene(async ({ client, cluster, sleep }) => {
    const cell = countersOf(cluster.client('caller')).at('a');
    cell.count(undefined, { timeoutMs: 1_000 }).catch(() => {});
    await sleep(100);
    cluster.machine('caller').crash(false);
    await sleep(waitMs);
    await using _worker = await countersOf(client).serve();
    await sleep(5_000);
    expect(await countersOf(client).at('a').total()).toBe(total);
  }),
);

it('an ID gets its result for five minutes, and then runs again', () =>
  inCluster(async (cluster, sleep) => {
    const counters = countersOf(cluster.client('app'));
    await using _ = await counters.serve();
    const count = () => counters.at('a').count(undefined, { id: 'x' });
    await count();
    await sleep(5 * MINUTE_MS - 100);
    expect(await count()).toBe(1);
    await sleep(MINUTE_MS);
    expect(await count()).toBe(2);
  }));

it('a failing send has 12 attempts in 8 to 17 minutes, and its ID then sends nothing', () =>
  inCluster(async (cluster, sleep) => {
    const times: number[] = [];
    const errors: unknown[] = [];
    const counters = countersOf(cluster.client('app'), (now) => {
      times.push(now);
      throw new Error('broken');
    });
    await using _ = await counters.serve({ onError: (error) => errors.push(error) });
    const send = () => counters.send('a').count(undefined, { id: 'x' });
    await send();
    await sleep(17 * MINUTE_MS + 5_000);
    await send();
    await sleep(5_000);
    expect([times.length, errors.length]).toEqual([12, 12]);
    for (const [i, atMs] of times.slice(1).entries()) {
      const longestMs = Math.min(1_000 * 2 ** i, 256_000);
      expect(atMs - (times[i] ?? 0)).toBeGreaterThanOrEqual(longestMs / 2);
      expect(atMs - (times[i] ?? 0)).toBeLessThan(longestMs + 100);
    }
    expect(await collect(counters.sends('a'))).toMatchObject([{ id: 'sends/count/x', state: 'failed', failures: 12 }]);
  }));

it('group.add and group.remove of a cell do not change when its timer runs', () =>
  inScene(async ({ client, sleep }) => {
    const [group, counters] = [client.ownership.group('counters'), countersOf(client)];
    await using _ = await counters.serve();
    await counters.at('a').countIn(5_000);
    await group.add(['a']);
    await sleep(1_000);
    await group.remove(['a']);
    await sleep(5_000);
    expect(await counters.at('a').total()).toBe(1);
  }));

it('a worker keeps the copy of a cell for two to four minutes after its last use', () =>
  inCluster(async (cluster, sleep) => {
    const open = vi.spyOn(NearCache, 'open');
    onTestFinished(() => open.mockRestore());
    const client = cluster.client('app');
    const counters = countersOf(client);
    await using _ = await counters.serve({ name: 'app' });
    await using _other = await countersOf(cluster.client('other')).serve({ name: 'other' });
    await sleep(5_000);
    const [own, copied] = [await cellOf(client, 'app'), await cellOf(client, 'other')];
    const loadsAfter = async (waitMs: number, count: number): Promise<number> => {
      await counters.collections(copied).counts.put('all', count);
      await sleep(waitMs);
      expect(await counters.at(own).look(copied)).toBe(count);
      return open.mock.calls.filter(([, , , prefix]) => prefix === cellKeys('counters', copied).state).length;
    };
    expect(await loadsAfter(0, 1)).toBe(1);
    for (const count of [2, 3, 4]) expect(await loadsAfter(2 * MINUTE_MS - 1_000, count)).toBe(1);
    expect(await loadsAfter(4 * MINUTE_MS + 1_000, 5)).toBe(2);
  }));

it('an old worker keeps the collections and the fields that it does not know', () =>
  inScene(async ({ client }) => {
    const group = client.ownership.group('cells');
    const old = group.service({
      state: { rides: z.object({ stops: z.number() }) },
      methods: { stop: ({ rides }, id: string) => rides.put(id, { stops: (rides.get(id)?.stops ?? 0) + 1 }) },
    });
    const state = { rides: z.object({ stops: z.number(), tip: z.number().optional() }), cars: typed<string>() };
    const { rides, cars } = group.service({ state, methods: {} }).collections('a');
    await Promise.all([rides.put('1', { stops: 1, tip: 5 }), cars.put('ada', 'free')]);
    await using _ = await old.serve();
    await old.at('a').stop('1');
    expect([await rides.get('1'), await cars.get('ada')]).toEqual([{ stops: 2, tip: 5 }, 'free']);
  }));

it('a restore undoes a call together with its result, and a waiting caller sends its call again', () =>
  inCluster(async (cluster, sleep) => {
    const client = cluster.client('app');
    const counters = countersOf(client);
    const count = (id: string) => counters.at('a').count(undefined, { id, timeoutMs: MINUTE_MS });
    const first = await counters.serve(QUIET);
    await count('kept');
    const pieces = await collect(client.maintenance.snapshot());
    expect(await count('undone')).toBe(2);
    await first.close();
    const waiting = count('waiting');
    await sleep(500);
    async function* file(): AsyncGenerator<Uint8Array> {
      yield* pieces;
    }
    await restoreInPlace(cluster, () => new SnapshotReader('file', file()));
    await sleep(5_000);
    await using _ = await counters.serve(QUIET);
    expect([await waiting, await count('kept'), await count('undone')]).toEqual([2, 1, 3]);
  }));
