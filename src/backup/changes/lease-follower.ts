// Follows the leases of all partitions for one change stream.

import type { LeaseChanges, ReadLeaseChanges } from '../../../proto/gen/changes.js';
import type { SnapshotLease } from '../../../proto/gen/snapshot.js';

/** A lease that was granted and then ended is in both `granted` and `ended`. */
export interface LeaseDelta {
  readonly granted: ReadonlyMap<bigint, SnapshotLease>;
  readonly ended: ReadonlySet<bigint>;
  /** `granted` has every lease that exists. */
  readonly isComplete: boolean;
}

/** Reads the lease journal of one partition. */
export type ReadJournal = (request: ReadLeaseChanges) => Promise<LeaseChanges>;

export class LeaseFollower {
  readonly #homes: ReadJournal[];
  /** For each home partition, the log index up to which its changes have been returned. */
  #indexes: readonly number[];

  constructor(homes: readonly ReadJournal[]) {
    this.#homes = [...homes];
    this.#indexes = homes.map(() => 0);
  }

  /** Follows one more partition. The next call of `poll` lists all leases. */
  add(home: ReadJournal): void {
    this.#homes.push(home);
  }

  /**
   * Returns the changes since the last successful call, including all that were acknowledged before this one. The first
   * call lists all leases, as does a call for which some journal is too short.
   */
  async poll(): Promise<LeaseDelta> {
    const journals = await Promise.all(
      this.#homes.map((read, i) => read({ afterIndex: this.#indexes[i] ?? 0, pages: 0, page: 0 })),
    );
    const granted = new Map(journals.flatMap(({ leases }) => leases).map((lease) => [lease.ID, lease]));
    const ended = new Set(journals.flatMap(({ endedLeases }) => endedLeases));
    const isComplete = journals.some(({ pages }) => pages > 0);
    // Changes made during the listing are above the journals' indexes, so the next call returns them.
    for (const read of isComplete ? this.#homes : []) {
      const { pages } = await read({ afterIndex: 0, pages: 0, page: 0 });
      for (let page = 0; page < pages; page++) {
        for (const lease of (await read({ afterIndex: 0, pages, page })).leases) {
          granted.set(lease.ID, { ...lease, ending: false });
          ended.delete(lease.ID);
        }
      }
    }
    this.#indexes = journals.map(({ index }) => index);
    return { granted, ended, isComplete };
  }
}
