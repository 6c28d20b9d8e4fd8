// Decides whether a member's disks are slow, stalled or full (docs/design/operation.md).
//
// It counts checks instead of reading a clock, so a paused process does not blame its disk, and a write costs nothing.

import type { NodeConfig } from '../config.js';
import { limits } from '../limits.js';
import { DiskFullError, isFull } from '../runtime/io-errors.js';
import type { Logger, SpaceReserve } from '../runtime/ports.js';
import type { WriteProgress } from './storage-types.js';
import { WriteTimes } from './write-times.js';

export type StoreName = 'log' | 'state';
export const STORE_NAMES: readonly StoreName[] = ['log', 'state'];

/** Why a node stops when its disk has space again: a store that has failed accepts no write until it is reopened. */
export class ReopenError extends DiskFullError {}

export interface DiskMonitorOptions {
  readonly stores: Readonly<Record<StoreName, WriteProgress>>;
  readonly reserve: SpaceReserve | undefined;
  readonly config: Pick<NodeConfig, 'heartbeatMs' | 'electionMs'>;
  readonly logger: Logger;
  readonly onReopen: (reason: ReopenError) => void;
}

export class DiskMonitor {
  /** Why the member's writes make no progress. Undefined if they do, or if there are none. */
  stall: string | undefined;
  /** What the disk lacks. Undefined if it has enough space. */
  shortage: string | undefined;
  /** Whether most recent writes of the log took an election timeout. Faster ones cause no election in etcd either. */
  isSlow = false;
  readonly #logTimes: WriteTimes;
  readonly #options: DiskMonitorOptions;
  /** Per store, its steps at the last check, and the consecutive checks that found it writing without a new step. */
  readonly #seen = { log: { steps: 0, checks: 0 }, state: { steps: 0, checks: 0 } };
  /** The error of the first write that failed for lack of space. From then on the member is stalled. */
  #failure: Error | undefined;
  /** Whether the file system has reported a shortage since that failure. */
  #wasShort = false;
  /** The delay before reopening that currently applies, and for how long it has applied. */
  #reopening = { afterMs: Number.POSITIVE_INFINITY, waitedMs: 0 };
  #isStarted = false;
  readonly #closed = Promise.withResolvers<void>();

  constructor(options: DiskMonitorOptions) {
    this.#options = options;
    this.#logTimes = new WriteTimes(options.config.electionMs / options.config.heartbeatMs);
  }

  /** From now on a full disk holds writes up instead of failing them. A start that cannot write must fail. */
  start(): void {
    this.#isStarted = true;
    this.#options.reserve?.start();
    this.check();
  }

  /** Whether the disk is so full that not even the reserve covers a start. Unlike `shortage`, it does not wait for a check. */
  get isExhausted(): boolean {
    const { reserve } = this.#options;
    return reserve?.shortage !== undefined && reserve.coversStart === false;
  }

  /** For how long a write to the store has been waiting without progress, to the nearest heartbeat interval. */
  waitingMs(store: StoreName): number {
    return Math.max(0, this.#seen[store].checks - 1) * this.#options.config.heartbeatMs;
  }

  /** The median duration of the last few log writes, to the nearest heartbeat interval. */
  get typicalSyncMs(): number {
    return this.#logTimes.median * this.#options.config.heartbeatMs;
  }

  /** The longest of the typical, the latest and the pending log write; 0 if any slow leader may hand over to this disk. */
  get worstSyncMs(): number {
    const { heartbeatMs, electionMs } = this.#options.config;
    const ms = Math.max(this.typicalSyncMs, this.#logTimes.latest * heartbeatMs, this.waitingMs('log'));
    return ms * limits.slowDiskRatio > electionMs ? ms : 0;
  }

  /**
   * Returns undefined if the node must stop because of this failed write. Otherwise the writer must treat its write as
   * pending until the promise resolves, at shutdown. Reads go on meanwhile.
   */
  hold(error: unknown): Promise<void> | undefined {
    if (!this.#isStarted || !isFull(error)) return undefined;
    this.#failure ??= error as Error;
    this.#wasShort ||= this.#options.reserve?.shortage !== undefined;
    this.#setStall(this.#findStall());
    return this.#closed.promise;
  }

  /** Call once per heartbeat interval. */
  check(): void {
    const { stores, reserve, config } = this.#options;
    if (stores.log.steps !== this.#seen.log.steps) this.#logTimes.add(this.#seen.log.checks);
    else if (!stores.log.isWriting) this.#logTimes.idle();
    this.#setSlow(this.typicalSyncMs >= config.electionMs);
    for (const name of STORE_NAMES) {
      const [seen, { isWriting, steps }] = [this.#seen[name], stores[name]];
      seen.checks = isWriting && steps === seen.steps ? seen.checks + 1 : 0;
      seen.steps = steps;
    }
    this.#setShortage(reserve?.shortage ?? this.#failure?.message);
    this.#setStall(this.#findStall());
    if (this.#failure === undefined) return;
    this.#wasShort ||= reserve?.shortage !== undefined;
    const afterMs = this.#reopenAfterMs();
    const waitedMs = config.heartbeatMs + (afterMs === this.#reopening.afterMs ? this.#reopening.waitedMs : 0);
    this.#reopening = { afterMs, waitedMs };
    if (waitedMs >= afterMs) this.#options.onReopen(new ReopenError(this.#failure.message));
  }

  /** Reopening disconnects the clients, so it waits longer the more likely the store is to fail again. */
  #reopenAfterMs(): number {
    const { reserve } = this.#options;
    if (reserve?.shortage === undefined)
      return this.#wasShort ? limits.diskReopenAfterMs : limits.diskReopenUnmeasuredAfterMs;
    return reserve.coversStart === true ? limits.diskReopenFullAfterMs : Number.POSITIVE_INFINITY;
  }

  #findStall(): string | undefined {
    const { electionMs } = this.#options.config;
    if (this.#failure !== undefined) return 'a write failed because the disk is full';
    const elections = { log: limits.logStallElections, state: limits.stateStallElections };
    const store = STORE_NAMES.find((name) => this.waitingMs(name) >= elections[name] * electionMs);
    if (store === undefined) return undefined;
    // A write that the reserve cannot cover waits for space, which looks the same as a write that hangs.
    const symptom = `writes to the ${store} do not complete`;
    return this.shortage === undefined ? symptom : `the disk is full, and ${symptom}`;
  }

  #setShortage(reason: string | undefined): void {
    if (reason === this.shortage) return;
    this.shortage = reason;
    const { logger } = this.#options;
    if (reason === undefined) logger.info({}, 'the disk has free space again');
    else logger.error({ reason }, 'the disk is full; using the space reserved for this case until space is freed');
  }

  #setSlow(isSlow: boolean): void {
    if (isSlow && !this.isSlow) {
      const message = 'the disk is slow; this member gives up leadership if a quorum has faster disks';
      this.#options.logger.warn({ syncMs: this.typicalSyncMs }, message);
    }
    this.isSlow = isSlow;
  }

  #setStall(reason: string | undefined): void {
    if (reason === this.stall) return;
    this.stall = reason;
    const { logger } = this.#options;
    if (reason === undefined) logger.info({}, 'the disk completes writes again');
    else logger.error({ reason }, 'the disk is stalled; this member accepts no log entries until it recovers');
  }

  /** Lets the writes that wait for space fail, so that the stores can close. */
  close(): void {
    void this.#options.reserve?.close();
    this.#closed.resolve();
  }
}
