// A cluster as a base snapshot and an ordered stream of changes (docs/design/backup.md).

import type { ChangeBatch } from '../../../proto/gen/changes.js';
import type { SnapshotBlock } from '../../../proto/gen/snapshot.js';

export interface SourceStatus {
  readonly clusterId: bigint;
  /** Changes when the cluster's history may have been cut short (docs/design/membership.md). Absent or 0: unknown. */
  readonly incarnation?: bigint;
  /** Covers every write that the source had acknowledged when the status was requested. */
  readonly revision: number;
  /** A rejoin has replaced the history before this revision. */
  readonly reloadedRevision?: number;
  /** A recovery of partitions may have lost writes before this revision. */
  readonly recoveredRevision?: number;
  /** The name of the answering member's key, if copies of its data must be encrypted. Otherwise absent or empty. */
  readonly encryptionKey?: string;
}

/** As CopyPosition in proto/changes.proto. */
export interface Copied {
  readonly name: string;
  readonly isStandby: boolean;
  readonly revision: number;
  readonly isShortOfSpace?: boolean;
}

export interface SourceOptions {
  /** Continue without partitions that are unreachable, instead of failing. */
  readonly skipsUnreachable?: boolean;
}

export interface ChangeSource {
  /** Yields the source's state at one revision: a head, then leases, then changes in revision order. */
  base(signal: AbortSignal): AsyncGenerator<SnapshotBlock, void, void>;
  /**
   * Yields every change above the revision `after`, without gaps, until `signal` aborts or the source fails. The caller
   * may then resume after the last batch that it has stored.
   *
   * - Leases, users, limits and rules have no revisions. The stream sends all of them once it has caught up, and each
   *   change to them from then on. A lease that a key refers to is sent no later than that key, unless it has ended.
   * - `usersAhead` has a change of the users no later than the keys that were written after it.
   * - An idle source yields an empty batch about once a second, so that the consumer knows its lag.
   * - Throws `errors.compacted` if the source no longer has some of those changes. It never skips them.
   * - A source that was opened with `skipsUnreachable` may leave out partitions, here and in `base`. The batch or the head
   *   then names them in `missing`. Their changes of that period are never sent later.
   * - A source that reconnects by itself awaits `beforeResume` first, because the cluster may have gone back meanwhile.
   */
  follow(
    after: number,
    signal: AbortSignal,
    beforeResume?: () => Promise<unknown>,
  ): AsyncGenerator<ChangeBatch, void, void>;
  /** A source with several partitions first leaves `skips` revisions unused, at which a standby can move keys. */
  status(signal: AbortSignal, skips?: number): Promise<SourceStatus>;
  /** Asks the source's timed compactions to keep the changes after this position. Absent for etcd. */
  noteCopied?(position: Copied, signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}
