// Queues: no accepted job is lost, and each transactional effect happens once.

import assert from 'node:assert/strict';
import { type CallOptions, Code, type Job, type Keys, type RpcError, type Session } from '../../../src/client/index.js';
import type { Activity, Application } from './application.js';
import { checkJobIds } from './job-ids.js';
import type { Scene } from './scene.js';
import { type Worker, workBriefly, workUntil } from './session-workers.js';
import { uniqueJobs } from './unique-jobs.js';
import { Workers } from './workers.js';

/** While it is alive, no other worker may have its job. */
type Holder = Pick<Session, 'alive'>;

const isRefused = ({ code }: RpcError): boolean => code === Code.failedPrecondition;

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
      ...(named.includes(id) && { id: String(id), ...(id % 2 === 0 && { keepIdMs: 3_600_000 }) }),
    };
    dueMs.set(id, Math.min(scene.nowMs + settings.delayMs, dueMs.get(id) ?? Number.POSITIVE_INFINITY));
    const action = (options: CallOptions): Promise<unknown> =>
      scene.chance(0.5)
        ? queueOf(app).enqueue(id, { ...options, ...settings })
        : app.keys.atomically((attempt) => queueOf(app).enqueueIn(attempt, id, settings), options);
    const traits = { takes: 'signal', hasChosenId: settings.id !== undefined } as const;
    if (await app.call(`enqueue ${id}`, action, traits)) accepted.add(id);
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
  const unique = uniqueJobs(scene);
  return {
    steps: [
      unique,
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
      await checkJobIds(scene);
    },
  };
}
