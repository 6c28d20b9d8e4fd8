// The IDs that producers choose for their jobs.
//
// An ID is taken while its HELD key or its IDS key exists. The first has no lease, and lasts while the job exists. The
// second always has one. The worker moves it to a lease of the job's `keepMs`, and then deletes the first with the job.
//
// A job may also end without that: by `ackOp`, or while leases are refused. Its HELD and NAMES keys
// then stay. Nobody knows when it ended, so `keepMs` counts from when it was due, and any process deletes the keys afterwards.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { type CompareInit, type RangeResponse, type RequestOpInit, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { textOf } from '../../base/bytes.js';
import { wallMs } from '../../base/environment.js';
import { sharingTimeout } from '../../base/serial.js';
import { isTransient } from '../../base/timing.js';
import type { CallOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import { Batcher, RULES_UNPACED, type Send } from '../shared/batcher.js';
import { type Commits, sharedCommits } from '../shared/commits.js';
import { parsed } from '../shared/reader.js';
import type { Space } from '../shared/space.js';
import { leaseForId, SHARED_SECONDS_MAX } from './id-leases.js';
import { DATA, HELD, IDS, NAMES } from './stored.js';

/** A new IDS key lasts this long whatever `keepMs` is. Workers rely on that if a job ends promptly. */
export const KEEP_MS_DEFAULT = 24 * 60 * 60 * 1_000;
/** A job that ends this soon needs no new lease for the default. The rest of the lease's slack allows for skewed clocks. */
const PROMPT_MS = (SHARED_SECONDS_MAX * 1_000) / 2;

/** The value of a NAMES key. */
export interface Naming {
  readonly id: string;
  readonly keepMs: number;
  /** On the producer's wall clock. */
  readonly addedMs: number;
  readonly delayMs: number;
}

/** Undefined if the key is missing or malformed. */
export function namingOf(kv: KeyValue | undefined): Naming | undefined {
  const naming = parsed<Naming | null>(kv?.value);
  const isValid =
    typeof naming?.id === 'string' && [naming.keepMs, naming.addedMs, naming.delayMs].every(Number.isFinite);
  return isValid ? naming : undefined;
}

export interface IdState {
  /** The job that has the ID, or that had it last. Undefined if the ID is free. */
  readonly job: string | undefined;
  /** They hold until that changes. */
  readonly unchanged: readonly CompareInit[];
}

export class Ids {
  readonly #space: Space;
  readonly #reads: Batcher<readonly [RequestOpInit, RequestOpInit], RangeResponse[]>;
  readonly #retentions: Commits;
  /** A full store accepts these, so they share no request with puts. */
  readonly #deletions: Commits;

  constructor(space: Space) {
    this.#space = space;
    this.#retentions = sharedCommits(space.connection);
    this.#deletions = sharedCommits(space.connection);
    const read: Send<readonly [RequestOpInit, RequestOpInit], RangeResponse[]> = async (pairs, options) => {
      const txn = space.kv.txn().do(...pairs.flat());
      const ranges = (await txn.commit(options)).responses.map(({ responseRange }) => responseRange as RangeResponse);
      return pairs.map((_, i) => ranges.slice(2 * i, 2 * i + 2));
    };
    this.#reads = new Batcher(space.environment, read, RULES_UNPACED);
  }

  /** The keys that make an ID taken. Both have a job as their value. */
  keysOf(id: string): [held: Uint8Array, kept: Uint8Array] {
    return [this.#space.key(HELD, id), this.#space.key(IDS, id)];
  }

  /** Gives a free ID to a new job. */
  async takeOps(job: string | Promise<string>, naming: Naming, options: CallOptions): Promise<RequestOpInit[]> {
    const [own, lease] = await Promise.all([job, leaseForId(this.#space, KEEP_MS_DEFAULT, options)]);
    const [held, kept] = this.keysOf(naming.id);
    return [
      op.put(held, own),
      op.put(kept, own, { lease }),
      op.put(this.#space.key(NAMES, own), JSON.stringify(naming)),
    ];
  }

  /** Reads an ID. If its time has passed, it deletes its keys first, so that a comparison of them gives the same result. */
  async read(id: string, options: CallOptions): Promise<IdState> {
    const remaining = sharingTimeout(this.#space.environment, options);
    const [heldKey, keptKey] = this.keysOf(id);
    const readKeys = async () =>
      (await this.#reads.add([op.get(heldKey), op.get(keptKey)], remaining())).map(({ kvs }) => kvs[0]);
    let [held, kept] = await readKeys();
    if (held !== undefined && (await this.expire(textOf(held.value), id, remaining()))) [held, kept] = await readKeys();
    const holder = held ?? kept;
    const unchanged = [when.modRevision(heldKey, '=', held?.modRevision ?? 0)];
    if (held === undefined) unchanged.push(when.modRevision(keptKey, '=', kept?.modRevision ?? 0));
    return { job: holder && textOf(holder.value), unchanged };
  }

  /** Whether an ID is free if its job has ended without deleting its keys. */
  isOver({ addedMs, delayMs, keepMs }: Naming): boolean {
    return keepMs === 0 || wallMs(this.#space.environment) >= addedMs + delayMs + keepMs;
  }

  /** Frees the ID of a job that has ended, if its time has passed. Resolves to whether both are true. */
  async expire(job: string, id: string, options: CallOptions): Promise<boolean> {
    const remaining = sharingTimeout(this.#space.environment, options);
    const dataKey = this.#space.key(DATA, job);
    const count = { requestRange: { key: dataKey, countOnly: true } };
    const [data, name] = await this.#reads.add([count, op.get(this.#space.key(NAMES, job))], options);
    const naming = namingOf(name?.kvs[0]);
    if (data?.count !== 0 || (naming !== undefined && !this.isOver(naming))) return false;
    const deletion = { compare: [when.missing(dataKey)], success: this.#endOps(job, id, false) };
    await this.#deletions.add(deletion, remaining());
    return true;
  }

  /** They leave the ID alone if it has been freed, or has passed to another job. */
  #endOps(job: string, id: string, isKept: boolean): RequestOpInit[] {
    const [held, kept] = this.keysOf(id);
    const success = [op.delete(held), ...(isKept ? [] : [deleteIfOf(job, kept)])];
    return [op.delete(this.#space.key(NAMES, job)), op.txn({ compare: [when.value(held, '=', job)], success })];
  }

  /**
   * Starts the time for which the ID of a job is kept, and resolves to the deletions that go with its acknowledgement.
   * If the store refuses that, there are none: no job stays in the queue for the sake of its ID.
   */
  async finishOps(job: string, { id, keepMs, addedMs }: Naming, options: CallOptions): Promise<RequestOpInit[]> {
    const { environment } = this.#space;
    const isCovered = keepMs === KEEP_MS_DEFAULT && Math.abs(wallMs(environment) - addedMs) < PROMPT_MS;
    if (keepMs === 0 || isCovered) return this.#endOps(job, id, isCovered);
    const [held, kept] = this.keysOf(id);
    try {
      const success = [op.put(kept, job, { lease: await leaseForId(this.#space, keepMs, options) })];
      await this.#retentions.add(
        { compare: [when.value(held, '=', job)], success, reserve: SpaceReserve.FULL_RESERVE },
        options,
      );
      return this.#endOps(job, id, true);
    } catch (error) {
      if (isTransient(error) || options.signal?.aborted === true) throw error;
      return [];
    }
  }

  /**
   * The deletions that free the ID of a job at once. A stored job of 0.5.0 or earlier has no NAMES key, so its ID lasts
   * until the lease of its IDS key ends.
   */
  async discardOps(job: string, options: CallOptions): Promise<RequestOpInit[]> {
    const naming = namingOf(await this.#space.kv.get(this.#space.key(NAMES, job), options));
    return naming === undefined ? [] : this.#endOps(job, naming.id, false);
  }

  /** Resolves to whether the ID was taken. */
  async free(id: string, options: CallOptions): Promise<boolean> {
    const remaining = sharingTimeout(this.#space.environment, options);
    if ((await this.read(id, options)).job === undefined) return false;
    const { responses } = await this.#deletions.add(
      { success: this.keysOf(id).map((key) => op.delete(key)) },
      remaining(),
    );
    return responses.some(({ responseDeleteRange }) => responseDeleteRange?.deleted === 1);
  }
}

const deleteIfOf = (job: string, key: Uint8Array): RequestOpInit =>
  op.txn({ compare: [when.value(key, '=', job)], success: [op.delete(key)] });
