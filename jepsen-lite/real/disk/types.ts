import type { CallCounts, CallFault, Site } from './call-sites.js';

/** Faults of one node's disk. */
export interface NodeDisk {
  /** Environment variables that the node's process must be started with. */
  readonly environment: Readonly<Record<string, string>>;
  /** Delays every sync by `ms`. */
  slow(ms: number): void;
  /** Syncs fail with EIO. */
  failSyncs(fail: boolean): void;
  /** How many syncs have failed so far. */
  readonly failedSyncs: number;
  /** Writes fail with ENOSPC. */
  full(full: boolean): void;
  /** Makes single calls fail, also in later processes. Replaces the earlier faults; a site can have only one. */
  failCalls(faults: readonly CallFault[]): void;
  /** The counts at the time of this call. */
  callCounts(): (site: Site) => CallCounts;
  /**
   * Discards unsynced writes from a point that `random` (uniform in [0, 1)) chooses for each file. The process must be
   * dead. Returns a description of what was lost.
   */
  loseUnsynced(random: () => number): string;
  /**
   * Kills the process once LevelDB has switched to a new log for the applied state and written `records` records to it.
   * 0 disables this.
   */
  cutAfterSwitch(records: number): void;
  /**
   * Like `loseUnsynced`, but each store's newest LevelDB log stays intact while older logs lose their unsynced tails.
   * The kernel may write files back in any order.
   */
  loseOlderLogs(random: () => number): string;
}
