// Limits the bytes that the Raft logs of a node keep, also by the free space of their disk (docs/design/storage.md).
//
// Invariant: applied entries never keep a disk full. Without spare space, the budget falls to its minimum.

import { limits } from '../limits.js';
import type { SpaceReserve } from '../runtime/ports.js';
import type { LogStore } from './shared-log.js';

/** The parts of the available space that entries may take. Their files can be twice as large (log-cleaner.ts). */
const SPACE_FRACTION = { usual: 1 / 4, needed: 1 / 2 };

/** What the log of one group may keep when the logs are over their budget. */
export interface LogShare {
  readonly bytes: number;
  /** The limit for entries that a responsive follower still needs. */
  readonly neededBytes: number;
}

type Log = Pick<LogStore, 'path' | 'liveBytes' | 'groups'>;
type Reserve = Pick<SpaceReserve, 'shortage' | 'spareBytes'>;

export class LogBudget {
  readonly #log: Log;
  readonly #reserve: Reserve | undefined;
  /** An operator who raises --snapshot-catchup-entries raises the maximum in proportion. */
  readonly #scale: number;
  /** The logs' own bytes and the spare space together. Undefined if the disk does not report its space. */
  #availableBytes: number | undefined;
  #liveBytesAtMeasurement = 0;
  #isMeasuring = false;

  constructor(log: Log, reserve: Reserve | undefined, catchUpEntries: number = limits.logCatchUpEntries) {
    this.#log = log;
    this.#reserve = reserve;
    this.#scale = Math.max(1, catchUpEntries / limits.logCatchUpEntries);
  }

  /** Call once per heartbeat interval. If the logs are over the budget, returns the share for a log of a given size. */
  check(): ((groupBytes: number) => LogShare) | undefined {
    const { liveBytes } = this.#log;
    const isShort = this.#reserve?.shortage !== undefined;
    const mayHaveChanged = isShort || liveBytes !== this.#liveBytesAtMeasurement;
    if (mayHaveChanged && liveBytes > limits.logBytesMin) void this.#measure();
    const available = this.#availableBytes ?? (isShort ? 0 : Number.POSITIVE_INFINITY);
    const usual = this.#bounded(available * SPACE_FRACTION.usual, 1);
    if (liveBytes <= usual) return undefined;
    const needed = this.#bounded(available * SPACE_FRACTION.needed, limits.logRetentionFactorMax);
    const evenPart = 1 / this.#log.groups.length;
    return (groupBytes) => {
      // A busy group does not take the short logs of the others away, whose followers would then need snapshots.
      const part = Math.max(evenPart, groupBytes / liveBytes);
      // Each truncation syncs the state, so it goes well below the budget.
      return { bytes: (part * usual) / 2, neededBytes: part * needed };
    };
  }

  #bounded(bytes: number, factor: number): number {
    return Math.min(Math.max(bytes, factor * limits.logBytesMin), factor * this.#scale * limits.logBytesMax);
  }

  async #measure(): Promise<void> {
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    const { liveBytes, path } = this.#log;
    const spare = await this.#reserve?.spareBytes?.(path).catch(() => undefined);
    this.#availableBytes = spare === undefined ? undefined : liveBytes + spare;
    this.#liveBytesAtMeasurement = liveBytes;
    this.#isMeasuring = false;
  }
}
