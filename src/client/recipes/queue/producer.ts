// Adds jobs to a queue: in requests that concurrent calls share, or in the caller's transaction.

import type { CompareInit, RequestOpInit, TxnRequestInit } from '../../../../proto/gen/rpc.js';
import { nameOf, textOf } from '../../base/bytes.js';
import { wallMs } from '../../base/environment.js';
import { sharingTimeout } from '../../base/serial.js';
import { admitDirectWrite, inBackground } from '../../connection/direct-writes.js';
import type { CallOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import { internalsOf } from '../../stm/internals.js';
import type { StmAttempt } from '../../stm/stm.js';
import { RULES_DEFAULT } from '../shared/batcher.js';
import { type Commits, commitOnce, sharedCommits } from '../shared/commits.js';
import type { Space } from '../shared/space.js';
import { useOf } from './attempt-ids.js';
import { sweepIfDue } from './id-sweep.js';
import { type IdState, type Ids, KEEP_MS_DEFAULT } from './ids.js';
import { createOps } from './layout.js';
import { ATTEMPTS_MAX_DEFAULT, DATA } from './stored.js';
import { jobPassingOn } from './successors.js';

export interface EnqueueOptions extends CallOptions {
  /**
   * While this job exists, also as a dead letter, and for `keepIdMs` after it has succeeded, the queue adds no other with
   * this ID. That makes it safe to repeat the call. It is not the job's own `id`, which the queue generates.
   */
  readonly id?: string;
  /**
   * How long `id` stays taken after the job has succeeded. With 0 it is free at once, so a call that is repeated after an
   * error may add the job again. Otherwise it may last longer by a tenth plus 3 s, but by at most 2 minutes. Default: 24 hours.
   */
  readonly keepIdMs?: number;
  /** The job is not claimed before this time has passed, by the wall clocks of the producer and the workers. */
  readonly delayMs?: number;
  /**
   * The job becomes a dead letter after this many failed attempts. A lost session counts as one, and a worker's `close` does not. Default: 5.
   *
   * The other jobs of a crashing process do not become dead letters with the one that crashes it, because a process
   * runs such jobs one at a time, or five minutes apart. A last attempt that is lost is repeated once, unless the one
   * before it was lost too. With 1, nothing is repeated.
   */
  readonly attemptsMax?: number;
}

/** A larger job is sent alone, which keeps a batch below the default limit of 1.5 MiB for a request. */
const SHARED_JOB_BYTES_MAX = 16 * 1024;

interface Prepared {
  readonly job: string;
  /** Adds the job whether or not its ID is taken. */
  readonly create: { readonly compare: CompareInit[]; readonly success: RequestOpInit[] };
}

interface Unique {
  readonly job: string;
  readonly create: TxnRequestInit;
  /** The job from which the transaction takes over the ID. */
  readonly passing?: string | undefined;
}

/** The values are JSON texts, and the options have been checked. */
export class Producer {
  readonly #space: Space;
  readonly #ids: Ids;
  readonly #commits: Commits;

  constructor(space: Space, ids: Ids) {
    this.#space = space;
    this.#ids = ids;
    this.#commits = sharedCommits(space.connection, RULES_DEFAULT);
  }

  async #prepare(json: string, options: EnqueueOptions, isPaced = false): Promise<Prepared> {
    const space = this.#space;
    const { id, keepIdMs: keepMs = KEEP_MS_DEFAULT, attemptsMax = ATTEMPTS_MAX_DEFAULT, delayMs = 0 } = options;
    const call = callOf(options);
    const newId = space.newId(call, isPaced);
    const naming =
      id === undefined ? undefined : { id, keepMs, addedMs: Math.floor(wallMs(space.environment)), delayMs };
    const [job, taking] = await Promise.all([newId, naming ? this.#ids.takeOps(newId, naming, call) : []]);
    if (naming !== undefined) void inBackground(() => sweepIfDue(space, this.#ids));
    // Without the comparison, an operation that is sent twice could make a claimed job ready.
    const compare = [when.missing(space.key(DATA, job))];
    return { job, create: { compare, success: [...createOps(space, job, json, attemptsMax, delayMs), ...taking] } };
  }

  /** The transaction adds the job unless its ID is taken at the commit. It then reads the job that has it. */
  async #prepareUnique(json: string, options: EnqueueOptions, isPaced = false, knownPassing?: string): Promise<Unique> {
    const { id } = options;
    if (id === undefined) return this.#prepare(json, options, isPaced);
    const [{ job, create }, state, passing] = await Promise.all([
      this.#prepare(json, options, isPaced),
      this.#ids.read(id, callOf(options)),
      knownPassing ?? jobPassingOn(this.#space, id, callOf(options)),
    ]);
    const keys = this.#ids.keysOf(id);
    const takesOver = state.job !== undefined && state.job === passing;
    const compare = [...create.compare, ...(takesOver ? state.unchanged : keys.map((key) => when.missing(key)))];
    const failure = keys.map((key) => op.get(key));
    return { job, create: { compare, success: create.success, failure }, passing: takesOver ? passing : undefined };
  }

  /** Resolves to the new job, or to the earlier one with the same ID. */
  async add(json: string, options: EnqueueOptions, knownPassing?: string): Promise<{ job: string; isAdded: boolean }> {
    admitDirectWrite();
    const remaining = sharingTimeout(this.#space.environment, callOf(options));
    const { job, create, passing } = await this.#prepareUnique(json, options, true, knownPassing);
    const isSmall = Buffer.byteLength(json) <= SHARED_JOB_BYTES_MAX;
    const { succeeded, responses } = await (isSmall
      ? this.#commits.add(create, remaining())
      : commitOnce(this.#space.connection, create, remaining()));
    const [earlier] = responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []);
    // The passing job has ended, or its ID was freed, since the ID was read.
    if (!succeeded && passing !== undefined && (earlier === undefined || textOf(earlier.value) === passing))
      return this.add(json, { ...options, ...remaining() }, passing);
    // A request that was sent again after a lost response finds its own job.
    const holder = earlier === undefined ? job : textOf(earlier.value);
    return { job: holder, isAdded: holder === job };
  }

  async addOp(json: string, options: EnqueueOptions): Promise<RequestOpInit> {
    return op.txn((await this.#prepareUnique(json, options)).create);
  }

  addIn(attempt: StmAttempt, json: string, options: EnqueueOptions): void {
    const { id } = options;
    const use = id === undefined ? undefined : useOf(attempt, this.#space, id);
    if (use?.isEnqueued === true) return;
    attempt.include(async (call) => {
      const own = { ...options, ...call };
      const takesOver =
        use?.freedBy !== undefined && (await this.#expect(attempt, id as string, call)).job === use.freedBy;
      return { op: takesOver ? op.txn((await this.#prepare(json, own)).create) : await this.addOp(json, own) };
    });
    if (use !== undefined) use.isEnqueued = true;
  }

  /** Resolves to whether the commit of `attempt` adds the job. */
  async tryAddIn(attempt: StmAttempt, json: string, options: EnqueueOptions): Promise<boolean> {
    const { id } = options;
    if (id !== undefined) {
      const { options: call, misuse } = internalsOf(attempt);
      const [{ job }, passing] = await misuse.asRead(
        Promise.all([this.#expect(attempt, id, call), jobPassingOn(this.#space, id, call)]),
      );
      const use = useOf(attempt, this.#space, id);
      if (use.isEnqueued || (job !== undefined && job !== use.freedBy && job !== passing)) return false;
      use.isEnqueued = true;
    }
    attempt.include(async (call) => ({ op: op.txn((await this.#prepare(json, { ...options, ...call })).create) }));
    return true;
  }

  /** Reads an ID, and makes a change of it a conflict of the attempt. */
  async #expect(attempt: StmAttempt, id: string, options: CallOptions): Promise<IdState> {
    const state = await this.#ids.read(id, options);
    for (const comparison of state.unchanged) {
      const name = `the ID key ${nameOf(comparison.key as Uint8Array)} at ${comparison.modRevision}`;
      internalsOf(attempt).reads.expect(name, () => comparison);
    }
    return state;
  }
}

const callOf = ({ id: _, keepIdMs: _keep, attemptsMax: _max, delayMs: _delay, ...call }: EnqueueOptions): CallOptions =>
  call;
