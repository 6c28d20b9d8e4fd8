// The IDs of jobs over weeks, against an exact model: long delays, dead letters, chosen retentions and freed IDs.
//
// Weeks of heartbeats would take too long. Time is skipped instead: the process ends, the leases that would have expired
// are revoked, and the next process has a later wall clock.

import assert from 'node:assert/strict';
import type { Client, EnqueueOptions, Job, Queue, Session } from '../../../src/client/index.js';
import type { Scene } from './scene.js';

const HOUR_MS = 3_600_000;
const STEPS = 80;
/** How much longer an ID may last, and how far the model's times may be from the library's. */
const SLACK_MS = 130_000;
const ROUND_TRIPS_MS = 1_000;
const SWEEP_MS = 2_000;

interface ModelJob {
  readonly id: string;
  readonly keepMs: number;
  readonly dueMs: number;
  /** Undefined while the job exists. */
  freeMs?: number;
}

class Weeks {
  readonly #scene: Scene;
  readonly #name: string;
  readonly #ids: readonly string[];
  /** By their values. */
  readonly #jobs = new Map<number, ModelJob>();
  readonly #holders = new Map<string, ModelJob>();
  /** The time that had been skipped when each lease was first seen. */
  readonly #leases = new Map<bigint, number>();
  #skippedMs = 0;
  #client!: Client;
  #session!: Session;
  #queue!: Queue<number>;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#name = `${scene.namespace}weeks`;
    this.#ids = ['a', 'b/c', 'ü'].slice(scene.random.below(3));
  }

  get #nowMs(): number {
    return this.#scene.nowMs + this.#skippedMs;
  }

  async run(): Promise<void> {
    const scene = this.#scene;
    await this.#startProcess();
    const steps = [this.#add, this.#add, this.#add, this.#end, this.#end, this.#operate, this.#skip];
    for (let step = 0; step < STEPS; step++) {
      scene.enter('the IDs of jobs');
      await (scene.chance(0.04) ? this.#free : scene.pick(steps)).call(this);
      scene.operations++;
    }
    await this.#expectNoKeys();
  }

  async #startProcess(): Promise<void> {
    const { cluster } = this.#scene;
    cluster.machine('weeks').clock.wallOffsetMs = this.#skippedMs;
    this.#client = cluster.client('weeks');
    this.#session = await this.#client.lease.session();
    this.#queue = this.#client.queue.open(this.#name);
  }

  async #skip(ms = this.#scene.pick([0.1, 2, 23, 25, 100]) * HOUR_MS): Promise<void> {
    const { kv, lease } = this.#client;
    this.#scene.trace?.(`${ms / HOUR_MS} hours pass`);
    for (const { lease: id } of (await kv.prefix(`${this.#name}/ids/`)).kvs)
      if (!this.#leases.has(id)) this.#leases.set(id, this.#skippedMs);
    this.#skippedMs += ms;
    for (const [id, skippedBeforeMs] of this.#leases) {
      if ((await lease.timeToLive(id)).ttlSeconds * 1_000 > this.#skippedMs - skippedBeforeMs) continue;
      await lease.revoke(id).catch(() => {});
      this.#leases.delete(id);
    }
    await this.#session.close();
    this.#client.close();
    await this.#startProcess();
  }

  #check(id: string, wasTaken: boolean): void {
    const holder = this.#holders.get(id);
    const freeMs = holder === undefined ? Number.NEGATIVE_INFINITY : (holder.freeMs ?? Number.POSITIVE_INFINITY);
    const state = `${JSON.stringify(holder)} at ${this.#nowMs}`;
    if (wasTaken) assert(this.#nowMs < freeMs + SLACK_MS, `the ID ${id} is still taken: ${state}`);
    else assert(this.#nowMs > freeMs - ROUND_TRIPS_MS, `the ID ${id} is free too early: ${state}`);
  }

  async #add(): Promise<void> {
    const scene = this.#scene;
    const [id, value] = [scene.pick(this.#ids), scene.nextId()];
    const [keepHours, delayMs] = [scene.pick([undefined, undefined, 0, 1, 72]), scene.pick([0, 0, 5, 72]) * HOUR_MS];
    const options = { id, delayMs, ...(keepHours !== undefined && { keepIdMs: keepHours * HOUR_MS }) };
    const isAdded = await this.#enqueue(value, options);
    scene.trace?.(`enqueue ${value} with ${JSON.stringify(options)}: ${isAdded}`);
    const { kvs } = await this.#client.kv.prefix(`${this.#name}/data/`);
    const isStored = kvs.some((kv) => Buffer.from(kv.value).toString() === String(value));
    assert.equal(isAdded ?? isStored, isStored, 'the producer has got the wrong result');
    this.#check(id, !isStored);
    if (!isStored) return;
    const job = { id, keepMs: (keepHours ?? 24) * HOUR_MS, dueMs: this.#nowMs + delayMs };
    this.#jobs.set(value, job);
    this.#holders.set(id, job);
  }

  /** Resolves to undefined if the method does not say whether it has added the job. */
  async #enqueue(value: number, options: EnqueueOptions): Promise<boolean | undefined> {
    const [client, queue] = [this.#client, this.#queue];
    const byOp = async () => {
      const txn = client.kv.txn().do(await queue.enqueueOp(value, options));
      return (await txn.commit()).responses[0]?.responseTxn?.succeeded;
    };
    return this.#scene.pick([
      () => queue.enqueue(value, options).then(() => undefined),
      () => queue.tryEnqueue(value, options),
      () => client.atomically((attempt) => void queue.enqueueIn(attempt, value, options)),
      () => client.atomically((attempt) => queue.tryEnqueueIn(attempt, value, options)),
      byOp,
    ])();
  }

  async #end(): Promise<void> {
    const job = await this.#queue.tryClaim(this.#session);
    if (job === undefined) return;
    const how = this.#scene.pick(['ack', 'ackIn', 'ackOp', 'ackOp in a handler', 'bury', 'bury', 'fail'] as const);
    this.#scene.trace?.(`${how} ${job.value}`);
    if (how === 'bury' || how === 'fail') return job.fail('failed', { retry: how === 'fail' });
    if (how === 'ack') await job.ack();
    else if (how === 'ackIn') await this.#client.atomically((attempt) => job.ackIn(attempt));
    else await this.#client.kv.txn().do(job.ackOp()).commit();
    // A worker does this after each handler.
    if (how === 'ackOp in a handler') await assert.rejects(job.ack());
    // An `ackOp` is all that a worker of 0.5.0 sends.
    this.#succeeded(job, how === 'ackOp');
  }

  #succeeded({ value }: Job<number>, countsFromDue: boolean): void {
    const job = this.#jobs.get(value) as ModelJob;
    job.freeMs = job.keepMs === 0 ? Number.NEGATIVE_INFINITY : (countsFromDue ? job.dueMs : this.#nowMs) + job.keepMs;
  }

  async #operate(discards = this.#scene.chance(0.7)): Promise<void> {
    for await (const { id, value } of this.#queue.deadLetters()) {
      this.#scene.trace?.(`${discards ? 'discard' : 'requeue'} ${value}`);
      assert(await (discards ? this.#queue.discard(id) : this.#queue.requeue(id)));
      if (discards) (this.#jobs.get(value as number) as ModelJob).freeMs = Number.NEGATIVE_INFINITY;
    }
  }

  async #free(): Promise<void> {
    const id = this.#scene.pick(this.#ids);
    this.#scene.trace?.(`free ${id}`);
    this.#check(id, await this.#queue.freeId(id));
    this.#holders.delete(id);
  }

  async #expectNoKeys(): Promise<void> {
    await this.#skip(100 * HOUR_MS);
    while (await this.#queue.counts().then(({ ready, delayed }) => ready + delayed > 0)) await this.#end();
    await this.#operate(true);
    await this.#skip(100 * HOUR_MS);
    const worker = this.#queue.worker(() => {});
    await this.#scene.sleep(SWEEP_MS);
    await worker.close();
    const { kvs } = await this.#client.kv.prefix(`${this.#name}/`);
    assert.deepEqual(
      kvs.map(({ key }) => Buffer.from(key).toString()),
      [],
      'an empty queue has kept keys',
    );
    this.#client.close();
  }
}

export const checkJobIds = (scene: Scene): Promise<void> => new Weeks(scene).run();
