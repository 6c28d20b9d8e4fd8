// The components of a node that the RPC handlers use. src/node/create-services.ts creates them.

import type { Auth } from '../auth/auth.js';
import type { NodeConfig } from '../config.js';
import type { KeysInUse } from '../disk/encryption/open-disk.js';
import type { Lessor } from '../lease/lessor.js';
import type { Membership } from '../membership/membership.js';
import type { Upgrade } from '../membership/upgrade.js';
import type { DiskStatus } from '../multiraft/disk-policy.js';
import type { Jobs } from '../multiraft/jobs.js';
import type { Connectivity } from '../multiraft/leadership/connectivity.js';
import type { Pauses } from '../multiraft/pauses.js';
import type { Peer } from '../multiraft/transport/peer.js';
import type { PlacementOperations } from '../placement/operator-requests.js';
import type { PartitionRecovery } from '../placement/recovery/partition-recovery.js';
import type { PlacementDriver } from '../placement/replicas/placement-driver.js';
import type { Rerouting } from '../placement/routing/router.js';
import type { Router } from '../placement/routing/router-types.js';
import type { ClusterSpace } from '../placement/space/cluster-space.js';
import type { Growth } from '../placement/splits/growth.js';
import type { Runtime } from '../runtime/ports.js';
import type { Revisions } from '../sequencer/sequencer.js';
import type { Transactions } from '../txn/coordinator.js';
import type { CurrentRevision } from '../txn/read-snapshots.js';
import type { WatchHub } from '../watch/hub.js';
import type { CheckedClock } from './time/checked-clock.js';

type LinkFigures = Pick<
  Peer,
  'startedMs' | 'runsSinceMs' | 'resumedMs' | 'outageMs' | 'reconnects' | 'queuedBytes' | 'dialError' | 'isUnproven'
>;

/** See history-bound.ts. */
export interface SizeCompaction {
  /** Whether it compacts history of any age, and not only what has been held for a backup or a standby. */
  readonly boundsAllHistory: boolean;
  readonly compactions: number;
  readonly lastMs: number | undefined;
  readonly historyBytes: number;
  start(): void;
  makeRoomAt(member: bigint, bytes: number): Promise<boolean>;
}

/** A backup or a standby, which has copied the changes up to `revision` and said so `ageMs` ago. */
export interface Hold {
  readonly holder: string;
  readonly isStandby: boolean;
  readonly revision: number;
  readonly ageMs: number;
}

/** See compaction-holds.ts. */
export interface Holds {
  /** The revision of the newest timed compaction that has had to wait; 0 if none has. Invariant: it never decreases. */
  readonly overdueRevision: number;
  readonly all: readonly Hold[];
  /** Those that are behind `overdueRevision`. */
  readonly waitedFor: readonly Hold[];
  /** `waitedFor` without those that may only seem to be behind, because their next report is not due yet. */
  readonly lagging: readonly Hold[];
  /** A revision that is compacted already stands for the oldest one that is not. */
  note(position: { readonly name: string; readonly isStandby: boolean; readonly revision: number }): void;
  /** How far a timed compaction that is due up to this revision may go. */
  allowedRevision(due: number): Promise<number>;
}

export interface NodeServices {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly config: NodeConfig;
  readonly runtime: Runtime;
  /** Undefined unless the data on disk is encrypted. */
  readonly keys?: KeysInUse | undefined;
  /** The wall clock for times that are stored. */
  readonly checkedClock: CheckedClock;
  readonly router: Router;
  readonly jobs: Jobs;
  readonly rerouting: Pick<Rerouting, 'run'>;
  /** Undefined with a single partition, whose store assigns revisions itself. */
  readonly revisions: (CurrentRevision & Pick<Revisions, 'take'>) | undefined;
  /** Cross-partition transactions. Undefined with a single partition. */
  readonly transactions: Pick<Transactions, 'execute'> | undefined;
  /** How many cross-partition writes this member has received. */
  crossPartitionWrites(): number;
  /** Undefined unless partitions are split automatically. */
  readonly growth?: Pick<Growth, 'indivisible'> | undefined;
  /** Undefined with a single partition. */
  readonly driver?: Pick<PlacementDriver, 'view' | 'waiting'> | undefined;
  readonly space: ClusterSpace;
  /** Undefined if the member never compacts by itself. */
  readonly historyBound?: SizeCompaction | undefined;
  /** Undefined unless the member makes timed compactions, or repeats those of a source. */
  readonly holds?: Holds | undefined;
  /** Undefined without timed compactions; see held-history.ts. */
  readonly heldHistory?: { release(shortage: string): void } | undefined;
  readonly watch: WatchHub;
  readonly lessor: Lessor;
  readonly auth: Auth;
  readonly upgrade: Pick<Upgrade, 'status' | 'finish'>;
  readonly placement: Pick<PlacementOperations, 'show' | 'ring' | 'move' | 'balance'>;
  readonly recovery: Pick<PartitionRecovery, 'recover'>;
  /** Whether a partition has a Raft group, as far as this member knows. */
  hasGroup(partition: number): boolean;
  /** How many more members can fail before some request loses its quorum. */
  failuresTolerated(): number;
  /** When this member started, on the monotonic clock. */
  readonly runsSinceMs: number;
  /** The connection to another member. */
  peer(member: bigint): (Pick<Peer, 'up' | 'call'> & Partial<LinkFigures>) | undefined;
  readonly membership: Pick<Membership, 'add' | 'update' | 'promote' | 'remove'>;
  /** Bytes that the data directory occupies on disk. */
  diskBytes(): Promise<number>;
  /** See defragmentation/defragmenter.ts. */
  defragment(deadlineMs?: number): Promise<void>;
  readonly disks: DiskStatus;
  readonly pauses: Pick<Pauses, 'checkArrival'>;
  readonly links: Pick<Connectivity, 'partitionsWithoutSequencer' | 'cuts'>;
}
