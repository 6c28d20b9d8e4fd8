// Compares a member's data with what its peers know about it, to find an older copy of a data directory. A copy has the
// right lineage, so admission alone would accept it. The rules are in docs/design/membership.md.

import type { PeerLineage, PeerLineageInit } from '../../../proto/gen/peer.js';
import { ConfigError, RpcError } from '../../errors.js';
import type { ConfState, NodeId, RaftStatus } from '../../raft/raft-types.js';
import type { GroupHandle } from '../group-handle.js';

/** Why a member may not run on its data. */
export interface Contradiction {
  /** What is wrong, and what to do. */
  readonly reason: string;
  /** The data cannot hold a write that the cluster lacks, so automatic membership may replace the member. */
  readonly isReplaceable: boolean;
}

export interface DataOwner {
  readonly clusterId: bigint;
  readonly memberId: NodeId;
  readonly incarnationId: bigint;
}

export class ContradictionError extends ConfigError {
  readonly owner: DataOwner;
  readonly isReplaceable: boolean;

  constructor({ reason, isReplaceable }: Contradiction, owner: DataOwner) {
    super(reason);
    this.owner = owner;
    this.isReplaceable = isReplaceable;
  }
}

export interface PlaceCheckOptions {
  readonly self: NodeId;
  readonly dataDir: string;
  readonly system: Pick<GroupHandle, 'store' | 'readIndex'>;
  /** All local replicas. None of them may have sent a message yet. */
  readonly groups: readonly Pick<GroupHandle, 'id' | 'status'>[];
  /** From the lineage, because the member table may lack it until the log is replayed. */
  readonly incarnation: () => bigint;
  /** True with --unsafe-no-fsync. */
  readonly mayLoseEnd: boolean;
  /** Stops the member. With `isLasting`, later starts with this data directory are refused too. */
  readonly stop: (contradiction: Contradiction, isLasting: boolean) => void;
}

const hex = (id: bigint): string => id.toString(16);
const votersOf = ({ voters, votersOutgoing }: ConfState): NodeId[] => [...new Set([...voters, ...votersOutgoing])];

const replacing = (member: NodeId): string =>
  `run "kvctl member remove ${hex(member)}" and "kvctl member add", then start it with an empty data directory and --initial-cluster-state existing`;

/** The advice for data that may have served as a cluster of its own. */
export const savingFirst = (dataDir: string): string =>
  `This directory may hold the only copy of writes that it acknowledged alone: save them if needed with "kvctl snapshot save FILE --data-dir ${dataDir}"`;

export class PlaceCheck {
  readonly #options: PlaceCheckOptions;
  /** Each replica as this process found it on disk. */
  readonly #found: ReadonlyMap<number, Pick<RaftStatus, 'term' | 'lastIndex' | 'conf'>>;
  /**
   * The peers that this process has admitted. Invariant: whatever any other peer has seen this member acknowledge, an
   * earlier process acknowledged, so `#found` must include it.
   */
  readonly #admitted = new Set<NodeId>();

  constructor(options: PlaceCheckOptions) {
    this.#options = options;
    this.#found = new Map(options.groups.map((group) => [group.id, group.status()]));
  }

  /** The voters of the system group, as far as this member has applied its log. */
  get voters(): NodeId[] {
    return votersOf(this.#options.system.store.confState);
  }

  /** Such a member is its own quorum, so having a leader proves nothing about its data. */
  get isSoleVoter(): boolean {
    return this.#isOnly(this.voters);
  }

  /** Whether the data has a group with no other voter, and so may hold writes that no other member has. */
  get hasOwnQuorum(): boolean {
    return this.isSoleVoter || [...this.#found.values()].some(({ conf }) => this.#isOnly(votersOf(conf)));
  }

  #isOnly(voters: readonly NodeId[]): boolean {
    return voters.length === 1 && voters[0] === this.#options.self;
  }

  describe(to: NodeId): Pick<PeerLineageInit, 'acknowledged' | 'voters'> {
    const acknowledged = this.#options.groups.flatMap((group) => {
      const { term, progress } = group.status();
      const index = progress.get(to)?.match ?? 0;
      return index === 0 ? [] : [{ group: group.id, term, index }];
    });
    return { acknowledged, voters: this.voters };
  }

  admitted(peer: NodeId): void {
    this.#admitted.add(peer);
  }

  /**
   * M18: returns the reason to refuse a peer of the same history, and stops this member if its data is out of date. The
   * refusal keeps a stale sole voter, which elects itself, from sending its log to the real cluster.
   */
  examine(peer: PeerLineage): string | undefined {
    const lost = this.#lostEntries(peer);
    if (lost !== undefined) this.#stopAsOutdated(lost);
    else if (!this.#lacksVoter(peer)) return undefined;
    else void this.compareVoters(peer);
    return `the data of member ${hex(this.#options.self)} may be out of date: member ${hex(peer.memberId)} knows a later state of it`;
  }

  /** Stops this member if it is the only voter in its own view, although the peer has seen another become one. */
  async compareVoters(peer: Pick<PeerLineage, 'memberId' | 'incarnationId' | 'voters'>): Promise<void> {
    if (!this.#lacksVoter(peer)) return;
    try {
      // The change may be in the log and not applied yet. A sole voter needs no peer to apply its whole log.
      await this.#options.system.readIndex();
    } catch (error) {
      // The peer stays refused, and is compared again at its next contact.
      if (error instanceof RpcError) return;
      throw error;
    }
    if (!this.#lacksVoter(peer)) return;
    const voters = peer.voters.map(hex).join(', ');
    this.#stopAsOutdated(`it is the only voter here, but member ${hex(peer.memberId)} has the voters ${voters}`);
  }

  /** Stops this member for a contradiction that was found elsewhere. */
  stop(reason: string, isLasting: boolean): void {
    this.#options.stop({ reason, isReplaceable: false }, isLasting);
  }

  /** The system group has a sole voter only if all former ones are leaving (M22), so a peer that lags knows no other. */
  #lacksVoter({ incarnationId, voters }: Pick<PeerLineage, 'incarnationId' | 'voters'>): boolean {
    const { self, system, incarnation } = this.#options;
    const { leaving, removed } = system.store.memberTable;
    if (!this.isSoleVoter || incarnationId !== incarnation()) return false;
    return voters.some((id) => id !== self && !leaving.has(id) && !removed.has(id));
  }

  /**
   * A replica acknowledges an entry only when the entry and the leader's term are on disk. Its term never decreases.
   * Within that term its log shrinks only if the replica is discarded, which leaves it without a configuration (M10).
   */
  #lostEntries({ memberId, toMemberId, acknowledged }: PeerLineage): string | undefined {
    if (toMemberId !== this.#options.self || this.#admitted.has(memberId)) return undefined;
    for (const { group, term, index } of acknowledged) {
      const own = this.#found.get(group);
      if (own === undefined || own.term > term) continue;
      if (own.term === term && (own.lastIndex >= index || own.conf.voters.length === 0)) continue;
      return `it acknowledged entry ${index} of group ${group} to member ${hex(memberId)} in term ${term}, but its log ends at entry ${own.lastIndex} in term ${own.term}`;
    }
    return undefined;
  }

  #stopAsOutdated(evidence: string): void {
    const { self, dataDir, mayLoseEnd, stop } = this.#options;
    const what = `the data of member ${hex(self)} is out of date: ${evidence}`;
    const isReplaceable = !this.hasOwnQuorum;
    // The operator has accepted such a loss, and a new leader sends the missing entries again.
    if (mayLoseEnd && !this.isSoleVoter) {
      const reason = `${what}. With --unsafe-no-fsync, a power failure causes this. Run "kvctl move-leader" or restart that member, and start this one again`;
      return stop({ reason, isReplaceable }, false);
    }
    const remedy = `Start the member with its current volume. If that is lost, ${replacing(self)}`;
    const reason = isReplaceable
      ? `${what}. ${dataDir} is an older copy, such as a disk snapshot, or its disk has lost synced writes. ${remedy}`
      : `${what}. ${dataDir} is an older copy, such as a disk snapshot. ${savingFirst(dataDir)}. ${remedy}. With --join, emptying the directory is enough`;
    stop({ reason, isReplaceable }, true);
  }
}
