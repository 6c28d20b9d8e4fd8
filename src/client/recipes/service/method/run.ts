// One run of a method: its attempt, its timeout, and its waits for the store.

import { types } from 'node:util';
import { serviceErrors } from '../../../../errors/service.js';
import { unlessAborted, whenAborted } from '../../../base/cancellation.js';
import { type CallMetadata, type ClientEnvironment, type ClientTimer, wallMs } from '../../../base/environment.js';
import { isTransient } from '../../../base/timing.js';
import type { Codec } from '../../../collection/codec.js';
import { internalsOf, type OuterAttempt } from '../../../stm/internals.js';
import { isRevisionMissing } from '../../../stm/misuse.js';
import { StmAttempt } from '../../../stm/stm.js';
import type { StmPart } from '../../../stm/write-set.js';
import type { Call } from '../cell/call.js';
import type { Schedule } from '../cell/schedule.js';
import type { Memory } from '../reads/memory.js';
import type { CellKeys } from '../stored/keys.js';
import { encodeValue } from '../stored/results.js';
import { SLOW_MS } from '../worker/places.js';
import type { LaneAccess } from '../worker/serving.js';
import { type Misplaced, NONE_MISPLACED } from './misplaced.js';
import { withoutDirectWrites } from './scope.js';
import { type Size, StateUse } from './state-use.js';

/** A run that times out after one read has taken this long, or half of its time, has met an outage. */
const SLOW_READ_MS = 1_000;

/** The cell as the runs of one batch see it. */
export interface RunningCell extends OuterAttempt {
  readonly lane: LaneAccess;
  /** It does not change during the runs. */
  readonly memory: Memory;
  readonly schedule: Schedule;
  readonly misplaced: Misplaced;
  readonly codecs: Map<string, Codec<unknown>>;
  /** The size of the state, and the number of new timers, with the writes of the earlier runs. */
  readonly size: Size;
  readonly addedTimers: number;
}

/** A run whose method has returned. Its writes are those of its `tx`. */
export interface Success {
  readonly result: Uint8Array;
  readonly parts: readonly StmPart[];
}

const RUN = Symbol('run');

/** Shared by all objects. A getter in an object literal would be created anew each time, and keep its run from dying young. */
const LAZY_SIGNAL: PropertyDescriptor = {
  get(this: { readonly [RUN]: Run }): AbortSignal {
    return this[RUN].signal;
  },
  enumerable: true,
  configurable: true,
};

/** Gives `target` the `signal` of the run, which is created only if it is used. Most runs need none. */
function withSignalOf<T extends object>(run: Run, target: T): T & { readonly signal: AbortSignal } {
  (target as { [RUN]?: Run })[RUN] = run;
  return Object.defineProperty(target, 'signal', LAZY_SIGNAL) as T & { readonly signal: AbortSignal };
}

export class Run {
  readonly call: Call;
  readonly tx: StmAttempt;
  /** The method's clock. */
  readonly now: number;
  readonly use: StateUse;
  /** By how many timers it and the earlier runs have enlarged the cell. */
  addedTimers: number;
  /** The trace context of the run. */
  trace: CallMetadata = {};
  hasTimedOut = false;
  deletesCell = false;
  /** The error of a read that has failed for an outage, or the timeout if a slow read has caused it. */
  outage: unknown;
  readonly #cell: RunningCell;
  readonly #environment: ClientEnvironment;
  #abort: AbortController | undefined;
  /** Set once the run was stopped. */
  #stop: { readonly reason: unknown } | undefined;
  /** The beginning of each read that is in flight. */
  #reads: Map<object, number> | undefined;
  #longestReadMs = 0;
  #hasMissedRevision = false;
  #checks: Map<string, Promise<Misplaced>> | undefined;

  constructor(cell: RunningCell, call: Call) {
    const { connection, kv } = cell.lane.serving;
    this.call = call;
    this.#cell = cell;
    this.#environment = connection.environment;
    // The clock may have been set back since the timer was found due.
    this.now = Math.max(wallMs(this.#environment), call.dueMs ?? 0);
    this.use = new StateUse(cell.size);
    this.addedTimers = cell.addedTimers;
    this.tx = new StmAttempt(kv, withSignalOf(this, {}), [], cell);
  }

  /** Aborts if the lane is lost, or the method times out. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.#stop !== undefined) this.#abort.abort(this.#stop.reason);
    return this.#abort.signal;
  }

  /** The store no longer has the revision of one of its reads, or a collection refuses it. A new batch does not need it. */
  get hasLostRevision(): boolean {
    return this.#hasMissedRevision || internalsOf(this.tx).misuse.hasLostSnapshot;
  }

  /** Settles like `read`, and notes whether it has met an outage. A method that has set its own timeout expects that. */
  async awaitStore<T>(read: T | Promise<T>, hasOwnTimeout = false): Promise<T> {
    if (!types.isPromise(read)) return read;
    const beganMs = this.#environment.nowMs();
    this.#reads ??= new Map();
    if (!hasOwnTimeout) this.#reads.set(read, beganMs);
    try {
      return await unlessAborted(read as Promise<T>, this.signal);
    } catch (error) {
      if (this.#stop === undefined && !hasOwnTimeout && isTransient(error)) this.outage = error;
      this.#hasMissedRevision ||= isRevisionMissing(error);
      throw error;
    } finally {
      if (this.#reads.delete(read))
        this.#longestReadMs = Math.max(this.#longestReadMs, this.#environment.nowMs() - beganMs);
    }
  }

  /** For another cell. */
  async misplacedIn(keys: CellKeys): Promise<Misplaced> {
    const { places } = this.#cell.lane.serving;
    if (places.isKnownAsRight(keys)) return NONE_MISPLACED;
    this.#checks ??= new Map();
    return await this.#checks.getOrInsertComputed(keys.cell, () => this.awaitStore(places.check(keys, this.signal)));
  }

  /** Calls the method, and prepares what it has included. Rejects as soon as the lane is lost or the call's time is up. */
  perform(context: object, method: (context: object) => unknown): Promise<Success> {
    const beganMs = this.#environment.nowMs();
    return new Promise((resolve, reject) => {
      let hasEnded = false;
      let stopWatching: (() => void) | undefined;
      const end = (): void => {
        hasEnded = true;
        stopWatching?.();
      };
      // Most runs end within their tick, and need neither a timer nor a listener.
      this.#environment.defer(() => {
        if (!hasEnded) stopWatching = this.#watch(beganMs, reject);
      });
      this.#act(withSignalOf(this, context), method).then(
        (success) => {
          end();
          resolve(success);
        },
        (error: unknown) => {
          end();
          reject(error);
        },
      );
    });
  }

  /** Stops the run when the lane is lost or its time is up, unless the returned function is called before. */
  #watch(beganMs: number, reject: (reason: unknown) => void): () => void {
    const { serving, watch, places } = this.#cell.lane;
    const environment = this.#environment;
    const stop = (reason: unknown): void => {
      end();
      this.#stop = { reason };
      this.#abort?.abort(reason);
      reject(reason);
    };
    const limitMs = serving.timeoutMs - this.call.runMs;
    const after = (ms: number, fn: () => void): ClientTimer =>
      environment.after(Math.max(0, Math.ceil(beganMs + ms - environment.nowMs())), fn);
    const timeOut = (): void => stop(this.#timedOut());
    let takePlaceBack: (() => void) | undefined;
    const slowDown = (): void => {
      takePlaceBack = places.lend();
      timer = after(limitMs, timeOut);
    };
    let timer = limitMs > SLOW_MS ? after(SLOW_MS, slowDown) : after(limitMs, timeOut);
    const stopListening = whenAborted(watch.signal, () => stop(watch.signal.reason));
    const end = (): void => {
      timer.cancel();
      stopListening();
      takePlaceBack?.();
      takePlaceBack = undefined;
    };
    if (watch.signal.aborted) stop(watch.signal.reason);
    return end;
  }

  #timedOut(): Error {
    const { timeoutMs } = this.#cell.lane.serving;
    const error = serviceErrors.methodTimedOut(this.call.method, timeoutMs);
    const nowMs = this.#environment.nowMs();
    const [oldestMs = nowMs] = this.#reads?.values() ?? [];
    if (Math.max(this.#longestReadMs, nowMs - oldestMs) >= Math.min(SLOW_READ_MS, timeoutMs / 2)) this.outage ??= error;
    this.hasTimedOut = true;
    return error;
  }

  async #act(context: object, method: (context: object) => unknown): Promise<Success> {
    const { laterWrites } = this.call;
    const attempt = internalsOf(this.tx);
    const value = await attempt.act(this.#cell.lane.serving.connection, () =>
      withoutDirectWrites('method', laterWrites.nextRun(), () => method(context)),
    );
    attempt.misuse.fixWrites();
    const result = encodeValue(value);
    const { validations, included } = attempt.writes;
    for (const validate of validations) await validate();
    if (included.length === 0) return { result, parts: [] };
    const options = { signal: this.signal };
    const parts = included.map((part) => withoutDirectWrites('method', laterWrites.nextRun(), () => part(options)));
    return { result, parts: await Promise.all(parts) };
  }
}
