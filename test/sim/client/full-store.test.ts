// What workers do at a full quota, beyond the random backlogs of backlogs.test.ts.

import { expect, it } from 'vitest';
import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, KVService, MaintenanceService, SpaceReserve } from '../../../proto/gen/rpc.js';
import { isUsingReserve } from '../../../src/client/connection/reserve-context.js';
import { type Client, op, type SagaStep, typed } from '../../../src/client/index.js';
import { errors, isQuotaFull } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';

const QUIET = { onError: (): void => {} };

const limitKeys = (client: Client, keys: number): Promise<unknown> =>
  client.call(LimitsService.set, { limit: { name: 'app', prefix: Buffer.from('app/'), keys } }, 'write');

/** A quota that stays full, whatever is deleted. */
async function fill(client: Client, sleep: (ms: number) => Promise<void>): Promise<void> {
  await client.kv.put('app/ballast', '');
  await limitKeys(client, 1);
  await sleep(1_500);
}

/** Also uses up the half of the reserve that handlers get. */
async function fillHandlersReserve(client: Client, sleep: (ms: number) => Promise<void>): Promise<void> {
  await Promise.all(idsOf(limits.quotaReserveKeysMin / 2).map((id) => client.kv.put(`app/ballast/${id}`, '')));
  await fill(client, sleep);
}

it('handlers that write without an acknowledgement drain their backlog, and producers stay refused', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open<string>('app/queue');
    const ids = idsOf(20);
    for (const id of ids) await queue.enqueue(id, { attemptsMax: 1 });
    await fill(client, sleep);
    let producing: Promise<unknown> | undefined;
    await using _worker = queue.worker(async ({ value }) => {
      const { revision } = await client.kv.put(`app/results/${value}`, 'first');
      await client.atomically((tx) => tx.put(`app/results/${value}`, String(revision > 0)));
      await sleep(50);
      // A task that outlasts its handler has no reserve.
      producing ??= sleep(75).then(() => queue.enqueue('late').catch((error: unknown) => error));
    });
    await sleep(200);
    await expect(queue.enqueue('more')).rejects.toSatisfy(isQuotaFull);
    await sleep(5_000);
    expect(await producing).toSatisfy(isQuotaFull);
    expect((await client.kv.prefix('app/results/')).kvs.map(({ value }) => `${value}`)).toEqual(ids.map(() => 'true'));
    expect(await queue.counts()).toMatchObject({ ready: 0, active: 0, dead: 0 });
  }));

it.each(['before', 'after'])('a handler can add a job, and a producer that calls just %s it cannot', (order) =>
  inScene(async ({ client, sleep }) => {
    const [queue, next] = [client.queue.open<string>('app/queue'), client.queue.open<string>('app/next')];
    for (const id of idsOf(3)) await queue.enqueue(id);
    await fill(client, sleep);
    const tick = sleep(1_000);
    const produce = (): Promise<unknown> => tick.then(() => next.enqueue('new')).catch((error: unknown) => error);
    const early = order === 'before' ? produce() : undefined;
    await using _worker = queue.worker(({ value }) => tick.then(() => next.enqueue(value)), QUIET);
    await sleep(500);
    expect(await (early ?? produce())).toSatisfy(isQuotaFull);
    await sleep(3_000);
    expect([await queue.counts(), await next.counts()]).toMatchObject([{ ready: 0, active: 0, dead: 0 }, { ready: 3 }]);
  }),
);

it('handlers get the reserve after a refusal, and lose it when the quota has space again', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open<string>('app/queue');
    const runs: string[] = [];
    const handler = async ({ value }: { readonly value: string }): Promise<void> => {
      runs.push(`${value} ${isUsingReserve()}`);
      await client.kv.put(`app/${value}`, '');
    };
    await using _worker = queue.worker(handler, { ...QUIET, retryDelayMs: 10 });
    await queue.enqueue('a', { delayMs: 3_000 });
    await fill(client, sleep);
    await sleep(3_000);
    await limitKeys(client, 100);
    await sleep(60_000);
    for (const value of ['b', 'c']) {
      await queue.enqueue(value);
      await sleep(1_000);
    }
    expect(runs).toEqual(['a false', 'a true', 'b true', 'c false']);
  }));

it('a job whose handler needs space waits for it, while the other jobs go on', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open<string>('app/queue');
    for (const value of ['writes', 'a', 'b', 'c']) await queue.enqueue(value, { attemptsMax: 2 });
    await fillHandlersReserve(client, sleep);
    const [runs, reported]: [string[], unknown[]] = [[], []];
    await using _worker = queue.worker(
      async ({ value }) => {
        runs.push(value);
        if (value !== 'writes') return;
        await client.kv.put('app/result', '').catch((cause) => Promise.reject(new Error('not stored', { cause })));
      },
      { concurrency: 2, retryDelayMs: 10, onError: (error) => reported.push(error) },
    );
    await sleep(30_000);
    expect(runs.toSorted()).toEqual(['a', 'b', 'c', 'writes']);
    expect(reported).toMatchObject([{ message: 'not stored' }]);
    await limitKeys(client, 1_000);
    await sleep(3_000);
    expect(await client.kv.getText('app/result')).toBe('');
    expect(Object.values(await queue.counts()).filter((count) => count > 0)).toEqual([]);
  }));

it('a message and a step that need space are not repeated until there is some', () =>
  inScene(async ({ client, sleep }) => {
    const runs: string[] = [];
    const write = (name: string) => async (): Promise<void> => {
      runs.push(name);
      await client.kv.put(`app/${name}`, '');
    };
    const outbox = client.outbox.open('app/outbox');
    const saga = client.saga.define('app/saga', [{ name: 'only', run: write('step') }], { retryDelayMs: 10 });
    await outbox.add(1);
    await saga.start('one', undefined);
    await fillHandlersReserve(client, sleep);
    await using _consumer = outbox.worker(write('message'), { ...QUIET, retryDelayMs: 10 });
    await using _runner = saga.worker(QUIET);
    await sleep(30_000);
    expect(runs.toSorted()).toEqual(['message', 'step']);
    await limitKeys(client, 1_000);
    expect(await saga.wait('one')).toMatchObject({ state: 'completed' });
    await sleep(3_000);
    expect(await outbox.count()).toBe(0);
  }));

it('a handler that another prefix refuses uses up its attempts', () =>
  inScene(async ({ client, sleep }) => {
    await fillHandlersReserve(client, sleep);
    const queue = client.queue.open('elsewhere');
    await queue.enqueue(1, { attemptsMax: 2 });
    await using _worker = queue.worker(() => client.kv.put('app/result', ''), { ...QUIET, retryDelayMs: 10 });
    await sleep(3_000);
    expect(await queue.counts()).toMatchObject({ dead: 1 });
  }));

it('a worker with more handlers than the reserve has keys lets them finish, and runs each job once', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open<number>('app/queue');
    const values = Array.from({ length: 600 }, (_, i) => i);
    await Promise.all(values.map((value) => queue.enqueue(value)));
    await fill(client, sleep);
    // The backlog is exactly as large as the quota.
    await limitKeys(client, 2 * values.length + 1);
    const runs: number[] = [];
    const handler = ({ value }: { readonly value: number }): Promise<void> => {
      runs.push(value);
      return sleep(15_000);
    };
    await using _worker = queue.worker(handler, { ...QUIET, concurrency: values.length });
    await sleep(40_000);
    expect(runs.toSorted((a, b) => a - b)).toEqual(values);
    expect(await queue.counts()).toMatchObject({ ready: 0, active: 0, dead: 0 });
  }));

/** A quota of bytes also refuses a write that adds no key. */
async function fillBytes(client: Client, sleep: (ms: number) => Promise<void>): Promise<void> {
  await client.kv.put('app/ballast', '');
  await client.call(LimitsService.set, { limit: { name: 'app', prefix: Buffer.from('app/'), bytes: 1 } }, 'write');
  await sleep(1_500);
}

it('the workers of a group join, report loads and hand over at a full quota', () =>
  inScene(async ({ client, sleep }) => {
    const group = client.ownership.group('app/group');
    await group.add(['one']);
    await fillBytes(client, sleep);
    const [owners, reported]: [string[], unknown[]] = [[], []];
    const [session, onError] = [() => client.lease.session(5), (error: unknown) => reported.push(error)];
    const join = (name: string) =>
      group.join({ name, session, joinDelayMs: 1_000, onError }, async (resource) => {
        owners.push(name);
        while (!resource.signal.aborted) await sleep(100).then(() => resource.countLoad(1));
      });
    const first = await join('first');
    await sleep(15_000);
    expect(owners).toEqual(['first']);
    const second = await join('second');
    await sleep(3_000);
    await first.leave();
    await sleep(1_000);
    expect(owners).toEqual(['first', 'second']);
    expect(reported).toEqual([]);
    await second.leave();
  }));

const shelfOf = (client: Client) =>
  client.ownership.group('app/cells').service({
    state: { items: typed<string>() },
    methods: {
      add: ({ items }, id: string) => items.put(id, id),
      remove: ({ items }, id: string) => items.delete(id),
      replace: ({ items }, id: string) => {
        items.delete(id);
        for (const part of 'abcde') items.put(id + part, id);
      },
      fail: () => Promise.reject(new Error('failed')),
      report: () => 'x'.repeat(50_000),
    },
  });

const idsOf = (length: number): string[] => Array.from({ length }, (_, i) => String(i));

/** Rejects unless a worker could still write its own keys. */
const expectSpaceForWorkers = (client: Client): Promise<unknown> => {
  const success = idsOf(100).map((id) => op.put(`app/claims/${id}`, Buffer.alloc(2_000)));
  return client.call(KVService.txn, { success, reserve: SpaceReserve.FULL_RESERVE }, 'write');
};

it('a cell deletes values although more calls wait than the reserve holds', () =>
  inScene(async ({ client, sleep }) => {
    const shelf = shelfOf(client);
    await using _worker = await shelf.serve(QUIET);
    const ids = idsOf(300);
    await Promise.all(ids.map((id) => shelf.at('one').add(id)));
    await fill(client, sleep);
    await limitKeys(client, (await client.kv.prefix('app/')).kvs.length);
    await sleep(1_500);
    const settled = await Promise.allSettled(ids.map((id) => shelf.at('one').remove(id)));
    expect(settled.filter(({ status }) => status === 'fulfilled').length).toBeGreaterThan(200);
  }));

it('calls that delete one value and add several leave the workers their half of the reserve', () =>
  inScene(async ({ client, sleep }) => {
    const shelf = shelfOf(client);
    await using _worker = await shelf.serve(QUIET);
    const ids = idsOf(120);
    await Promise.all(ids.map((id) => shelf.at('one').add(id)));
    await limitKeys(client, (await client.kv.prefix('app/')).kvs.length);
    await sleep(1_500);
    await Promise.allSettled(ids.map((id) => shelf.at('one').replace(id)));
    await expectSpaceForWorkers(client);
  }));

it('the large results of calls that only read leave the workers their half of the reserve', () =>
  inScene(async ({ client, sleep }) => {
    const shelf = shelfOf(client);
    await using _worker = await shelf.serve(QUIET);
    await shelf.at('one').add('kept');
    await fillBytes(client, sleep);
    await Promise.allSettled(idsOf(25).map(() => shelf.at('one').report()));
    await expectSpaceForWorkers(client);
  }));

it.each(['add', 'fail'] as const)('direct calls of %s leave the workers their half of the reserve', (method) =>
  inScene(async ({ client, sleep }) => {
    const shelf = shelfOf(client);
    await using worker = await shelf.serve(QUIET);
    await shelf.at('one').add('kept');
    await limitKeys(client, (await client.kv.prefix('app/')).kvs.length);
    await sleep(1_500);
    for (const id of idsOf(450)) {
      const error = await worker.handle('one', method, id, { id }).catch((thrown: unknown) => thrown);
      expect(String(error)).toMatch(/failed|raise the limit/);
    }
    await expectSpaceForWorkers(client);
    // A refused call leaves no result, so it does not hold up those that free space.
    if (method === 'add') expect(await shelf.at('one').remove('kept')).toBe(true);
  }),
);

it('a direct call that is repeated at a full quota gets the result of its success', () =>
  inScene(async ({ client, sleep }) => {
    const shelf = shelfOf(client);
    await using worker = await shelf.serve(QUIET);
    await shelf.at('one').add('first');
    await worker.handle('one', 'add', 'second', { id: 'repeated' });
    await fillBytes(client, sleep);
    await expect(worker.handle('one', 'add', 'second', { id: 'repeated' })).resolves.toBeUndefined();
    await expect(worker.handle('one', 'add', 'third', { id: 'new' })).rejects.toSatisfy(isQuotaFull);
  }));

it('a direct call is refused at once at a full quota, also after the response to a commit was lost', () =>
  inScene(async ({ client, cluster, sleep }) => {
    const shelf = shelfOf(cluster.client('worker'));
    await using worker = await shelf.serve({ ...QUIET, session: () => client.lease.session(60) });
    await shelf.at('one').add('first');
    await fillHandlersReserve(client, sleep);
    await sleep(3_000);
    const add = (id: string): Promise<unknown> => worker.handle('one', 'add', id, { id, timeoutMs: 3_000 });
    cluster.network.cutOneWay('n1', 'worker');
    const doubtful = expect(add('doubtful')).rejects.toSatisfy(isQuotaFull);
    await sleep(50);
    cluster.network.reset('worker', 'n1');
    cluster.network.healAll();
    await doubtful;
    await expect(add('other')).rejects.toSatisfy(isQuotaFull);
    // Only a stored error stops a commit that is still on its way.
    const stored = await client.kv.prefix(cellKeys('app/cells', 'one').results);
    expect(stored.kvs.map(({ value }) => String(value).includes('raise the limit')).filter(Boolean)).toHaveLength(1);
  }));

it('calls that a full store refuses get that reason, and store no error', () =>
  inScene(async ({ client }) => {
    const shelf = shelfOf(client);
    await using worker = await shelf.serve(QUIET);
    await shelf.at('one').add('first', { id: 'first' });
    const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: 1n };
    await client.call(MaintenanceService.alarm, alarm, 'write');
    await expect(shelf.at('one').add('stored')).rejects.toSatisfy(errors.noSpace.is);
    await expect(worker.handle('one', 'add', 'direct', { id: 'direct' })).rejects.toSatisfy(errors.noSpace.is);
    await expect(shelf.at('one').add('first', { id: 'first' })).resolves.toBeUndefined();
    await client.call(MaintenanceService.alarm, { ...alarm, action: AlarmAction.DEACTIVATE }, 'write');
  }));

it("an operator's NOSPACE alarm has no reserve", () =>
  inScene(async ({ client }) => {
    const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: 1n };
    await client.call(MaintenanceService.alarm, alarm, 'write');
    await expect(expectSpaceForWorkers(client)).rejects.toSatisfy(errors.noSpace.is);
    await expect(client.lease.session(5)).rejects.toSatisfy(errors.noSpace.is);
  }));

const rethrow = (error: unknown): never => {
  throw error;
};

it('a job that is refused for space returns to the queue although onError throws', () =>
  inScene(async ({ client, session, sleep }) => {
    const queue = client.queue.open('app/queue');
    await queue.enqueue(1);
    await fillHandlersReserve(client, sleep);
    const working = queue.work(session, () => client.kv.put('app/result', ''), { onError: rethrow });
    await expect(working).rejects.toThrow('allows 1 keys');
    expect(await queue.counts()).toMatchObject({ active: 0, delayed: 1 });
  }));

it('a step that is refused for space stays in doubt although onError throws', () =>
  inScene(async ({ client, session, sleep }) => {
    const run: SagaStep['run'] = async ({ attempt, abort }) => {
      if (attempt === 1) throw new Error('timed out');
      return attempt === 2 ? client.kv.put('app/result', '') : abort('declined');
    };
    const saga = client.saga.define('app/saga', [{ name: 'charge', run }], { retryDelayMs: 10 });
    await saga.start('one', undefined);
    await fillHandlersReserve(client, sleep);
    const onError = (error: unknown): void => {
      if (!String(error).includes('timed out')) throw new Error('the program stops');
    };
    await expect(saga.work(session, { onError })).rejects.toThrow('the program stops');
    await limitKeys(client, 1_000);
    await using _worker = saga.worker(QUIET);
    expect(await saga.wait('one')).toMatchObject({ state: 'stuck' });
  }));

it('deploys use up no attempt of a job or a step that waits for space', () =>
  inScene(async ({ client, sleep }) => {
    const write = (): Promise<unknown> => client.kv.put('app/result', '');
    const queue = client.queue.open('app/queue');
    const saga = client.saga.define('app/saga', [{ name: 'only', run: async () => void (await write()) }], {
      attemptsMax: 2,
      retryDelayMs: 10,
    });
    await queue.enqueue(1, { attemptsMax: 2 });
    await saga.start('one', undefined);
    await fillHandlersReserve(client, sleep);
    for (let i = 0; i < 4; i++) {
      const workers = [queue.worker(write, { ...QUIET, retryDelayMs: 10 }), saga.worker(QUIET)];
      await sleep(1_000);
      await Promise.all(workers.map((worker) => worker.close()));
    }
    expect(await queue.counts()).toMatchObject({ ready: 1, dead: 0 });
    await limitKeys(client, 1_000);
    await sleep(1_500);
    await using _worker = saga.worker(QUIET);
    expect(await saga.wait('one')).toMatchObject({ state: 'completed' });
  }));

it('a step keeps a new doubt although its worker closes while it waits for space', () =>
  inScene(async ({ client, sleep }) => {
    const run = () => client.kv.put('app/log', '').catch((cause) => Promise.reject(new Error('timed out', { cause })));
    await client.saga.define('app/saga', [{ name: 'charge', run }]).start('one', undefined);
    await fillHandlersReserve(client, sleep);
    const first = client.saga.define('app/saga', [{ name: 'charge', run }]).worker(QUIET);
    await sleep(1_000);
    await first.close();
    await limitKeys(client, 1_000);
    const saga = client.saga.define('app/saga', [{ name: 'charge', run: ({ abort }) => abort('declined') }]);
    await using _second = saga.worker(QUIET);
    expect(await saga.wait('one')).toMatchObject({ state: 'stuck' });
  }));
