// A worker loads cells when it needs them and unloads them again, and follows their keys with one watch for each lane.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { TxnRequestInit } from '../../../proto/gen/rpc.js';
import { type Client, type ClientEnvironment, textOf, typed } from '../../../src/client/index.js';
import { Call } from '../../../src/client/recipes/service/cell/call.js';
import { InvariantViolation } from '../../../src/errors.js';
import { intercept, otherTask } from '../../support/client-spies.js';
import { cellKeys, cellOutsideLanesOf, cellsInLaneOf } from '../../support/service-keys.js';
import { inScene, type Scene } from './recipe-scene.js';

const A = cellKeys('cells', 'a');
const FAR = cellOutsideLanesOf('a');
const TINY = { memoryBytes: 1 };
const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i + 1);

const serviceOf = (client: Client) =>
  client.ownership.group('cells').service({
    state: { counts: typed<number>() },
    methods: {
      count({ counts }) {
        counts.put('all', (counts.get('all') ?? 0) + 1);
        return counts.get('all') ?? 0;
      },
      countIn({ timers }, ms: number) {
        timers.set('count', ms, this.count);
      },
      add: ({ counts }, id: string) => counts.put(id, 0),
      list: ({ counts }) => Object.fromEntries(counts.entries()),
      look: async ({ peek }, cell: string) => Object.fromEntries((await peek(cell)).counts.entries()),
      token: ({ token }) => token,
      fail(): void {
        throw new Error('failed');
      },
    },
    queries: { total: ({ counts }) => counts.get('all') ?? 0 },
  });

/** A client whose watches deliver nothing between `hold` and `release`. */
function withSlowWatches({ cluster }: Scene): { client: Client; hold(): void; release(): void } {
  const inner = cluster.connectionOptions('worker').environment as ClientEnvironment;
  let held: (() => void)[] | undefined;
  const channel: ClientEnvironment['channel'] = (...settings) => {
    const opened = inner.channel(...settings);
    const stream = opened.stream.bind(opened);
    opened.stream = (path, needsLeader, handlers, metadata) => {
      const onMessage = (message: Uint8Array): void => {
        if (held === undefined || !path.endsWith('/Watch')) handlers.onMessage(message);
        else held.push(() => handlers.onMessage(message));
      };
      return stream(path, needsLeader, { ...handlers, onMessage }, metadata);
    };
    return opened;
  };
  return {
    client: cluster.client('worker', { environment: { ...inner, channel } }),
    hold: () => {
      held = [];
    },
    release: () => {
      const deliveries = held ?? [];
      held = undefined;
      for (const deliver of deliveries) deliver();
    },
  };
}

/** Passes the first request that loads the cell `a` through `around`. */
function aroundLoad(around: (send: () => Promise<unknown>) => Promise<unknown>): { hasLoaded: boolean } {
  const seen = { hasLoaded: false };
  intercept((request, send) => {
    const isLoad = request.success?.some(({ requestRange }) => textOf(requestRange?.key ?? Buffer.of()) === A.loaded);
    if (seen.hasLoaded || isLoad !== true) return send();
    seen.hasLoaded = true;
    return otherTask(() => around(send));
  });
  return seen;
}

describe('a worker with a tiny budget', () => {
  it('unloads each cell after its use, and loses no call, send or timer', () =>
    inScene(async ({ client, sleep }) => {
      const service = serviceOf(client);
      const errors: unknown[] = [];
      await using worker = await service.serve({ ...TINY, onError: (error) => errors.push(error) });
      const cells = [...cellsInLaneOf('a', 12), FAR];
      const use = async (cell: string): Promise<void> => {
        await service.at(cell).countIn(2_000);
        await Promise.all(upTo(3).map(() => service.at(cell).count()));
        await Promise.all(upTo(3).map(() => service.send(cell).count()));
        await Promise.all(upTo(3).map((id) => worker.handle(cell, 'count', undefined, { id: String(id) })));
      };
      await Promise.all(cells.map(use));
      await sleep(500);
      const totals = () => Promise.all(cells.map((cell) => service.at(cell).total()));
      expect([await totals(), worker.owned]).toEqual([cells.map(() => 9), []]);
      await sleep(2_000);
      expect([await totals(), worker.owned, errors]).toEqual([cells.map(() => 10), [], []]);
    }));

  it('sees what others have written while a cell was unloaded, in the order of its age', () =>
    inScene(async ({ client }) => {
      const service = serviceOf(client);
      await using _ = await service.serve(TINY);
      const { counts } = service.collections('a');
      for (const id of ['z', 'gone', 'b']) await service.at('a').add(id);
      await Promise.all([counts.delete('gone'), counts.put('z', 7), counts.put('m', 1)]);
      const expected = [
        ['z', 7],
        ['b', 0],
        ['m', 1],
      ];
      expect(Object.entries(await service.at('a').list())).toEqual(expected);
      expect(Object.entries(await service.at(FAR).look('a'))).toEqual(expected);
    }));

  it("lets cells peek at each other while each one's place is taken", () =>
    inScene(async ({ client, sleep }) => {
      const service = serviceOf(client);
      await using worker = await service.serve(TINY);
      const cells = cellsInLaneOf('a', 12);
      await Promise.all(cells.map((cell) => service.at(cell).count()));
      const seen = await Promise.all(cells.flatMap((cell) => cells.map((other) => service.at(cell).look(other))));
      await sleep(100);
      expect([seen, worker.owned]).toEqual([seen.map(() => ({ all: 1 })), []]);
    }));
});

it('a worker unloads the least recently used cells first', () =>
  inScene(async ({ client, sleep }) => {
    const service = serviceOf(client);
    await using worker = await service.serve({ memoryBytes: 250_000 });
    for (const cell of ['a', 'b', 'c']) await service.collections(cell).counts.put('x'.repeat(100_000), 0);
    for (const cell of ['a', 'b', 'a', 'c']) await service.at(cell).count();
    await sleep(100);
    expect(worker.owned.sort()).toEqual(['a', 'c']);
  }));

describe.each([3, 300])('a load of %i values', (size) => {
  const initial = Object.fromEntries(upTo(size).map((id) => [`n${id}`, 0]));
  const { n1: _deleted, ...kept } = initial;
  const changed = { ...kept, n2: 2, added: 1 };
  const fill = (client: Client): Promise<unknown> =>
    Promise.all(Object.keys(initial).map((id) => serviceOf(client).collections('a').counts.put(id, 0)));

  async function change(client: Client): Promise<void> {
    const { counts } = serviceOf(client).collections('a');
    for (const id of ['n1', 'n2', 'added', 'brief']) await counts.put(id, 1);
    await counts.put('n2', 2);
    for (const id of ['brief', 'n1']) await counts.delete(id);
  }

  // A peek compares nothing, so it shows what memory has.
  it('that is behind the watch gets the changes that have arrived meanwhile', () =>
    inScene(async ({ client, sleep }) => {
      const service = serviceOf(client);
      await fill(client);
      await using _ = await service.serve();
      await sleep(1_000);
      const load = aroundLoad((send) => send().finally(() => change(client).then(() => sleep(100))));
      expect([await service.at(FAR).look('a'), load.hasLoaded]).toEqual([changed, true]);
      expect(await service.at('a').list()).toEqual(changed);
    }));

  it('that is ahead of the watch is not undone by the older changes', () =>
    inScene(async (scene) => {
      const { client, hold, release } = withSlowWatches(scene);
      const service = serviceOf(client);
      await fill(client);
      await using worker = await service.serve();
      await scene.sleep(5_000);
      hold();
      await change(scene.client);
      const looking = worker.handle(FAR, 'look', 'a', { id: '1' });
      await scene.sleep(500);
      release();
      expect([await looking, await service.at(FAR).look('a')]).toEqual([changed, changed]);
      expect(await service.at('a').list()).toEqual(changed);
    }));

  it('that a compaction interrupts begins again', () =>
    inScene(async ({ client, sleep }) => {
      const service = serviceOf(client);
      await fill(client);
      await using _ = await service.serve({ onError: () => {} });
      await sleep(1_000);
      const compact = async (): Promise<void> => {
        await change(client);
        await sleep(100);
        await client.kv.compact((await client.kv.put('other', '')).revision);
      };
      aroundLoad((send) => send().finally(compact));
      expect(await service.at(FAR).look('a')).toEqual(changed);
    }));
});

it("a compaction under a lane's watch keeps the ownership, and loses no call, send, timer or write", () =>
  inScene(async ({ client, cluster, sleep }) => {
    const workerClient = cluster.client('worker');
    const session = () => workerClient.lease.session(120);
    await using _ = await serviceOf(workerClient).serve({ session, onError: () => {} });
    const service = serviceOf(client);
    const [a, token] = [service.at('a'), await service.at('a').token()];
    await Promise.all([a.add('gone'), a.countIn(10_000)]);
    for (const name of cluster.names) cluster.network.cut('worker', name);
    await sleep(30_000);
    const waiting = a.count(undefined, { timeoutMs: 60_000 });
    await service.send('a').count();
    await service.collections('a').counts.delete('gone');
    await sleep(100);
    await client.kv.compact((await client.kv.put('other', '')).revision);
    cluster.network.healAll();
    await waiting;
    await sleep(1_000);
    expect([await service.at(FAR).look('a'), await a.token()]).toEqual([{ all: 3 }, token]);
  }));

it("a failed assertion ends only the ownership of its cell's lane", () =>
  inScene(async ({ client }) => {
    const service = serviceOf(client);
    const errors: unknown[] = [];
    await using _ = await service.serve({ onError: (error) => errors.push(error) });
    const tokens = () => Promise.all([service.at('a').token(), service.at(FAR).token()]);
    const [own, other] = await tokens();
    const violation = new InvariantViolation('planted');
    const enterCommit = vi.spyOn(Call.prototype, 'enterCommit').mockImplementationOnce(() => {
      throw violation;
    });
    onTestFinished(() => enterCommit.mockRestore());
    expect([await service.at('a').count(), await service.at('a').total()]).toEqual([1, 1]);
    const [ownAfter, otherAfter] = await tokens();
    expect([ownAfter > own, otherAfter, errors]).toEqual([true, other, [violation]]);
  }));

it('a peek succeeds although its worker loses the lane of the other cell during the load', () =>
  inScene(async ({ client, sleep }) => {
    const service = serviceOf(client);
    await service.collections('a').counts.put('all', 7);
    await using _ = await service.serve({ onError: () => {} });
    await sleep(1_000);
    const load = aroundLoad(async (send) => {
      await client.ownership.group('cells').remove([A.lane.lane]);
      await sleep(500);
      return await send();
    });
    expect([await service.at(FAR).look('a'), load.hasLoaded]).toEqual([{ all: 7 }, true]);
  }));

it("a stored call runs if it repeats the ID of a direct call that has failed, and arrives before that commit's response", () =>
  inScene(async ({ client, cluster, sleep }) => {
    await using worker = await serviceOf(client).serve();
    await sleep(5_000);
    const result = A.result('fail', 'x');
    const storesResult = ({ success = [] }: TxnRequestInit): boolean =>
      success.some(({ requestPut }) => textOf(requestPut?.key ?? Buffer.of()) === result);
    let isFirst = true;
    intercept((request, send) => {
      if (!isFirst || !storesResult(request)) return send();
      isFirst = false;
      return send().finally(() => sleep(1_000));
    });
    const direct = expect(worker.handle('a', 'fail', undefined, { id: 'x' })).rejects.toThrow('failed');
    await sleep(200);
    await expect(serviceOf(cluster.client('caller')).at('a').fail(undefined, { id: 'x' })).rejects.toThrow('failed');
    await direct;
    expect(isFirst).toBe(false);
  }));
