// Queues, outboxes and sagas: nothing that was accepted is lost, and each transactional effect happens once, in order.

import assert from 'node:assert/strict';
import {
  type CallOptions,
  Code,
  type Job,
  type Keys,
  type OutboxBatch,
  type OutboxMessage,
  type RpcError,
  type SagaContext,
  type Session,
  type StmAttempt,
} from '../../../src/client/index.js';
import type { Activity, Application } from './application.js';
import type { Scene } from './scene.js';
import { Workers } from './workers.js';

type Worker = (session: Session, signal: AbortSignal) => Promise<unknown>;

/** While it is alive, no other worker may have its job. */
type Holder = Pick<Session, 'alive'>;

const isRefused = ({ code }: RpcError): boolean => code === Code.failedPrecondition;

/** Runs a worker on a shared session, and stops it at a random moment. */
async function workBriefly(scene: Scene, app: Application, what: string, work: Worker): Promise<void> {
  const session = await app.session();
  if (session === undefined) return;
  const stop = new AbortController();
  void scene.sleep(scene.random.float() * 100).then(() => stop.abort());
  const allows = ({ message }: RpcError): boolean => message.includes('already');
  await app.call(what, () => work(session, stop.signal), { takes: 'nothing', session, allows });
}

async function workUntil(scene: Scene, session: Session, work: Worker, isDone: () => Promise<boolean>): Promise<void> {
  const stop = new AbortController();
  await Promise.all([work(session, stop.signal), scene.until(isDone).then(() => stop.abort())]);
}

export function queue(scene: Scene): Activity {
  const queueOf = (app: Application) => app.shared('queue', (keys) => keys.queue.open<number>('queue'));
  const latest = new Map<number, { readonly job: Job<number>; readonly session: Holder; isEnding: boolean }>();
  const [accepted, mayBeDone, done] = [new Set<number>(), new Set<number>(), new Set<number>()];
  const dueMs = new Map<number, number>();

  /** The jobs that have an ID, and so may be enqueued again at any time. */
  const named: number[] = [];

  const enqueue = async (app: Application): Promise<void> => {
    const id = named.length > 0 && scene.chance(0.2) ? scene.pick(named.slice(-5)) : scene.nextId();
    if (!dueMs.has(id) && scene.chance(0.4)) named.push(id);
    const settings = {
      attemptsMax: 1_000,
      delayMs: scene.pick([0, 0, 40]),
      ...(named.includes(id) && { id: String(id) }),
    };
    dueMs.set(id, Math.min(scene.nowMs + settings.delayMs, dueMs.get(id) ?? Number.POSITIVE_INFINITY));
    const action = (options: CallOptions): Promise<unknown> =>
      scene.chance(0.5)
        ? queueOf(app).enqueue(id, { ...options, ...settings })
        : app.keys.atomically((attempt) => queueOf(app).enqueueIn(attempt, id, settings), options);
    if (await app.call(`enqueue ${id}`, action, { takes: 'signal' })) accepted.add(id);
  };

  const claimed = (job: Job<number>, session: Holder): { isEnding: boolean } => {
    const [claim, before] = [{ job, session, isEnding: false }, latest.get(job.value)];
    if (!session.alive) return claim;
    scene.expect(!done.has(job.value), `job ${job.value} came back after its acknowledgement`);
    scene.expect(scene.nowMs + 1 >= (dueMs.get(job.value) ?? Number.NaN), `job ${job.value} is not due`);
    if (before !== undefined) {
      scene.expect(before.isEnding || !before.session.alive, `job ${job.value} has two workers`);
      scene.expect(job.token > before.job.token && job.attempt >= before.job.attempt, `job ${job.value} went back`);
    }
    latest.set(job.value, claim);
    return claim;
  };

  const claim = async (app: Application): Promise<void> => {
    const session = await app.session();
    if (session === undefined) return;
    const method = scene.pick(['claim', 'tryClaim'] as const);
    const job = (await app.call(method, (options) => queueOf(app)[method](session, options), { session, waitMs: 60 }))
      ?.value;
    if (job === undefined) return;
    const state = claimed(job, session);
    await scene.delay();
    state.isEnding = true;
    // Of overlapping calls, the first decides, and those that agree with it succeed too.
    let firstAcks: boolean | undefined;
    await scene.overlapping(3, async () => {
      const end = scene.pick(['ack', 'ack', 'fail', 'release'] as const);
      firstAcks ??= end === 'ack';
      const agrees = firstAcks === (end === 'ack');
      if (firstAcks) mayBeDone.add(job.value);
      const traits = { takes: 'nothing', session, allows: (error: RpcError) => !agrees && isRefused(error) } as const;
      if (!(await app.call(`${end} ${job.value}`, () => (end === 'fail' ? job.fail('failed') : job[end]()), traits)))
        return;
      assert(agrees, `${end} of job ${job.value} has overtaken an earlier call`);
      if (firstAcks) done.add(job.value);
    });
  };

  const handle = async (keys: Keys, job: Job<number>, holder: Holder, working?: () => Promise<void>): Promise<void> => {
    const state = claimed(job, holder);
    scene.operations++;
    await working?.();
    await scene.delay();
    state.isEnding = true;
    if (scene.chance(0.15)) throw new Error('the handler fails');
    if (scene.chance(0.5)) return void (job.signal.aborted || mayBeDone.add(job.value));
    await keys.atomically((attempt) => {
      attempt.put(`handled/${job.value}`, '');
      job.ackIn(attempt);
    });
    done.add(job.value);
  };
  const worker =
    (keys: Keys, shared = keys.queue.open<number>('queue')): Worker =>
    (session, signal) =>
      scene.overlapping(2, () =>
        shared.work(session, (job) => handle(keys, job, session), { signal, retryDelayMs: 5, onError: () => {} }),
      );
  /** During faults, a guarded session may have lost its lease without knowing it. */
  const holderOf = ({ signal }: Job<number>): Holder => ({
    get alive() {
      return !scene.hasFaults && !signal.aborted;
    },
  });
  const workers = new Workers(scene, (app, options, working) =>
    queueOf(app).worker((job) => handle(app.keys, job, holderOf(job), working), {
      ...options,
      retryDelayMs: 5,
      concurrency: scene.pick([1, 3, 8]),
    }),
  );

  scene.later(() => {
    const stored = scene.history.under('queue/data/').flatMap(({ value }) => value ?? []);
    assert.deepEqual(stored, [...new Set(stored)], 'a job was added twice');
    for (const id of accepted) {
      const effects = scene.history.of(`handled/${id}`).length;
      assert(effects === 1 || (effects === 0 && mayBeDone.has(id)), `job ${id} was handled ${effects} times`);
    }
  });
  const isEmpty = async (keys: Keys): Promise<boolean> =>
    Object.values(await keys.queue.open('queue').counts()).every((count) => count === 0);
  return {
    steps: [
      enqueue,
      enqueue,
      claim,
      workers.step,
      (app) => workBriefly(scene, app, 'work', worker(app.keys, queueOf(app))),
    ],
    finish: async (keys, session) => {
      await workers.finish(() => isEmpty(keys), enqueue);
      await workUntil(scene, session, worker(keys), () => isEmpty(keys));
      assert.equal((await keys.kv.prefix('queue/data/')).count, 0, 'an empty queue has kept the value of a job');
    },
  };
}

export function outbox(scene: Scene): Activity {
  const add = async (app: Application): Promise<void> => {
    const shared = app.shared('outbox', (keys) => keys.outbox.open<number>('outbox'));
    const ids = Array.from({ length: scene.pick([1, 1, 3, 12]) }, () => scene.nextId());
    const action = (attempt: StmAttempt): void => {
      attempt.put('sent', ids.join());
      for (const id of ids) shared.addIn(attempt, id);
    };
    await app.call(`send ${ids}`, (options) => app.keys.atomically(action, options), { takes: 'signal' });
  };
  /** In the order of their first deliveries. */
  const delivered = new Set<number>();
  /** A handler has returned without acknowledging these itself. */
  const returned = new Set<number>();
  const returnShare = scene.pick([0, 0.5, 0.95]);
  const deliver = async (
    keys: Keys,
    call: OutboxMessage<number> | OutboxBatch<number>,
    before?: () => Promise<void>,
  ): Promise<void> => {
    const ids = ('messages' in call ? call.messages : [call]).map(({ value }) => value);
    for (const id of ids) delivered.add(id);
    scene.operations++;
    await before?.();
    if (!scene.chance(returnShare)) {
      await keys.atomically((attempt) => {
        attempt.put('received', ids.join());
        call.ackIn(attempt);
      });
    } else if (!call.signal.aborted) for (const id of ids) returned.add(id);
  };
  const batchMax = (): number => scene.pick([1, 3, 64]);
  const consumer =
    (keys: Keys): Worker =>
    (session, signal) =>
      keys.outbox
        .open<number>('outbox')
        .consume(session, (message) => deliver(keys, message), { signal, batchMax: batchMax() });
  const workers = new Workers(scene, ({ keys }, options, working) => {
    const mayFail = async (): Promise<void> => {
      await working();
      if (scene.chance(0.05)) throw new Error('the handler fails');
    };
    const [shared, method] = [keys.outbox.open<number>('outbox'), scene.pick(['worker', 'batchWorker'] as const)];
    return shared[method]((call) => deliver(keys, call, mayFail), {
      ...options,
      retryDelayMs: 5,
      batchMax: batchMax(),
    });
  });

  const idsIn = (key: string): number[] =>
    scene.history.of(key).flatMap(({ value = '' }) => value.split(',').map(Number));
  scene.later(() => {
    const [sent, received] = [idsIn('sent'), idsIn('received')];
    assert.deepEqual([...delivered], sent);
    assert.deepEqual(
      received,
      sent.filter((id) => received.includes(id) || !returned.has(id)),
    );
    const keyOf = new Map(scene.history.under('outbox/messages/').map(({ key, value }) => [Number(value), key]));
    const deletions = sent.map((id) => scene.history.of(keyOf.get(id) ?? '').at(-1)?.revision ?? 0);
    assert.deepEqual(
      deletions,
      deletions.toSorted((a, b) => a - b),
      'a message was acknowledged before an earlier one',
    );
  });
  return {
    steps: [add, workers.step, (app) => workBriefly(scene, app, 'consume', consumer(app.keys))],
    finish: async (keys, session) => {
      const isEmpty = async (): Promise<boolean> => (await keys.outbox.open('outbox').count()) === 0;
      await workers.finish(isEmpty, add);
      await workUntil(scene, session, consumer(keys), isEmpty);
    },
  };
}

/** The input of a saga is the index of the step that aborts it, if it has such a step. */
export function sagas(scene: Scene): Activity {
  const names = ['a', 'b', 'c'];
  const effect = async ({ tx, id }: SagaContext<number>, text: string): Promise<string> => {
    tx.put(`effects/${id}`, text);
    scene.operations++;
    await scene.delay();
    if (scene.chance(0.1)) throw new Error('the step fails');
    return text;
  };
  const define = (keys: Keys, working?: () => Promise<void>) => {
    const steps = names.map((name, i) => ({
      name,
      run: async (step: SagaContext<number>) => {
        await working?.();
        return step.input === i ? step.abort('refused') : effect(step, name);
      },
      compensate: (step: SagaContext<number>) => effect(step, `undo ${step.results[name]}`),
    }));
    return keys.saga.define('saga', steps, { attemptsMax: 1_000, retryDelayMs: 5 });
  };
  const workers = new Workers(scene, ({ keys }, options, working) =>
    define(keys, working).worker({ ...options, concurrency: scene.pick([1, 4]) }),
  );
  const started = new Map<string, number>();
  const start = async (app: Application): Promise<void> => {
    const [id, saga] = [String(scene.nextId()), app.shared('saga', define)];
    const results = await scene.overlapping(2, async () => {
      const input = scene.random.below(5);
      const result = await app.call(`start ${id}`, (options) => saga.start(id, input, options), { takes: 'signal' });
      if (result?.value !== true) return result;
      assert(!started.has(id), `saga ${id} was started twice`);
      return started.set(id, input);
    });
    assert(started.has(id) || results.includes(undefined), `saga ${id} was not started`);
  };
  const worker =
    (saga: ReturnType<typeof define>): Worker =>
    (session, signal) =>
      scene.overlapping(2, () => saga.work(session, { signal, onError: () => {} }));
  scene.later(() => {
    for (const [id, input] of started) {
      const ran = names.slice(0, input);
      const undone = input < names.length ? ran.map((name) => `undo ${name}`).reverse() : [];
      assert.deepEqual(
        scene.history.of(`effects/${id}`).map(({ value }) => value),
        [...ran, ...undone],
      );
    }
  });
  return {
    steps: [start, workers.step, (app) => workBriefly(scene, app, 'run sagas', worker(app.shared('saga', define)))],
    finish: async (keys, session) => {
      const saga = define(keys);
      await workers.finish(async () => (await saga.summary()).inProgress === 0, start);
      return workUntil(scene, session, worker(saga), async () => {
        for (const [id, input] of started)
          assert.equal((await saga.wait(id)).state, input < names.length ? 'compensated' : 'completed');
        return true;
      });
    },
  };
}
