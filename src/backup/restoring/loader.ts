// Writes the contents of a snapshot into one member's groups of a new cluster (docs/design/backup.md).

import type { MemberRecordInit, PlacementInit } from '../../../proto/gen/placement.js';
import type { AbandonedRange, SnapshotBlock, SnapshotHead } from '../../../proto/gen/snapshot.js';
import type { FailoverStateInit } from '../../../proto/gen/standby.js';
import type { UserTable } from '../../../proto/gen/users.js';
import { FIRST_PARTITION, homeOfLease, SYSTEM_GROUP } from '../../../proto/slots.js';
import { ConfigError, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { ttlSecondsOf } from '../../mvcc/format/snapshot-lease.js';
import { changeBytes } from '../../mvcc/format/state-records.js';
import { ownerOf } from '../../mvcc/state-machine-types.js';
import { type HistoryEnd, HistoryWriter } from '../../mvcc/state-transfer.js';
import { withRange } from '../../mvcc/tables/abandoned-revisions.js';
import { leaseRangeOf } from '../../mvcc/tables/lease-ranges.js';
import { CREATION_TERM } from '../../placement/replicas/partition-groups.js';
import type { ConfState } from '../../raft/raft-types.js';
import type { StateStore } from '../../storage/shared-state.js';
import type { FirstLayout } from '../first-layout.js';
import { LeaseHolders } from './lease-holders.js';

/** Every group's log starts after this entry, which represents the snapshot. */
const BEGINNING = { index: 1, term: 1 };
export type Beginning = typeof BEGINNING;
/**
 * The grant index of every restored lease. This value is unique
 * because no grant can be at the first index of a log (F6).
 */
const GRANT_INDEX = 1;

/**
 * Added to the revision of the user table. A JWT contains the revision at which it was issued, and the original cluster
 * may have advanced past the snapshot. The bump also invalidates tokens without an `epoch` claim: those of releases
 * before 0.1.0 and of other issuers. [compat:data]
 */
const AUTH_REVISION_BUMP = 1_000_000_000;

export interface RevisionOptions {
  /** Added to the snapshot's revision, because clients may have seen later revisions than the snapshot has. */
  readonly bumpRevision: number;
  /**
   * Marks history as compacted at the newest revision, so that clients which resume a watch must read the keys again.
   */
  readonly markCompacted: boolean;
  /**
   * The revision at which the cluster continues, instead of `bumpRevision`. The revisions between the snapshot's last
   * complete one and this one count as compacted, and older history stays readable.
   */
  readonly continueAt?: number | undefined;
}

/** The last revision up to which the snapshot has the changes of all partitions. */
export const completeRevisionOf = ({ revision, completeRevision, missing }: SnapshotHead): number =>
  Math.max(1, Math.min(completeRevision || revision, ...missing.map(({ after }) => after)));

/** The revisions of the new cluster. Throws ConfigError. */
export function endOf(head: SnapshotHead, options: RevisionOptions): { end: HistoryEnd; abandoned: AbandonedRange[] } {
  const { bumpRevision, markCompacted, continueAt } = options;
  const revision = continueAt ?? head.revision + bumpRevision;
  // Leave at least as many revisions for later writes as are skipped.
  if (!Number.isSafeInteger(revision + (revision - head.revision))) {
    const flag = continueAt === undefined ? `--bump-revision=${bumpRevision}` : `--continue-at=${continueAt}`;
    throw new ConfigError(`${flag} is too large: revisions must stay below 2^53, also after later writes`);
  }
  if (revision < head.revision) {
    throw new ConfigError(`--continue-at=${revision} is below the restored revision, ${head.revision}`);
  }
  const compactRevision = markCompacted ? revision : head.compactRevision;
  const after = revision > head.revision ? completeRevisionOf(head) : revision;
  const ranges = withRange(head.abandoned, { after, until: revision });
  return {
    end: { revision, compactRevision, removedRevision: head.removedRevision, revisionBound: revision },
    abandoned: ranges.filter(({ after, until }) => until > Math.max(after, compactRevision)),
  };
}

export interface LoadOptions extends RevisionOptions {
  readonly head: SnapshotHead;
  readonly layout: FirstLayout;
  /** The partitions to write. */
  readonly held: readonly number[];
}

/** What the system group stores besides the tables in the head. */
export interface SystemTables {
  readonly users: UserTable | undefined;
  readonly placement?: PlacementInit;
  readonly members?: readonly MemberRecordInit[];
  /** The first partition stores it too. */
  readonly failover?: FailoverStateInit;
}

/** Call `load`, then `finish`. Invariant: a group's contents do not depend on which other groups are written. */
export class SnapshotLoader {
  readonly #options: LoadOptions;
  readonly #state: Pick<StateStore, 'openGroup'>;
  readonly #writers = new Map<number, HistoryWriter>();
  readonly #leases = new LeaseHolders();
  readonly systemGroup: number;
  /** The numbers of all groups that are written. */
  readonly groups: readonly number[];

  constructor(options: LoadOptions, state: Pick<StateStore, 'openGroup'>) {
    this.#options = options;
    this.#state = state;
    this.systemGroup = options.layout.slots.partitions === 1 ? FIRST_PARTITION : SYSTEM_GROUP;
    this.groups = [...new Set([this.systemGroup, ...options.held])];
  }

  /** The entry that represents the snapshot. A member discards a created group whose term is below CREATION_TERM (M14). */
  beginningOf(group: number): Beginning {
    return this.#isCreated(group) ? { ...BEGINNING, term: CREATION_TERM } : BEGINNING;
  }

  #isCreated(group: number): boolean {
    return this.#options.layout.grows && group > FIRST_PARTITION;
  }

  /** Stores the voters of a finished group. */
  async writeConf(group: number, conf: ConfState): Promise<void> {
    await this.#writers.get(group)?.writeConf(conf);
  }

  async load(blocks: AsyncIterable<SnapshotBlock>): Promise<void> {
    const { head, layout } = this.#options;
    const { compactRevision } = endOf(head, this.#options).end;
    const mayHaveGaps = head.unconfirmed || head.missing.length > 0;
    for (const group of this.groups) {
      const state = await this.#state.openGroup(group);
      this.#writers.set(group, new HistoryWriter(state, mayHaveGaps, compactRevision));
    }
    let readBytes = 0;
    for await (const { leases, events } of blocks) {
      for (const lease of leases) this.#leases.addLease(lease);
      for (const event of events) {
        const { kv } = event;
        invariant(kv !== undefined, 'a change has no key');
        const partition = layout.slots.partitionOf(kv.key);
        this.#leases.addChange(event, partition);
        readBytes += changeBytes({ type: 'put', kv });
        const written = this.#writers.get(partition)?.add(event);
        if (written !== undefined) await written;
      }
      if (readBytes < limits.flushBacklogBytes) continue;
      // An unwritten change keeps its whole block in memory.
      for (const writer of this.#writers.values()) await writer.flush();
      readBytes = 0;
    }
    await this.#writeLeases();
  }

  #homeOf(id: bigint): number {
    const { table, slots } = this.#options.layout;
    return (table && leaseRangeOf(table, id))?.partition ?? homeOfLease(id, table?.leaseHomes || slots.partitions);
  }

  /**
   * Writes each lease to its home partition (the one that tracks its deadline), with a list of the other partitions
   * that have keys attached to it. Each of those gets a stub record of the lease (F1).
   */
  async #writeLeases(): Promise<void> {
    for (const held of this.#leases.finish()) {
      const { ID: id, ending, owner, ownerRevision } = held.lease;
      const home = this.#homeOf(id);
      const partitions = held.partitions.filter((partition) => partition !== home).sort((a, b) => a - b);
      const life = { id, grantIndex: GRANT_INDEX };
      const lease = {
        ...life,
        ttlSeconds: ttlSecondsOf(held.lease),
        revoking: ending,
        partitions,
        owner: ownerOf(owner, ownerRevision),
      };
      await this.#writers.get(home)?.addLease(lease);
      for (const partition of partitions) await this.#writers.get(partition)?.addStub(life);
    }
  }

  /** `keys` and `bytes` cover the written partitions. */
  async finish({
    users,
    placement,
    members = [],
    failover,
  }: SystemTables): Promise<{ revision: number; keys: number; bytes: number; leases: number }> {
    const { head, layout } = this.#options;
    const { end, abandoned } = endOf(head, this.#options);
    const system = this.#writers.get(this.systemGroup) as HistoryWriter;
    system.addAccess(users && { ...users, revision: users.revision + AUTH_REVISION_BUMP }, head.limits);
    system.addAbandoned(abandoned);
    system.addMembers(members);
    if (this.systemGroup === SYSTEM_GROUP) {
      // The restore writes these groups, so no member has to found them.
      const created = layout.groups.filter((group) => this.#isCreated(group)).map((partition) => ({ partition }));
      system.addPlacement({ ...placement, created, regions: layout.placed });
    }
    let [keys, bytes] = [0, 0];
    for (const [group, writer] of this.#writers) {
      writer.addRouting(layout.table);
      if (failover !== undefined && (writer === system || group === FIRST_PARTITION)) writer.addFailover(failover);
      await writer.finish(end, this.beginningOf(group));
      keys += writer.keyCount;
      bytes += writer.sizeBytes;
    }
    return { revision: end.revision, keys, bytes, leases: this.#leases.count };
  }
}
