// What a service tells its callers, and how it protects its workers from crashing calls, mistakes and idle cells.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  type Client,
  type ClientEnvironment,
  Code,
  type FinishedCall,
  MethodError,
  typed,
} from '../../../src/client/index.js';
import { clientErrors, errors } from '../../../src/errors.js';
import { otherTask } from '../../support/client-spies.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene, type Scene } from './recipe-scene.js';

const IDLE_MS = 120_000;
const ADA = cellKeys('bank', 'ada');

/** `during` runs in each run of `pay`, and gets its input. */
const bankOf = (client: Client, during: (note: string | undefined) => unknown = () => {}) =>
  client.ownership.group('bank').service({
    state: { paid: typed<number>() },
    methods: {
      async pay({ paid }, note?: string) {
        const total = (paid.get('total') ?? 0) + 1;
        await during(note);
        paid.put('total', total);
        return total;
      },
    },
  });

const errorOf = (call: Promise<unknown>): Promise<Error> =>
  call.then(
    () => new Error('the call has succeeded'),
    (error: Error) => error,
  );

/** Its watches deliver nothing while `isStalled`. */
function stallingWatches(inner: ClientEnvironment | undefined, isStalled: () => boolean): ClientEnvironment {
  const environment = inner as ClientEnvironment;
  const channel: ClientEnvironment['channel'] = (...settings) => {
    const opened = environment.channel(...settings);
    const stream = opened.stream.bind(opened);
    opened.stream = (path, needsLeader, handlers, metadata) => {
      const onMessage = (message: Uint8Array): void => {
        if (!isStalled() || !path.endsWith('/Watch')) handlers.onMessage(message);
      };
      return stream(path, needsLeader, { ...handlers, onMessage }, metadata);
    };
    return opened;
  };
  return { ...environment, channel };
}

/** The first write of an attempts key gets no response. It is applied at once, or only after the second one. */
function losingFirstCount(inner: ClientEnvironment | undefined, applied: string): ClientEnvironment {
  const environment = inner as ClientEnvironment;
  let sendFirst: ((then: () => void) => void) | undefined;
  const channel: ClientEnvironment['channel'] = (...settings) => {
    const opened = environment.channel(...settings);
    const unary = opened.unary.bind(opened);
    opened.unary = (path, request, deadlineMs, done, metadata) => {
      const send = (then: typeof done) => unary(path, request, deadlineMs, then, metadata);
      if (!Buffer.from(request).includes(ADA.attempts)) return send(done);
      if (sendFirst !== undefined)
        return send(applied === 'late' ? (...response) => sendFirst?.(() => done(...response)) : done);
      sendFirst = send;
      if (applied === 'at once') send(() => {});
      return { cancel: () => done(clientErrors.canceled(), undefined) };
    };
    return opened;
  };
  return { ...environment, channel };
}

/** Each transaction that contains `text` fails with an unknown outcome, and its repetitions find no leader. */
function failingRequests(inner: ClientEnvironment | undefined, text: string): ClientEnvironment {
  const environment = inner as ClientEnvironment;
  const sent = new Set<unknown>();
  const channel: ClientEnvironment['channel'] = (...settings) => {
    const opened = environment.channel(...settings);
    const unary = opened.unary.bind(opened);
    opened.unary = (path, request, deadlineMs, done, metadata) => {
      if (!path.endsWith('/Txn') || !Buffer.from(request).includes(text))
        return unary(path, request, deadlineMs, done, metadata);
      const error = sent.has(request) ? errors.noLeader() : errors.timeout();
      sent.add(request);
      return environment.after(1, () => done(error, undefined));
    };
    return opened;
  };
  return { ...environment, channel };
}

describe('a repeated ID', () => {
  it('is never told that it had no effect unless the store says so', () =>
    inScene(async ({ client, cluster, sleep }) => {
      const caller = cluster.client('caller');
      const cut = (): void => void cluster.names.map((name) => cluster.network.cut('caller', name));
      await using worker = await bankOf(client, cut).serve();
      const pay = (signal?: AbortSignal) =>
        bankOf(caller)
          .at('ada')
          .pay(undefined, { id: 'order', ...(signal && { signal }) });
      const unknown = {
        retryable: false,
        message: expect.stringContaining('is unknown: repeat it with the ID "order"'),
      };
      for (let i = 0; i < 4; i++) expect(await errorOf(pay())).toMatchObject(unknown);
      expect(await errorOf(pay(AbortSignal.abort()))).toMatchObject({ ...unknown, code: Code.canceled });
      await worker.close();
      expect(await errorOf(worker.handle('bob', 'pay', undefined, { id: 'order' }))).toMatchObject(unknown);
      // Nobody else can have used a generated ID.
      expect(await errorOf(bankOf(caller).at('ada').pay())).toMatchObject({ retryable: true });
      cluster.network.healAll();
      await sleep(5_000);
      expect(await pay()).toBe(1);
    }));
});

describe('a call that crashes its owner', () => {
  /** Each worker has a process of its own, which the input `crash` ends. */
  async function startWorkers({ cluster }: Scene, count: number) {
    const crashed: number[] = [];
    const workers = [];
    for (let i = 0; i < count; i++) {
      const client = cluster.client(`worker-${i}`);
      const during = (note: string | undefined): unknown => {
        if (note !== 'crash') return undefined;
        crashed.push(i);
        client.close();
        return new Promise(() => {});
      };
      const session = () => client.lease.session(2);
      workers.push(await bankOf(client, during).serve({ name: `worker-${i}`, session, onError: () => {} }));
    }
    return { crashed, workers };
  }

  it('fails after three owners, and the calls around it succeed once', () =>
    inScene(async (scene) => {
      const { crashed } = await startWorkers(scene, 5);
      const bank = bankOf(scene.client);
      const pay = (cell: string, note?: string) => bank.at(cell).pay(note, { timeoutMs: 60_000 });
      await Promise.all([pay('ada'), pay('bob')]);
      const before = pay('ada');
      const bad = errorOf(pay('ada', 'crash'));
      const totals = await Promise.all([before, pay('ada'), pay('bob')]);
      expect(await bad).toBeInstanceOf(MethodError);
      expect(await bad).toMatchObject({ code: 'HEXKEEP_CRASHES_OWNER', message: expect.stringContaining('"pay"') });
      expect([crashed.length, totals]).toEqual([3, [2, 3, 2]]);
    }));

  it('fails too if its caller gives up before each takeover, and repeats it', () =>
    inScene(async (scene) => {
      const { crashed } = await startWorkers(scene, 5);
      const ada = bankOf(scene.client).at('ada');
      await ada.pay();
      let error: unknown;
      for (let i = 0; i < 100 && !(error instanceof MethodError); i++)
        error = await errorOf(ada.pay('crash', { id: 'a', timeoutMs: 700 }));
      const again = await errorOf(ada.pay('crash', { id: 'a' }));
      expect([crashed.length, error, again]).toMatchObject([3, ...Array(2).fill({ code: 'HEXKEEP_CRASHES_OWNER' })]);
    }));

  it('fails too if a router repeats it on each new owner', () =>
    inScene(async (scene) => {
      const { crashed, workers } = await startWorkers(scene, 5);
      await bankOf(scene.client).at('ada').pay();
      await scene.sleep(5_000);
      let error: unknown;
      for (let i = 0; i < 200 && !(error instanceof MethodError); i++) {
        const name = await scene.client.kv.getText(ADA.lane.owner);
        const owner = workers.find((_, at) => name === `worker-${at}` && !crashed.includes(at));
        error = await (owner && errorOf(owner.handle('ada', 'pay', 'crash', { id: 'a', timeoutMs: 500 })));
        await scene.sleep(100);
      }
      expect([crashed.length, error]).toMatchObject([3, { code: 'HEXKEEP_CRASHES_OWNER' }]);
    }));

  it('is not suspected because of orderly handovers', () =>
    inScene(async ({ client, sleep }) => {
      const call = bankOf(client).at('ada').pay(undefined, { timeoutMs: 60_000 });
      for (let i = 0; i < 4; i++) {
        const worker = await bankOf(client, () => sleep(2_000)).serve();
        await sleep(500);
        await worker.close();
      }
      await using _ = await bankOf(client).serve();
      expect(await call).toBe(1);
    }));

  it.each(['at once', 'late'])(
    'is not blamed for a count that a handover has interrupted, and that is applied %s',
    (applied) =>
      inScene(async ({ client, cluster, sleep }) => {
        await client.kv.put(ADA.attempts, '{"pay/a":1}');
        const call = bankOf(client).at('ada').pay(undefined, { id: 'a', timeoutMs: 60_000 });
        const environment = losingFirstCount(cluster.connectionOptions('first').environment, applied);
        const first = await bankOf(cluster.client('first', { environment })).serve();
        while (first.owned.length === 0) await sleep(50);
        await sleep(200);
        await first.close();
        expect(await client.kv.getText(ADA.attempts)).toBe('{"pay/a":1}');
        await using _ = await bankOf(client).serve();
        expect(await call).toBe(1);
      }),
  );

  it('is not suspected because earlier owners have answered direct calls with its ID', () =>
    inScene(async ({ client, sleep }) => {
      const refuse = (): never => {
        throw new RangeError('no funds');
      };
      for (let i = 0; i < 4; i++) {
        await using worker = await bankOf(client, refuse).serve();
        await sleep(500);
        await expect(worker.handle('ada', 'pay', undefined, { id: 'a' })).rejects.toThrow('no funds');
      }
    }));

  it('is not run by a worker whose count shows that it has lost the cell', () =>
    inScene(async ({ client, cluster, sleep }) => {
      let [isWatchStalled, runs] = [false, 0];
      const environment = stallingWatches(cluster.connectionOptions('late').environment, () => isWatchStalled);
      const late = cluster.client('late', { environment });
      const worker = await bankOf(late, () => runs++).serve({ onError: () => {} });
      await sleep(500);
      isWatchStalled = true;
      await client.kv.delete(ADA.lane.owner);
      await errorOf(worker.handle('ada', 'pay', undefined, { id: 'a', timeoutMs: 500 }));
      expect(runs).toBe(0);
    }));
});

describe('a method that acts beside its transaction', () => {
  it.each(['awaits', 'does not await', 'catches'])('fails if it calls a service after an await, and %s it', (way) =>
    inScene(async ({ client, sleep }) => {
      const forward = async (note: string | undefined): Promise<void> => {
        if (note === undefined) return;
        await sleep(1);
        const call = bankOf(client).at('bob').pay();
        if (way !== 'does not await') await (way === 'catches' ? call.catch(() => {}) : call);
      };
      await using _ = await bankOf(client, forward).serve({ onError: () => {} });
      await expect(bankOf(client).at('ada').pay('forward')).rejects.toThrow('must not call a service');
      expect([await bankOf(client).at('ada').pay(), await bankOf(client).at('bob').pay()]).toEqual([1, 1]);
    }),
  );

  it('may start a task that calls a service after the method has returned', () =>
    inScene(async ({ client, sleep }) => {
      let later: Promise<number> | undefined;
      const start = async (note: string | undefined): Promise<void> => {
        if (note === 'start') later = sleep(100).then(() => bankOf(client).at('bob').pay());
        if (note === 'slow') await sleep(1_000);
      };
      await using _ = await bankOf(client, start).serve();
      await Promise.all([bankOf(client).at('ada').pay('start'), bankOf(client).at('cy').pay('slow')]);
      expect(await later).toBe(1);
    }));
});

describe('an idle cell', () => {
  it('leaves the memory of its worker, and wakes with its state', () =>
    inScene(async ({ client, sleep, cluster }) => {
      const bank = bankOf(client);
      await using worker = await bank.serve();
      for (const cell of ['busy', 'idle']) await bank.at(cell).pay();
      await sleep(IDLE_MS - 1_000);
      await bank.at('busy').pay();
      await sleep(2_000);
      expect(worker.owned).toEqual(['busy']);
      const beganMs = cluster.world.nowMs;
      expect(await bank.at('idle').pay()).toBe(2);
      expect(cluster.world.nowMs - beganMs).toBeLessThan(200);
    }));

  it('answers a call at once that arrives at any moment of its unloading', () =>
    inScene(async ({ client, sleep, cluster }) => {
      const bank = bankOf(cluster.client('caller'));
      await using _ = await bankOf(client).serve();
      const durations = Array.from({ length: 60 }, async (_, i) => {
        await bank.at(`cell-${i}`).pay();
        await sleep(IDLE_MS + (i - 30) / 2);
        const beganMs = cluster.world.nowMs;
        expect(await bank.at(`cell-${i}`).pay()).toBe(2);
        return cluster.world.nowMs - beganMs;
      });
      expect(Math.max(...(await Promise.all(durations)))).toBeLessThan(1_000);
    }));

  it('still takes the calls of a router', () =>
    inScene(async ({ client, sleep }) => {
      await using worker = await bankOf(client).serve({ address: '127.0.0.1:8001' });
      await bankOf(client).at('ada').pay();
      await sleep(IDLE_MS + 1_000);
      expect(await worker.handle('ada', 'pay', undefined, { id: 'a' })).toBe(2);
    }));
});

it('says why a call has timed out', () =>
  inScene(async ({ client, sleep }) => {
    const pay = () => errorOf(bankOf(client).at('ada').pay(undefined, { timeoutMs: 300 }));
    expect((await pay()).message).toContain('had no effect: the cell has no owner');
    await using _ = await bankOf(client, () => sleep(1_000)).serve({ name: 'slow' });
    expect((await pay()).message).toContain('had no effect: its owner "slow" is overloaded');
  }));

it('does not tell a withdrawn call of the unknown outcome of the request that stores it', () =>
  inScene(async ({ cluster }) => {
    const environment = failingRequests(cluster.connectionOptions('caller').environment, '"input"');
    const caller = cluster.client('caller', { environment, callTimeoutMs: 400, pipelining: false, retryWrites: true });
    // A client repeats a write only once it knows that the server supports idempotency keys.
    await caller.kv.put('connected', '');
    expect(await errorOf(bankOf(caller).at('ada').pay('note', { timeoutMs: 700 }))).toMatchObject({
      message: 'the call to "ada" timed out, and had no effect: etcdserver: no leader',
      code: Code.deadlineExceeded,
      retryable: true,
      cause: { message: 'etcdserver: no leader' },
    });
  }));

it('reports each finished call, and gives its caller the stack of its error', () =>
  inScene(async ({ client, cluster, sleep }) => {
    const other = bankOf(cluster.client('other')).collections('ada').paid;
    let conflicts = 2;
    async function duringPayment(note: string | undefined): Promise<void> {
      if (note === 'throw') throw new RangeError('a bug');
      if (note === 'conflict' && conflicts-- > 0) await otherTask(() => other.put('total', 10));
      if (note === 'slow') await sleep(1_000);
    }
    const finished: FinishedCall[] = [];
    await using _ = await bankOf(client, duringPayment).serve({ onCall: (call) => finished.push(call) });
    const pay = (note: string, timeoutMs = 5_000) =>
      errorOf(bankOf(client).at('ada').pay(note, { id: note, timeoutMs }));
    await pay('conflict');
    expect((await pay('throw')).stack).toMatch(/^RangeError: a bug\n +at duringPayment/);
    await Promise.all([pay('slow'), sleep(100).then(() => pay('impatient', 300))]);
    await sleep(100);
    finished.sort((a, b) => a.id.localeCompare(b.id));
    expect(finished).toMatchObject([
      { cell: 'ada', method: 'pay', id: 'conflict', runs: 3, conflictingKey: `${other.prefix}total`, error: undefined },
      { id: 'impatient', runs: 0, waitMs: expect.closeTo(300, -2), error: { code: Code.deadlineExceeded } },
      { id: 'slow', runs: 1, runMs: expect.closeTo(1_000, -1), conflictingKey: undefined },
      { id: 'throw', runs: 1, error: expect.any(RangeError) },
    ]);
  }));

it.each([
  ['returns', 'quick'],
  ['returns', 'slow'],
  ['throws', 'quick'],
  ['throws', 'slow'],
])('reports the same outcome for a direct and a stored call with one ID, if it %s and is %s', (outcome, speed) =>
  inScene(async ({ client, sleep }) => {
    const error = outcome === 'throws' ? new RangeError('no funds') : undefined;
    const during = async (note: string | undefined): Promise<void> => {
      // A slow method leaves no time for a second call in its commit.
      if (note === 'block' || note === 'slow') await sleep(200);
      if (note === speed && error !== undefined) throw error;
    };
    const finished: FinishedCall[] = [];
    await using worker = await bankOf(client, during).serve({ onCall: (call) => finished.push(call) });
    const ada = bankOf(client).at('ada');
    await ada.pay();
    await sleep(5_000);
    const blocking = ada.pay('block');
    await sleep(50);
    await Promise.allSettled([blocking, worker.handle('ada', 'pay', speed, { id: 'a' }), ada.pay(speed, { id: 'a' })]);
    await sleep(100);
    expect(finished.filter(({ id }) => id === 'a').map((call) => call.error)).toEqual([error, error]);
  }),
);

it.each(['directly', 'in a transaction'])('runs a call again that has counted a value which is deleted %s', (way) =>
  inScene(async ({ client, sleep }) => {
    const service = client.ownership.group('cells').service({
      state: { free: typed<number>() },
      methods: {
        fill({ free }) {
          for (let id = 100; id < 300; id++) free.put(String(id), id);
        },
        count({ free }) {
          const ids = Array.from({ length: 200 }, (_, i) => String(100 + i)).filter((id) => free.has(id));
          return sleep(1_000).then(() => ids.length);
        },
      },
    });
    await using _ = await service.serve();
    await service.at('north').fill();
    const { free } = service.collections('north');
    const counted = service.at('north').count();
    await sleep(300);
    if (way === 'directly')
      expect([await free.delete('299'), await free.delete('299')]).toMatchObject([{ deleted: 1 }, { deleted: 0 }]);
    else await client.atomically((tx) => free.in(tx).delete('299'));
    expect(await counted).toBe(199);
  }),
);

it('keeps only its own bytes for each key of a cache', () =>
  inScene(async ({ client, sleep }) => {
    await client.kv.put('a/1', 'x'.repeat(10_000));
    await client.kv.put('a/2', 'x');
    using cache = await client.cache('a/');
    await client.atomically((tx) => ['a/3', 'a/4'].map((key) => tx.put(key, 'x'.repeat(key === 'a/3' ? 10_000 : 1))));
    await sleep(100);
    expect([...cache.values()].map(({ value }) => value.buffer.byteLength)).toEqual([10_003, 4, 10_003, 4]);
  }));

it('warns once of a bug in a method, with its stack', () =>
  inScene(async ({ client }) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    function duringPayment(note: string | undefined): never {
      throw note === 'bug' ? new TypeError('a bug') : new Error('sold out');
    }
    await using _ = await bankOf(client, duringPayment).serve();
    for (const note of ['answer', 'bug', 'bug']) await errorOf(bankOf(client).at('ada').pay(note));
    expect(warn.mock.calls).toEqual([
      [
        'the method "pay" has failed in the cell "ada"',
        { code: 'HEXKEEP_METHOD_FAILED', detail: expect.stringMatching(/^TypeError: a bug\n +at duringPayment/) },
      ],
    ]);
  }));
