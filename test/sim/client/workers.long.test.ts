// The workers of queues, outboxes and sagas on a simulated cluster, and the batches of an outbox.

import { describe, expect, it } from 'vitest';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import {
  type Client,
  Code,
  type Keys,
  type OutboxMessage,
  type RecipeWorker,
  type WorkerOptions,
} from '../../../src/client/index.js';
import { collect, inScene } from './recipe-scene.js';

type Handler = (value: unknown, signal: AbortSignal) => unknown;

interface Recipe {
  add(keys: Keys, value: string): Promise<unknown>;
  start(keys: Keys, handler: Handler, options?: WorkerOptions & { onError?(error: unknown): void }): RecipeWorker;
}

const sagaOf = (keys: Keys, handler: Handler) =>
  keys.saga.define('w', [{ name: 'only', run: ({ id, signal }) => handler(id, signal) }]);

const RECIPES: Record<string, Recipe> = {
  queue: {
    add: (keys, value) => keys.queue.open('w').enqueue(value),
    start: (keys, handler, options) =>
      keys.queue.open('w').worker(({ value, signal }) => handler(value, signal), options),
  },
  outbox: {
    add: (keys, value) => keys.outbox.open('w').add(value),
    start: (keys, handler, options) =>
      keys.outbox.open('w').worker(({ value, signal }) => handler(value, signal), options),
  },
  saga: {
    add: (keys, value) => sagaOf(keys, () => {}).start(value, null),
    start: (keys, handler, options) => sagaOf(keys, handler).worker(options),
  },
};

const hang = (): Promise<never> => new Promise(() => {});
const quiet = { onError: () => {} };
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

describe.each(Object.entries(RECIPES))('the worker of the %s', (_, { add, start }) => {
  it('starts during an outage, and continues after a restore', () =>
    inScene(async ({ cluster, client, sleep }) => {
      await add(client, 'a');
      const pieces = await collect(client.maintenance.snapshot());
      const seen: unknown[] = [];
      for (const name of cluster.names) cluster.network.cut('w', name);
      await using worker = start(cluster.client('w'), (value) => seen.push(value), quiet);
      expect(worker.sync.state).toBe('starting');
      await sleep(20_000);
      expect(worker.sync.state).toBe('stale');
      cluster.network.healAll();
      await sleep(10_000);
      expect([seen, worker.sync.state]).toEqual([['a'], 'current']);
      async function* file(): AsyncGenerator<Uint8Array> {
        yield* pieces;
      }
      await restoreInPlace(cluster, () => new SnapshotReader('file', file()));
      for (const name of cluster.names) await cluster.start(name);
      await sleep(10_000);
      expect([seen, worker.sync.state]).toEqual([['a', 'a'], 'current']);
    }));

  it('repeats nothing after an outage of the cluster that is longer than its TTL', () =>
    inScene(async ({ cluster, client, sleep }) => {
      const seen: unknown[] = [];
      await using worker = start(client, (value) => seen.push(value) && sleep(2_000), quiet);
      await add(client, 'a');
      await sleep(500);
      for (const name of cluster.names) cluster.crash(name, false);
      await sleep(30_000);
      expect(worker.sync.state).toBe('stale');
      for (const name of cluster.names) await cluster.start(name);
      await add(client, 'b');
      await sleep(15_000);
      expect(seen).toEqual(['a', 'b']);
    }));

  it('keeps its session and resumes at once if a handler fails during an outage', () =>
    inScene(async ({ cluster, client, sleep }) => {
      const [signals, errors]: [AbortSignal[], unknown[]] = [[], []];
      const failure = new Error('refused');
      const failOnce: Handler = (_, signal) =>
        signals.push(signal) === 1 && sleep(1_500).then(() => Promise.reject(failure));
      await using _worker = start(client, failOnce, { onError: (error) => errors.push(error) });
      await add(client, 'a');
      await sleep(500);
      for (const name of cluster.names) cluster.crash(name, false);
      await sleep(40_000);
      for (const name of cluster.names) await cluster.start(name);
      await sleep(5_000);
      expect([signals.length, errors]).toEqual([2, [failure]]);
    }));

  it('is current only while it may read and write its keys', () =>
    inScene(async ({ cluster, client, sleep }) => {
      await client.roles.add('anna');
      for (const name of ['root', 'anna']) {
        await client.users.add(name, 'pw');
        await client.users.grantRole(name, name);
      }
      await client.users.enable();
      const as = (username: string) => cluster.client(username, { credentials: { username, password: 'pw' } });
      const [root, states]: [Client, string[]] = [as('root'), []];
      await using worker = start(as('anna').namespace('app/'), () => {}, quiet);
      worker.sync.onChange(({ state }) => state === states.at(-1) || states.push(state));
      for (const permission of ['read', 'write', 'readwrite', 'read'] as const) {
        await sleep(2_000);
        await root.roles.grant('anna', permission, { prefix: 'app/w/' });
      }
      await add(root.namespace('app/'), 'a');
      await sleep(5_000);
      expect([states, worker.sync.error?.code]).toEqual([['stale', 'current', 'stale'], Code.permissionDenied]);
      expect(await root.kv.get('app/w/')).toBeUndefined();
    }));

  it('is stale while the store is full, and starts when it has space again', () =>
    inScene(async ({ client, sleep }) => {
      await add(client, 'a');
      const alarm = { alarm: AlarmType.NOSPACE, memberID: 1n };
      await client.call(MaintenanceService.alarm, { ...alarm, action: AlarmAction.ACTIVATE }, 'write');
      const [seen, states]: [unknown[], Set<string>] = [[], new Set()];
      await using worker = start(client, (value) => seen.push(value), quiet);
      worker.sync.onChange(({ state }) => states.add(state));
      await sleep(3_000);
      expect([seen, [...states], worker.sync.error?.code]).toEqual([[], ['stale'], Code.resourceExhausted]);
      await client.maintenance.disarm(alarm);
      await sleep(3_000);
      expect([seen, worker.sync.state]).toEqual([['a'], 'current']);
    }));

  it('takes over from a dead process long before its TTL', () =>
    inScene(async ({ cluster, client, sleep }) => {
      await add(client, 'a');
      start(cluster.client('w'), hang, quiet);
      await sleep(500);
      const seen: unknown[] = [];
      await using _worker = start(client, (value) => seen.push(value));
      await sleep(500);
      expect(seen).toEqual([]);
      cluster.machine('w').crash(false);
      await sleep(3_000);
      expect(seen).toEqual(['a']);
    }));

  it('opens a new session although a handler of the lost one hangs', () =>
    inScene(async ({ client, sleep }) => {
      const signals: AbortSignal[] = [];
      await using _worker = start(client, (_, signal) => signals.push(signal) === 1 && hang(), quiet);
      await add(client, 'a');
      await sleep(500);
      for (const lease of await client.lease.list()) await client.lease.revoke(lease);
      await sleep(16_000);
      expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
    }));

  it('aborts, reports and retries a handler that times out', () =>
    inScene(async ({ client, sleep }) => {
      const [signals, errors]: [AbortSignal[], string[]] = [[], []];
      const options = { timeoutMs: 300, onError: (error: unknown) => errors.push(String(error)) };
      await using _worker = start(client, (_, signal) => signals.push(signal) === 1 && hang(), options);
      await add(client, 'a');
      await sleep(3_000);
      expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
      expect(errors).toEqual([expect.stringContaining('the handler timed out after 300 ms')]);
    }));

  it('finishes its work when it closes, takes no more, and leaves no lease', () =>
    inScene(async ({ client, session, sleep }) => {
      const seen: unknown[] = [];
      for (const value of ['a', 'b']) await add(client, value);
      for (const expected of [['a'], ['a', 'b']]) {
        const worker = start(client, (value) => sleep(1_000).then(() => seen.push(value)));
        await sleep(500);
        await worker.close();
        expect([seen, await client.lease.list()]).toEqual([expected, [session.lease]]);
      }
    }));

  it('closes by its deadline with a hanging handler during an outage', () =>
    inScene(async ({ cluster, client, sleep }) => {
      const signals: AbortSignal[] = [];
      const worker = start(client, (_, signal) => signals.push(signal) && hang());
      await add(client, 'a');
      await sleep(500);
      for (const name of cluster.names) cluster.network.cut('main', name);
      const beganMs = cluster.world.nowMs;
      await worker.close({ timeoutMs: 3_000 });
      expect(cluster.world.nowMs - beganMs).toBeLessThan(3_050);
      expect([signals[0]?.aborted, worker.sync.state]).toEqual([true, 'closed']);
    }));

  it('ends with its signal or its namespace', () =>
    inScene(async ({ client, sleep }) => {
      const [keys, stop] = [client.namespace('app/'), new AbortController()];
      const workers = [
        start(keys, hang),
        ...[stop.signal, AbortSignal.abort()].map((signal) => start(client, hang, { signal })),
      ];
      await sleep(500);
      expect(workers.map(({ sync }) => sync.state)).toEqual(['current', 'current', 'closed']);
      keys.close();
      stop.abort();
      await sleep(500);
      expect(workers.map(({ sync }) => sync.state)).toEqual(['closed', 'closed', 'closed']);
      expect(() => start(keys, hang)).toThrow('closed');
    }));
});

it.each(['queue', 'outbox', 'saga'])(
  'the worker of the %s forgets the listeners of a handler that has returned',
  (kind) =>
    inScene(async ({ client, sleep }) => {
      const { add, start } = RECIPES[kind] as Recipe;
      const aborted: unknown[] = [];
      const worker = start(client, (value, signal) => {
        signal.addEventListener('abort', () => aborted.push(value));
        return value === 'b' && hang();
      });
      for (const value of ['a', 'b']) await add(client, value);
      await sleep(500);
      await worker.close({ timeoutMs: 500 });
      expect(aborted).toEqual(['b']);
    }),
);

it('a saga worker runs sagas concurrently, and a step that keeps timing out is in doubt', () =>
  inScene(async ({ client, sleep }) => {
    let runs = 0;
    const saga = client.saga.define('s', [{ name: 'only', run: () => ++runs && hang() }], { attemptsMax: 1 });
    for (const id of 'abc') await saga.start(id, null);
    await using _worker = saga.worker({ ...quiet, concurrency: 2, timeoutMs: 1_000 });
    await sleep(500);
    expect([runs, (await saga.wait('a')).state]).toEqual([2, 'stuck']);
  }));

describe('an outbox', () => {
  async function filled(keys: Keys, count: number) {
    const outbox = keys.outbox.open<number>('o');
    await keys.atomically((tx) => {
      for (const i of upTo(count)) outbox.addIn(tx, i);
    });
    return outbox;
  }

  it('acknowledges waiting messages with a few writes', () =>
    inScene(async ({ client, sleep }) => {
      const outbox = await filled(client, 127);
      const { revision } = await client.kv.put('mark', '');
      const seen: number[] = [];
      await using _worker = outbox.worker(({ value }) => seen.push(value));
      await sleep(1_000);
      expect([seen, await outbox.count()]).toEqual([upTo(127), 0]);
      expect((await client.kv.put('mark', '')).revision - revision).toBeLessThan(12);
    }));

  it('commits a full batch together with a write for each message', () =>
    inScene(async ({ client, sleep }) => {
      const sizes: number[] = [];
      await using _worker = (await filled(client, 127)).batchWorker((batch) =>
        client.atomically((tx) => {
          sizes.push(batch.messages.length);
          for (const { id } of batch.messages) tx.put(`got/${id}`, '');
          batch.ackIn(tx);
        }),
      );
      await sleep(1_000);
      expect([sizes, (await client.kv.prefix('got/')).count]).toEqual([[1, 2, 4, 8, 16, 32, 64], 127]);
    }));

  it('reads few large messages at a time', () =>
    inScene(async ({ client, sleep }) => {
      const outbox = client.outbox.open('o');
      for (const _ of upTo(6)) await outbox.add('x'.repeat(400_000));
      const sizes: number[] = [];
      await using _worker = outbox.batchWorker(({ messages }) => sizes.push(messages.length));
      await sleep(2_000);
      expect(sizes).toEqual([1, 2, 2, 1]);
    }));

  it('acknowledges earlier messages while a handler is slow, and reads the later ones again', () =>
    inScene(async ({ client, sleep }) => {
      const outbox = await filled(client, 7);
      const seen: number[] = [];
      await using _worker = outbox.worker(({ value }) => seen.push(value) === 5 && sleep(1_000));
      await sleep(500);
      const { kvs } = await client.kv.prefix('o/messages/');
      expect(kvs).toHaveLength(3);
      await client.kv.delete(kvs[1]?.key ?? '');
      await sleep(1_000);
      expect(seen).toEqual([0, 1, 2, 3, 4, 6]);
    }));

  it('singles out a failing message, and retries it with backoff until it is discarded', () =>
    inScene(async ({ client, sleep }) => {
      const outbox = await filled(client, 7);
      const [seen, ids]: [number[], (string | undefined)[]] = [[], []];
      await using _worker = outbox.batchWorker(
        ({ messages }) => {
          if (messages.some(({ value }) => value === 4)) throw new Error('refused');
          seen.push(...messages.map(({ value }) => value));
        },
        { retryDelayMs: 100, onError: (_, id) => ids.push(id) },
      );
      await sleep(5_000);
      const { oldest = '' } = await outbox.status();
      expect([seen, new Set(ids)]).toEqual([upTo(4), new Set([undefined, oldest])]);
      expect(ids.length).toSatisfy((count) => count >= 7 && count <= 9);
      await outbox.discard(oldest);
      await sleep(7_000);
      expect(seen).toEqual([0, 1, 2, 3, 5, 6]);
    }));

  it('passes from a failing worker to another, which fences the first', () =>
    inScene(async ({ client, sleep }) => {
      const outbox = await filled(client, 1);
      const calls: OutboxMessage[] = [];
      await using _first = outbox.worker((message) => calls.push(message) && hang(), { ...quiet, timeoutMs: 500 });
      await sleep(200);
      await using _second = outbox.worker(() => sleep(3_000));
      await sleep(2_000);
      await expect(client.atomically((tx) => calls[0]?.ackIn(tx))).rejects.toMatchObject({
        code: Code.failedPrecondition,
      });
      await sleep(3_000);
      expect([calls.length, await outbox.count()]).toEqual([1, 0]);
    }));
});
