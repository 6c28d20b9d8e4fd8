// What a replica needs from the node that runs it. MultiRaft (host.ts) implements it.

import type { NodeId } from '../../raft/raft-types.js';
import type { DiskPolicy } from '../disk-policy.js';
import type { GroupHandle } from '../group-handle.js';
import type { SpareVoters } from '../leadership/spare-voters.js';
import type { TransferDriver } from '../leadership/transfer-driver.js';
import type { Pauses } from '../pauses.js';
import type { MakeRoom } from '../remote/submit.js';
import type { SeenRevision } from '../seen-revision.js';
import type { LeaderClientHost } from '../transport/leader-client.js';
import type { WriteRounds } from '../write-rounds.js';

/** `G` is the type of the host's groups. MultiRaft documents the members. */
export interface GroupHost<G extends GroupHandle> extends LeaderClientHost {
  readonly seen: SeenRevision;
  readonly rounds: WriteRounds;
  readonly disks: Pick<DiskPolicy, 'stall' | 'alarms' | 'isExhausted' | 'readFailed'>;
  readonly pauses: Pauses;
  /** Undefined unless the member compacts before its quota is full. */
  readonly historyBound?: { readonly makeRoom: MakeRoom } | undefined;
  readonly groups: Iterable<G>;
  readonly ticks: number;
  readonly beatsPerElection: number;
  readonly hostsMany: boolean;
  readonly leaving: boolean;
  readonly spareVoters?: SpareVoters | undefined;
  readonly transfers: Pick<TransferDriver, 'handOver'>;
  coldSeconds(node: NodeId): number;
  schedule(group: G): void;
  needsTicks(group: G, needed: boolean): void;
  fail(error: unknown): void;
}
