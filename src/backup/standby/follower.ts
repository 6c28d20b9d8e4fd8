// Copies the source for as long as this member leads the standby's partition, and retries after failures.

import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { Code, errors, messageOf, RpcError } from '../../errors.js';
import { shortageAmong } from '../../kv/held-history.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import type { Runtime } from '../../runtime/ports.js';
import { AGAIN, type Attempt, retry } from '../../runtime/retry.js';
import { PositionReports } from '../changes/position-reports.js';
import type { ChangeSource, Copied } from '../changes/source.js';
import { checkTrail, DivergenceError, type Trail, wentBack } from '../changes/trail.js';
import type { Copier, StandbyServices } from './copier.js';
import { firstLoad } from './first-load.js';
import type { SourceControl } from './source-control.js';

/** The cluster that a standby follows. */
export interface StandbySource {
  /** Shown in the status. */
  readonly urls: readonly string[];
  /** Connects anew. The caller closes the result. */
  open(signal: AbortSignal): Promise<ChangeSource>;
  /** Connects anew, for a promotion. The caller closes the result. Without it, keep-alives are not detected. */
  control?(clusterId: bigint): Promise<SourceControl>;
}

export interface SourceFinder {
  /** Rejects with RpcError if this member cannot tell where the source is. */
  find(signal: AbortSignal): Promise<StandbySource>;
  /** X1: stores the epoch of the source, once the standby is bound to it and before it copies anything. */
  learnEpoch(source: StandbySource, signal: AbortSignal): Promise<void>;
}

const RETRY_MS_MIN = 200;
const RETRY_MS_MAX = 5_000;
/** The pause after a failure that needs the operator. An attempt may download a whole snapshot. */
export const DIVERGED_RETRY_MS = 60_000;
/** How many times longer than an attempt that lacked space the pause after it is. */
const REFUSED_PAUSE_RATIO = 4;

/** A source such as etcd sends its users only once the stream has caught up, so a second stream begins there. */
async function withUsersAhead(batch: ChangeBatch, source: ChangeSource, signal: AbortSignal): Promise<ChangeBatch> {
  if (batch.usersAhead !== undefined || batch.sourceRevision <= batch.after) return batch;
  for await (const { users } of source.follow(batch.sourceRevision, signal))
    if (users !== undefined) return { ...batch, usersAhead: users };
  throw errors.contextCanceled();
}

export class Follower {
  readonly copier: Copier;
  readonly #finder: SourceFinder;
  readonly #runtime: Runtime;
  readonly #services: StandbyServices;
  readonly #positions: PositionReports;
  readonly #reload: (signal: AbortSignal) => Promise<void>;
  #running: AbortController | undefined;
  /** Where the source was last reached. */
  #reached: StandbySource | undefined;
  /** The monotonic time at which the standby last had everything; undefined if it has not in this term. */
  #currentAtMs: number | undefined;
  readonly #createdAtMs: number;
  /** The end of the standby's timeline, if it ends at the standby's revision. */
  #trail: Trail | undefined;
  /** The newest revision that the source has reported in this term. */
  sourceRevision = 0;
  /** As of the last connection to the source. */
  isSourceEncrypted = false;
  /** Why copying has stopped. Empty while it works. */
  problem = '';
  /** Why copying cannot continue until an operator acts. Empty otherwise. */
  obstacle = '';

  constructor(
    copier: Copier,
    finder: SourceFinder,
    services: StandbyServices,
    reload: (signal: AbortSignal) => Promise<void>,
  ) {
    const { runtime } = services;
    this.#services = services;
    this.#positions = new PositionReports(runtime.clock);
    this.#reload = reload;
    this.copier = copier;
    this.#finder = finder;
    this.#runtime = runtime;
    this.#createdAtMs = runtime.clock.monotonicMs();
  }

  get lag(): { readonly ms: number; readonly revisions: number } {
    const { clock } = this.#runtime;
    const { revision, standby } = this.copier.partition.store;
    const sinceMs = clock.monotonicMs() - (this.#currentAtMs ?? this.#createdAtMs);
    // A new leader knows only the source's time of the last change, which is an upper bound if their clocks agree.
    const isNew = this.#currentAtMs === undefined && standby.timeMs > 0;
    const ms = isNew ? Math.max(sinceMs, clock.wallMs() - standby.timeMs) : sinceMs;
    return { ms: Math.max(0, Math.round(ms)), revisions: Math.max(0, this.sourceRevision - revision) };
  }

  /** Forgets an earlier period as a standby. Call it when the cluster has served until now. */
  reset(): void {
    this.#currentAtMs = this.#runtime.clock.monotonicMs();
    this.#trail = undefined;
    this.copier.layout.reset();
    this.sourceRevision = 0;
    this.problem = '';
    this.obstacle = '';
  }

  start(): void {
    if (this.#running !== undefined) return;
    this.#running = new AbortController();
    void this.#run(this.#running.signal);
  }

  stop(): void {
    this.#running?.abort();
    this.#running = undefined;
  }

  /** Ends the long pause after an obstacle whose cause has gone. */
  retryNow(): void {
    if (this.#running === undefined || this.problem === '') return;
    this.stop();
    this.problem = '';
    this.obstacle = '';
    this.start();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { copier } = this;
    const { standby } = copier.partition.store;
    const { logger, clock } = this.#runtime;
    const attempt: Attempt<undefined> = async (pause) => {
      const beganMs = clock.monotonicMs();
      try {
        await copier.roles.align();
        if (!standby.isReadOnly) return;
        await this.withSource(signal, async (source) => {
          const report = (revision: number, isShortOfSpace = false): void =>
            this.#positions.report(source, { ...this.#holder, revision, isShortOfSpace }, signal);
          if (standby.phase === StandbyPhase.loading) {
            this.problem = '';
            const { reloads } = standby.failover;
            logger.info({ revision: this.sourceRevision, reloads }, 'standby: loading a snapshot of the source');
            if (reloads) report(this.sourceRevision);
            // An interrupted first load can continue only if the source has compacted nothing since.
            await (reloads ? this.#reload(signal) : firstLoad(copier, source, signal, () => report(0)));
            logger.info({ revision: copier.partition.store.revision, reloads }, 'standby: the first load is complete');
          }
          let hasUsers = false;
          for await (const batch of this.changes(source, signal)) {
            await this.copy(hasUsers ? batch : await withUsersAhead(batch, source, signal), source, signal);
            hasUsers = true;
            report(this.#neededAfter, this.#isShortOfSpace);
            pause.ms = RETRY_MS_MIN;
          }
        });
      } catch (error) {
        if (signal.aborted) return;
        if (this.problem !== messageOf(error))
          logger.warn({ error: messageOf(error) }, 'standby: copying the source failed; retrying');
        this.problem = messageOf(error);
        if (error instanceof RpcError && error.code === Code.dataLoss) {
          this.obstacle = this.problem;
          pause.ms = DIVERGED_RETRY_MS;
        } else if (errors.spoolFull.is(error) || copier.layout.obstacle !== '') {
          // The attempt may have read a whole snapshot before it was refused.
          pause.ms = Math.max(pause.ms, REFUSED_PAUSE_RATIO * (clock.monotonicMs() - beganMs));
        }
      }
      return AGAIN;
    };
    await retry(this.#runtime, { pauseMs: RETRY_MS_MIN, pauseMsMax: RETRY_MS_MAX }, attempt, { signal });
  }

  get #holder(): Pick<Copied, 'name' | 'isStandby'> {
    return { name: this.#services.clusterId.toString(16), isStandby: true };
  }

  /** Tells the source that its compactions need not wait for this cluster any more. The follower must be stopped. */
  async releaseSource(signal: AbortSignal): Promise<void> {
    const source = await this.#reached?.open(signal);
    try {
      await source?.noteCopied?.({ ...this.#holder, revision: Number.MAX_SAFE_INTEGER }, signal);
    } finally {
      await source?.close();
    }
  }

  /** Never while it catches up, because it then needs the held history itself. The leader keeps the reports current. */
  get #isShortOfSpace(): boolean {
    const { router, space } = this.#services;
    const running = [...router.system.store.memberTable.members.keys()].filter((id) => space.reports.isUp(id));
    return this.lag.revisions === 0 && shortageAmong(space, running) !== undefined;
  }

  /** The standby repeats its source's compactions, so the source must also wait for the standby's own backups. */
  get #neededAfter(): number {
    const backups = this.#services.holds?.all.filter(({ isStandby }) => !isStandby) ?? [];
    return Math.min(this.copier.partition.store.revision, ...backups.map(({ revision }) => revision));
  }

  /** Like `withSource`, for a promotion. */
  withControl<T>(
    signal: AbortSignal,
    use: (source: ChangeSource, control: SourceControl | undefined, revision: number) => Promise<T>,
  ): Promise<T> {
    return this.withSource(signal, async (source, revision, found) => {
      const control = await found.control?.(this.copier.partition.store.standby.source);
      return use(source, control, revision).finally(() => control?.close());
    });
  }

  /** Connects to the source, checks its identity, and runs `use` with the source's current revision. */
  async withSource<T>(
    signal: AbortSignal,
    use: (source: ChangeSource, revision: number, found: StandbySource) => Promise<T>,
  ): Promise<T> {
    await this.copier.checkNotDiverged();
    const found = await this.#finder.find(signal);
    const source = await found.open(signal);
    try {
      const status = await source.status(signal);
      signal.throwIfAborted();
      await this.copier.bind(status);
      this.#reached = found;
      await this.#finder.learnEpoch(found, signal);
      await this.copier.idle();
      this.sourceRevision = status.revision;
      this.isSourceEncrypted = Boolean(status.encryptionKey);
      return await use(source, status.revision, found);
    } finally {
      await source.close();
    }
  }

  /** The source's changes after the standby's revision. Throws when `signal` aborts. `isCompared`: the timelines are known to agree. */
  async *changes(
    source: ChangeSource,
    signal: AbortSignal,
    isCompared = false,
  ): AsyncGenerator<ChangeBatch, void, void> {
    const { store } = this.copier.partition;
    try {
      const trail = this.#trail?.revision === store.revision ? this.#trail : await this.copier.trail();
      this.#trail = trail;
      const check = (): Promise<boolean> => checkTrail(source, trail, signal);
      if (!isCompared) await check();
      for await (const batch of source.follow(trail.revision, signal, check)) {
        signal.throwIfAborted();
        trail.add(batch);
        yield batch;
      }
    } catch (error) {
      throw await this.#explained(error, source, signal);
    }
    throw errors.contextCanceled();
  }

  /** Rejects as `changes` would, without disturbing it. */
  async checkContinues(source: ChangeSource, signal: AbortSignal): Promise<void> {
    try {
      const trail = await this.copier.trail();
      await checkTrail(source, trail, signal);
      for await (const _ of source.follow(trail.revision, signal)) break;
    } catch (error) {
      throw await this.#explained(error, source, signal);
    }
  }

  /** Tells a source that is too far ahead from one that has lost data, and records the latter. */
  async #explained(error: unknown, source: ChangeSource, signal: AbortSignal): Promise<unknown> {
    const { revision } = this.copier.partition.store;
    let cause = errors.futureRevision.is(error) ? wentBack(revision) : error;
    if (errors.compacted.is(error)) {
      const { recoveredRevision = 0 } = await source.status(signal);
      if (recoveredRevision <= revision)
        return errors.standbyBehind(`the source has compacted the changes after revision ${revision}`);
      cause = new DivergenceError('the source has recovered partitions that had lost their quorum');
    }
    // A rejoin may have bound the standby to another source meanwhile.
    if (!(cause instanceof DivergenceError) || signal.aborted) return cause;
    await this.copier.markDiverged();
    return errors.standbyDiverged(cause.message);
  }

  async copy(batch: ChangeBatch, source?: ChangeSource, signal?: AbortSignal): Promise<void> {
    const receivedAtMs = this.#runtime.clock.monotonicMs();
    this.sourceRevision = Math.max(this.sourceRevision, batch.sourceRevision, batch.revision);
    await this.copier.copy(batch, source, signal);
    if (batch.revision >= batch.sourceRevision) this.#currentAtMs = receivedAtMs;
    if (this.problem !== '') this.#runtime.logger.info({ revision: batch.revision }, 'standby: copying has resumed');
    this.obstacle = '';
    this.problem = '';
  }
}
