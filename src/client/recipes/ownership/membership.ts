// A worker's membership in its group during one session. Every worker watches the list of workers and its own
// assignments. Only the two oldest watch the whole group.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { SpaceReserve } from '../../../../proto/gen/rpc.js';
import { ownershipErrors } from '../../../errors/ownership.js';
import { Code, RpcError } from '../../../errors.js';
import { whenAborted } from '../../base/cancellation.js';
import { wallMs } from '../../base/environment.js';
import type { Sync } from '../../base/sync.js';
import { pause } from '../../base/timing.js';
import { op, when } from '../../kv/txn.js';
import { type CacheChange, NearCache } from '../../watch/near-cache.js';
import { commitRepeatable } from '../shared/commits.js';
import type { Context } from './context.js';
import { Coordinator, type Registration } from './coordinator.js';
import { Health } from './health.js';
import { type Handling, Holdings } from './holdings.js';
import { workerIdOf } from './layout.js';
import { LoadSampler } from './meter.js';
import { Publisher } from './publisher.js';
import {
  checkWorkers,
  decodeWorker,
  encodeLoads,
  encodeProgress,
  encodeWorker,
  type Offer,
  type Phase,
  servesLanes,
} from './records.js';
import { HEDGE_AFTER_MS, successionMs } from './timeouts.js';

export interface MemberSettings extends Handling, Offer {
  readonly joinDelayMs: number;
  readonly loadEveryMs: number;
  /** The application's limit on how long `leave` waits for the next owners to prepare. */
  readonly successionMsMax?: number | undefined;
  /** Called for each session once the worker is registered. `signal` aborts when the membership begins to end. */
  readonly onJoined?: ((context: Context, signal: AbortSignal) => void) | undefined;
}

/** The oldest worker coordinates, and the next one is its standby. */
const COORDINATORS = 2;
/** How often a draining worker looks at its own state. */
export const DRAINED_POLL_MS = 50;

/** States: new; started; ending (`signal` has aborted, and handlers are finishing); ended (the session is closed). */
export class Membership {
  readonly holdings: Holdings;
  readonly #context: Context;
  readonly #id: string;
  readonly #settings: MemberSettings;
  readonly #health: Health;
  readonly #publisher: Publisher;
  readonly #ending = new AbortController();
  #assignments: NearCache | undefined;
  #workers: NearCache | undefined;
  #isJoining = false;
  #isDraining = false;
  #coordinator: Coordinator | undefined;
  #ended: Promise<void> | undefined;

  constructor(context: Context, settings: MemberSettings) {
    this.#context = context;
    this.#settings = settings;
    this.#id = workerIdOf(context.session.lease);
    this.#publisher = new Publisher(context, this.signal);
    const onProgress = (resource: string): void => this.#publishProgress(resource);
    this.#health = new Health(context.connection.environment, this.signal, onProgress, () => this.#publishPhase());
    this.holdings = new Holdings(context, settings, this.#health, onProgress);
    const { signal } = context.session;
    whenAborted(signal, () => this.#endInBackground(signal.reason));
  }

  /** Aborts when the membership begins to end. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** The states of the caches through which a started membership follows its group. */
  get parts(): Sync[] {
    return [this.#assignments, this.#workers].flatMap((cache) => cache?.sync ?? []);
  }

  /** Registers the worker. If this rejects, the caller must call `end`. */
  async start(): Promise<void> {
    const { connection, kv, watches, layout, session } = this.#context;
    const { signal } = this;
    const options = { signal, onError: (error: unknown) => this.#refused(error) };
    // The assignments are watched before any can exist.
    const assignments = await NearCache.open(connection, kv, watches, layout.assignment(this.#id), options);
    this.#assignments = assignments;
    assignments.onChange((changes) => this.#assign(changes));
    const joiningMs = await this.#joiningMs();
    this.#isJoining = joiningMs > 0;
    const key = layout.worker(this.#id);
    const success = [op.put(key, this.#value, { lease: session.lease })];
    const response = await commitRepeatable(
      connection,
      { compare: [when.missing(key)], success, failure: [op.get(key)], reserve: SpaceReserve.FULL_RESERVE },
      signal,
    );
    const token = response.responses[0]?.responseRange?.kvs[0]?.createRevision ?? response.header?.revision ?? 0;
    const workers = await NearCache.open(connection, kv, watches, layout.workers, options);
    this.#workers = workers;
    checkWorkers(workers.values());
    if (this.#settings.service === undefined && workers.get(layout.fence)) throw ownershipErrors.groupHasService();
    workers.onChange(() => this.#review(workers, { key, token }));
    this.#review(workers, { key, token });
    void this.#reportLoads();
    this.#settings.onJoined?.(this.#context, signal);
    if (this.#isJoining) void this.#finishJoining(joiningMs);
  }

  /** After a crash, the worker's former session may still exist. Its resources come back when it ends, so others must not. */
  async #joiningMs(): Promise<number> {
    const { kv, layout } = this.#context;
    const { name, joinDelayMs, restartDelayMs } = this.#settings;
    if (restartDelayMs <= joinDelayMs) return joinDelayMs;
    const { kvs } = await kv.prefix(layout.workers, { signal: this.signal });
    return kvs.some(({ value }) => decodeWorker(value).name === name) ? restartDelayMs : joinDelayMs;
  }

  async #finishJoining(afterMs: number): Promise<void> {
    await pause(this.#context.connection.environment, afterMs, this.signal).catch(() => {});
    this.#isJoining = false;
    this.#publishPhase();
  }

  /** Asks the coordinator to move all resources away. */
  drain(): void {
    this.#isDraining = true;
    this.#publishPhase();
  }

  /** Whether the group knows that the worker is draining, and has taken all its resources. */
  get isDrained(): boolean {
    const own = this.#workers?.get(this.#context.layout.worker(this.#id));
    return own !== undefined && decodeWorker(own.value).phase === 'draining' && this.holdings.isEmpty;
  }

  get #value(): string {
    const healthy: Phase = this.#isJoining ? 'joining' : 'active';
    return encodeWorker(this.#settings, this.#isDraining ? 'draining' : (this.#health.phase ?? healthy));
  }

  /** A worker of 0.6.0 would take a lane for a cell, so the workers of a service ignore it. */
  #isPeer({ lease, value }: KeyValue): boolean {
    return lease !== 0n && (this.#settings.service === undefined || servesLanes(value));
  }

  get #peers(): KeyValue[] {
    return [...(this.#workers?.values() ?? [])].filter((worker) => this.#isPeer(worker));
  }

  #publishPhase(): void {
    this.#publisher.review(this.#workers, this.#context.layout.worker(this.#id), () => this.#value);
  }

  #publishProgress(resource: string): void {
    const key = this.#context.layout.assignment(this.#id, resource);
    this.#publisher.review(this.#assignments, key, () => encodeProgress(this.holdings.progressOf(resource)));
  }

  /** All workers sample at the same times of day, so that a change of the whole group's load does not look like an imbalance. */
  async #reportLoads(): Promise<void> {
    const { connection, layout, session, report } = this.#context;
    const { loadEveryMs } = this.#settings;
    const { signal } = this;
    const sampler = new LoadSampler(loadEveryMs);
    while (!signal.aborted) {
      try {
        // A timer that fires slightly early must not cause a second sample.
        const leftMs = loadEveryMs - (wallMs(connection.environment) % loadEveryMs);
        await pause(connection.environment, leftMs < loadEveryMs / 2 ? leftMs + loadEveryMs : leftMs, signal);
        const loads = sampler.sample(this.holdings.meters, connection.environment.nowMs());
        if (loads === undefined) continue;
        const put = op.put(layout.loads(this.#id), encodeLoads(loads), { lease: session.lease });
        await commitRepeatable(connection, { success: [put], reserve: SpaceReserve.FULL_RESERVE }, signal);
        sampler.stored(loads);
      } catch (error) {
        if (!signal.aborted) report(error);
      }
    }
  }

  #assign(changes: readonly CacheChange[]): void {
    for (const { key, kv } of changes) {
      const parsed = this.#context.layout.parse(key);
      if (parsed?.kind !== 'assignment') continue;
      this.holdings.setAssigned(parsed.resource, kv !== undefined);
      this.#publishProgress(parsed.resource);
    }
  }

  #review(workers: NearCache, self: Registration): void {
    if (workers.get(self.key)?.createRevision !== self.token) {
      this.#endInBackground(ownershipErrors.workerKeyDeleted());
      return;
    }
    this.#publishPhase();
    if (this.#coordinator !== undefined) return;
    const older = this.#peers.filter(({ createRevision }) => createRevision < self.token);
    if (older.length >= COORDINATORS) return;
    this.#coordinator = new Coordinator(this.#context, self, this.signal, (worker) => this.#isPeer(worker));
    void this.#coordinator.run();
  }

  /** A worker that may not read its assignments gives up its session, so that its resources move to workers that may. */
  #refused(error: unknown): void {
    if (error instanceof RpcError && error.code === Code.permissionDenied) this.#endInBackground(error);
    else this.#context.report(error);
  }

  #endInBackground(reason: unknown): void {
    this.end(reason).catch(this.#context.report);
  }

  /** Like `end`, but the resources are served until their next owners have prepared. */
  async leave(reason: unknown): Promise<void> {
    const { environment } = this.#context.connection;
    const beganMs = environment.nowMs();
    let checkAtMs = beganMs + this.#settings.handoverTimeoutMs;
    while (environment.nowMs() < beganMs + this.#successionMs) {
      if (environment.nowMs() >= checkAtMs) {
        if (!(await this.#isAnyMoving().catch(() => false))) break;
        checkAtMs = environment.nowMs() + HEDGE_AFTER_MS;
      }
      this.drain();
      await pause(environment, DRAINED_POLL_MS, this.signal).catch(() => {});
    }
    return this.end(reason);
  }

  /** How long the next owners may take to prepare. With a restart delay, the resources wait for this worker instead. */
  get #successionMs(): number {
    const { restartDelayMs, successionMsMax } = this.#settings;
    if (this.signal.aborted || (restartDelayMs > 0 && !this.#isDraining) || !this.#assignments?.size) return 0;
    const waits = this.#peers.map(({ lease, value }) => {
      const { prepares, prepareTimeoutMs, phase } = decodeWorker(value);
      const isSuccessor = lease !== this.#context.session.lease && (phase === 'active' || phase === 'joining');
      return isSuccessor && prepares ? (successionMsMax ?? successionMs(prepareTimeoutMs)) : 0;
    });
    return Math.max(0, ...waits);
  }

  /** Whether another worker is preparing for one of this worker's resources. None is if all are full or drained. */
  async #isAnyMoving(): Promise<boolean> {
    const { kv, layout } = this.#context;
    const options = { keysOnly: true, signal: this.signal, timeoutMs: HEDGE_AFTER_MS };
    for await (const { key } of kv.scan(layout.assignments, options)) {
      const other = layout.parse(key);
      if (other?.kind === 'assignment' && other.worker !== this.#id && this.holdings.get(other.resource)) return true;
    }
    return false;
  }

  /** Hands over all resources and closes the session. Rejects with RpcError if the revocation of its lease is not confirmed. */
  end(reason: unknown): Promise<void> {
    if (this.#ended !== undefined) return this.#ended;
    const { connection, layout, session } = this.#context;
    // Abort listeners may call this method again, so the promise is stored before any of them runs.
    const handlers = Promise.withResolvers<void>();
    this.#ended = handlers.promise.then(() => session.close());
    this.#ending.abort(reason);
    handlers.resolve(this.holdings.stop(reason));
    // Without the worker's key, each resource moves as soon as its own handler returns. If the deletion fails, they all
    // move when the session is closed.
    const leave = { success: [op.delete(layout.worker(this.#id))] };
    if (!session.signal.aborted) commitRepeatable(connection, leave, session.signal).catch(() => {});
    return this.#ended;
  }
}
