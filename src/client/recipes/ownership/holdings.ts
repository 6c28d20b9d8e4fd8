// Acquires, runs and releases the resources that are assigned to one worker during one session. Each resource has one
// sequential loop, so a claim never overlaps a release of the same key.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { LeaseService, SpaceReserve, type TxnResponse } from '../../../../proto/gen/rpc.js';
import { ownershipErrors } from '../../../errors/ownership.js';
import { Code, RpcError } from '../../../errors.js';
import { keptBytes, nameOf } from '../../base/bytes.js';
import { unlessAborted, whenAborted } from '../../base/cancellation.js';
import type { ClientTimer } from '../../base/environment.js';
import { pause } from '../../base/timing.js';
import { anchorKey } from '../../connection/guard.js';
import { op, when } from '../../kv/txn.js';
import { firstEvent } from '../../watch/watcher.js';
import { backOff, type Repetition, repeat } from '../shared/back-off.js';
import { type RepeatableCommits, type RepeatableTxn, sharedRepeatableCommits } from '../shared/commits.js';
import { takeTurn } from '../shared/turns.js';
import type { Context } from './context.js';
import type { Health } from './health.js';
import { Meter } from './meter.js';
import { OwnedResource, type UpcomingResource } from './owned.js';
import type { Progress } from './records.js';
import { Retries } from './retries.js';
import { PREPARE_TIMEOUT_MS_DEFAULT } from './timeouts.js';

/** How often a worker checks that nobody has deleted its owner keys. */
const AUDIT_EVERY_MS = 5_000;
/** A failure after this long without one starts the backoff again. */
const STABLE_MS = 10_000;

export interface Handling {
  readonly name: string;
  readonly prepare?: ((resource: UpcomingResource) => unknown) | undefined;
  readonly prepareTimeoutMs?: number | undefined;
  readonly run: (resource: OwnedResource, prepared: unknown) => unknown;
  readonly handoverTimeoutMs: number;
}

interface Running {
  readonly resource: OwnedResource;
  readonly meter: Meter;
  /** Resolves when the key may be released. */
  readonly finished: Promise<unknown>;
}

interface Slot {
  readonly id: string;
  readonly key: Uint8Array;
  isAssigned: boolean;
  /** A claim had an unknown outcome, so it may create the key at any later time in this session. */
  isUncertain: boolean;
  /** The handler or its preparation has failed in the current step. */
  hasFailed: boolean;
  /** The worker has prepared, and another worker has the key. */
  isPrepared: boolean;
  /** Interrupts the current step of the loop. While a handler runs, this is its signal. */
  step: AbortController;
  /** Set while the handler runs. */
  running: Running | undefined;
}

const isCancellation = (error: unknown, { reason }: AbortSignal): boolean =>
  error === reason ||
  (error instanceof RpcError ? error.code === Code.canceled : (error as Error | undefined)?.name === 'AbortError');

export class Holdings {
  readonly #context: Context;
  readonly #handling: Handling;
  readonly #commits: RepeatableCommits;
  readonly #slots = new Map<string, Slot>();
  readonly #health: Health;
  readonly #retries: Retries;
  readonly #onProgress: (id: string) => void;
  #isStopped = false;

  /** `onProgress` is called when the result of `progressOf` may have changed. */
  constructor(context: Context, handling: Handling, health: Health, onProgress: (id: string) => void) {
    this.#health = health;
    this.#onProgress = onProgress;
    this.#context = context;
    this.#handling = handling;
    this.#commits = sharedRepeatableCommits(context.connection);
    this.#retries = new Retries(context.connection.environment);
    void this.#auditRegularly();
  }

  /** The resources whose handlers are running and have not been told to finish. */
  get owned(): string[] {
    return [...this.meters.keys()];
  }

  /** The meters of the resources in `owned`. */
  get meters(): Map<string, Meter> {
    const meters = new Map<string, Meter>();
    for (const { id, running } of this.#slots.values())
      if (running?.resource.signal.aborted === false) meters.set(id, running.meter);
    return meters;
  }

  /** Whether no resource is assigned and no handler runs. */
  get isEmpty(): boolean {
    return [...this.#slots.values()].every(({ isAssigned, running }) => !isAssigned && running === undefined);
  }

  get(id: string): OwnedResource | undefined {
    const resource = this.#slots.get(id)?.running?.resource;
    return resource?.signal.aborted === false ? resource : undefined;
  }

  progressOf(id: string): Progress {
    const slot = this.#slots.get(id);
    const isPrepared = slot?.isPrepared === true && !slot.step.signal.aborted;
    return { token: this.get(id)?.token, error: this.#health.errorOf(id), isPrepared };
  }

  setAssigned(id: string, isAssigned: boolean): void {
    if (this.#isStopped) return;
    this.#health.setAssigned(id, isAssigned);
    const slot = this.#slots.get(id);
    if (slot === undefined) {
      if (isAssigned) void this.#loop(id);
    } else if (slot.isAssigned !== isAssigned) {
      slot.isAssigned = isAssigned;
      slot.step.abort(ownershipErrors.unassigned());
    }
  }

  /** Aborts all handlers with `reason`, and resolves when they have returned or timed out. The caller ends the session. */
  async stop(reason: unknown): Promise<void> {
    this.#isStopped = true;
    const slots = [...this.#slots.values()];
    for (const { step } of slots) step.abort(reason);
    await Promise.all(slots.map(({ running }) => running?.finished));
  }

  async #loop(id: string): Promise<void> {
    const { connection, layout, session } = this.#context;
    const key = anchorKey(keptBytes(layout.owner(id)), connection.namespace?.prefix);
    const slot: Slot = {
      id,
      key,
      isAssigned: true,
      isUncertain: false,
      hasFailed: false,
      isPrepared: false,
      step: new AbortController(),
      running: undefined,
    };
    this.#slots.set(id, slot);
    const isDone = (): boolean => this.#isStopped || session.signal.aborted || !(slot.isAssigned || slot.isUncertain);
    const wait = (failures: number): Promise<void> => this.#waitToRetry(slot, failures);
    const repetition = { ...this.#duringSession(), isDone, stableMs: STABLE_MS, wait };
    // The resource may be assigned again just after `repeat` has ended.
    while (!isDone()) await repeat(repetition, () => this.#step(slot));
    this.#slots.delete(id);
  }

  #step(slot: Slot): Promise<void> {
    slot.hasFailed = false;
    slot.step = new AbortController();
    return slot.isAssigned ? this.#acquire(slot) : this.#removeLateClaim(slot);
  }

  /** A loop that reports its failures, and ends with the session. */
  #duringSession(): Repetition {
    const { connection, session, report } = this.#context;
    const onFailure = (error: unknown): void => {
      if (!session.signal.aborted) report(error);
    };
    return { environment: connection.environment, signal: session.signal, onFailure };
  }

  /** A handler that keeps failing takes turns with the others that do. A change of the assignment ends the wait. */
  async #waitToRetry(slot: Slot, failures: number): Promise<void> {
    slot.step = new AbortController();
    if (this.#isStopped) return;
    const { signal } = slot.step;
    const keepsFailing = slot.hasFailed && failures > 0 && this.#health.errorOf(slot.id) !== undefined;
    await (keepsFailing ? this.#retries.turn(signal) : backOff(this.#context.connection, failures, signal));
  }

  /** A retry is sent alone, because a shared transaction fails if any of its partitions is unavailable. */
  #commit(txn: RepeatableTxn, isAlone: boolean): Promise<TxnResponse> {
    const { lease, signal } = this.#context.session;
    return this.#commits.add(txn, { signal }, isAlone ? 'alone' : lease);
  }

  /** Prepares, claims the key, runs the handler and releases the key. */
  async #acquire(slot: Slot): Promise<void> {
    const { id, step } = slot;
    const { connection, session } = this.#context;
    try {
      const prepared = this.#handling.prepare && (await this.#prepare(slot, this.#handling.prepare));
      const token = await this.#claimUntilInterrupted(slot);
      if (token === undefined) return;
      try {
        await takeTurn(connection.environment);
        if (!step.signal.aborted && session.alive) await this.#run(slot, token, prepared);
      } finally {
        await this.#release(slot, token);
      }
    } finally {
      // Whatever the preparation has opened must end, also if the handler never ran.
      if (!step.signal.aborted) step.abort(ownershipErrors.notAcquired());
      if (slot.isPrepared) this.#onProgress(id);
      slot.isPrepared = false;
    }
  }

  /** Resolves to the result of `prepare`, or to undefined as soon as the step is interrupted. */
  async #prepare(slot: Slot, prepare: (resource: UpcomingResource) => unknown): Promise<unknown> {
    const { id, step } = slot;
    const { prepareTimeoutMs = PREPARE_TIMEOUT_MS_DEFAULT } = this.#handling;
    await takeTurn(this.#context.connection.environment);
    let timer: ClientTimer | undefined;
    let isTimeout = false;
    const prepared = new Promise((resolve, reject) => {
      timer = this.#context.connection.environment.after(prepareTimeoutMs, () => {
        isTimeout = true;
        reject(ownershipErrors.prepareTimedOut(id, prepareTimeoutMs));
      });
      // A listener that is added to an aborted signal never runs, so what the preparation opens would stay open.
      Promise.resolve()
        .then(() => step.signal.aborted || prepare({ id, signal: step.signal }))
        .then(resolve, reject);
    });
    try {
      return await unlessAborted(prepared, step.signal);
    } catch (error) {
      if (step.signal.aborted) return undefined;
      this.#fail(slot, error, 0, isTimeout);
      throw error;
    } finally {
      timer?.cancel();
    }
  }

  /** A failed request must not end the step: the previous owner may already have stopped, relying on the preparation. */
  async #claimUntilInterrupted(slot: Slot): Promise<number | undefined> {
    const { session } = this.#context;
    const { signal } = slot.step;
    let token: number | undefined;
    const isDone = (): boolean => token !== undefined || signal.aborted || session.signal.aborted;
    await repeat({ ...this.#duringSession(), signal, isDone }, async (isRetry) => {
      while (!isDone()) token = await this.#claim(slot, isRetry);
    });
    return token;
  }

  /** Resolves to the token. If another worker has the key, it waits for a change and resolves to undefined. */
  async #claim(slot: Slot, isAlone: boolean): Promise<number | undefined> {
    const { id, key } = slot;
    const { lease } = this.#context.session;
    const success = [op.put(key, this.#handling.name, { lease })];
    const request = {
      compare: [when.missing(key)],
      success,
      failure: [op.get(key)],
      reserve: SpaceReserve.FULL_RESERVE,
    };
    const onUncertain = (): void => {
      slot.isUncertain = true;
    };
    const response = await this.#commit({ request, onUncertain }, isAlone);
    const revision = response.header?.revision ?? 0;
    if (response.succeeded) return revision;
    const existing = response.responses[0]?.responseRange?.kvs[0] as KeyValue;
    // An existing key with this session's lease comes from an earlier attempt, whose response was lost.
    if (existing.lease === lease) return existing.createRevision;
    if (existing.lease === 0n) await this.#removeUnleased(slot, existing);
    else {
      slot.isPrepared = this.#handling.prepare !== undefined;
      if (slot.isPrepared) this.#onProgress(id);
      await this.#nextChange(slot, revision);
    }
    return undefined;
  }

  /** No worker writes an owner key without a lease, and such a key would block its resource forever. */
  async #removeUnleased({ id, key }: Slot, { modRevision }: KeyValue): Promise<void> {
    const request = { compare: [when.modRevision(key, '=', modRevision)], success: [op.delete(key)] };
    const response = await this.#commit({ request }, true);
    if (response.succeeded) this.#context.report(ownershipErrors.ownerKeyWithoutLease(id));
  }

  /** Resolves when the step has been interrupted and the handler has returned. Rejects if the handler fails before. */
  async #run(slot: Slot, token: number, prepared: unknown): Promise<void> {
    const { id, key, step } = slot;
    const { connection, session, report } = this.#context;
    const { run, handoverTimeoutMs } = this.#handling;
    let failure: { readonly error: unknown } | undefined;
    const startedMs = connection.environment.nowMs();
    const meter = new Meter(startedMs);
    const resource = new OwnedResource(id, key, token, step.signal, session, meter, prepared);
    // The handler starts after `running` is set, because it may call `leave` at once.
    const returned = Promise.resolve()
      .then(() => run(resource, prepared))
      .catch((error: unknown) => {
        if (!step.signal.aborted) {
          failure = { error };
          this.#fail(slot, error, connection.environment.nowMs() - startedMs);
        } else if (!isCancellation(error, step.signal)) report(error);
      });
    const finished = new Promise<void>((resolve) => {
      whenAborted(step.signal, () => {
        // Without a session there is nothing left to release, and a timer would keep the process alive.
        if (session.signal.aborted) return resolve();
        const timer = connection.environment.after(handoverTimeoutMs, () => {
          report(ownershipErrors.handoverTimedOut(id, handoverTimeoutMs));
          finish();
        });
        const stopListening = whenAborted(session.signal, () => finish());
        const finish = (): void => {
          timer.cancel();
          stopListening();
          resolve();
        };
        void returned.then(finish);
      });
    });
    slot.running = { resource, meter, finished };
    slot.isPrepared = false;
    this.#health.started(id, step.signal);
    if (this.#health.errorOf(id) !== undefined) this.#retries.started(step.signal);
    this.#onProgress(id);
    whenAborted(step.signal, () => this.#onProgress(id));
    await finished;
    slot.running = undefined;
    if (failure !== undefined) throw failure.error;
  }

  #fail(slot: Slot, error: unknown, ranMs: number, isTimeout = false): void {
    slot.hasFailed = true;
    this.#health.failed(slot.id, error, ranMs, isTimeout);
    if (ranMs <= STABLE_MS) this.#retries.failed(ranMs);
    slot.step.abort(ownershipErrors.handlerFailed(error));
    this.#onProgress(slot.id);
  }

  /**
   * Deletes the key if it still has this token, so that a delayed attempt cannot delete a later owner's key. It retries
   * until that is confirmed: a claim in between could adopt a key that is about to be deleted.
   */
  async #release({ key }: Slot, token: number): Promise<void> {
    const request = { compare: [when.held({ key, token })], success: [op.delete(key)] };
    let isReleased = false;
    await repeat({ ...this.#duringSession(), isDone: () => isReleased }, async (isRetry) => {
      await this.#commit({ request }, isRetry);
      isReleased = true;
    });
  }

  /** A claim that is applied after its resource has moved on would block the next owner for the rest of the session. */
  async #removeLateClaim(slot: Slot): Promise<void> {
    const { kv, session } = this.#context;
    const { responses, header } = await kv.txn().do(op.get(slot.key)).commit({ signal: session.signal });
    const existing = responses[0]?.responseRange?.kvs[0];
    if (existing?.lease === session.lease) await this.#release(slot, existing.createRevision);
    else await this.#nextChange(slot, header?.revision ?? 0);
  }

  /** Resolves when the key changes after `revision`, when that is no longer known, or when the step is interrupted. */
  async #nextChange({ key, step }: Slot, revision: number): Promise<void> {
    await firstEvent(this.#context.watches.key(key, { startRevision: revision + 1, signal: step.signal }));
  }

  async #auditRegularly(): Promise<void> {
    const { connection, session, report } = this.#context;
    while (!session.signal.aborted) {
      try {
        await pause(connection.environment, AUDIT_EVERY_MS, session.signal);
        await this.#audit();
      } catch (error) {
        if (!session.signal.aborted) report(error);
      }
    }
  }

  /**
   * Restarts the resources whose owner keys were deleted, for example with the rest of their data. Their guards would
   * fail forever. One request lists the keys of the lease, which costs much less than a watch on each key.
   */
  async #audit(): Promise<void> {
    const { connection, kv, session } = this.#context;
    const { lease: ID, signal } = session;
    const held = [...this.#slots.values()].flatMap(({ id, key, step, running }) =>
      running ? [{ id, key, step, token: running.resource.token }] : [],
    );
    if (held.length === 0) return;
    const { keys } = await connection.unary(LeaseService.leaseTimeToLive, { ID, keys: true }, 'read', { signal });
    const attached = new Set(keys.map(nameOf));
    for (const { id, key, step, token } of held) {
      if (attached.has(nameOf(key)) || step.signal.aborted) continue;
      // The list of keys is not linearizable.
      const found = await kv.get(key, { signal });
      if (found?.createRevision !== token) step.abort(ownershipErrors.ownerKeyDeleted());
      else if (found.lease === 0n) {
        // The key was overwritten, so its guard would outlast the session.
        step.abort(ownershipErrors.ownerKeyWithoutLease(id));
        this.#context.report(step.signal.reason);
      }
    }
  }
}
