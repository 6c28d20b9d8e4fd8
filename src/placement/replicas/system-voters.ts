// Limits the voters of the system group, so that its quorum does not grow with the cluster (rules M20 to M22 of
// docs/design/rules.md). The other voting members are *spare voters*: Raft learners of this group, and full members in
// every other respect. The choice is stored only in the Raft configuration.

import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { SpareVoters } from '../../multiraft/leadership/spare-voters.js';
import { hasCorruptAlarm } from '../../mvcc/apply/corrupt-alarm.js';
import { votingMembers } from '../../mvcc/tables/region-checks.js';
import { isJoint } from '../../raft/conf-change.js';
import { DiskState, NO_NODE, type NodeId, type Progress } from '../../raft/raft-types.js';
import { poll } from '../../runtime/poll.js';
import type { Runtime } from '../../runtime/ports.js';
import { CATCH_UP_STEPS, type Wanted } from './reconfigurer.js';
import { chooseVoters, Fitness } from './voter-choice.js';

type SystemStore = GroupHandle['store'];

/** With `--partitions 1` the system group holds the keys and has no replication factor, so every member votes. */
export function systemVotersMax(store: SystemStore): number {
  const { replicationFactor } = store.placement;
  if (replicationFactor === 0) return Number.POSITIVE_INFINITY;
  return Math.max(limits.systemVoters, replicationFactor);
}

const hasRun = ({ memberTable }: SystemStore, id: NodeId): boolean => (memberTable.members.get(id)?.name ?? '') !== '';

/** The voting members that have run, and are learners of the system group because it has enough voters. */
export function spareVotersOf(store: SystemStore): NodeId[] {
  const { voters, learners, learnersNext } = store.confState;
  if (voters.length < systemVotersMax(store)) return [];
  const following = new Set([...learners, ...learnersNext]);
  return votingMembers(store.memberTable).filter((id) => following.has(id) && hasRun(store, id));
}

export interface SystemVotersOptions {
  readonly system: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly isConnected: (id: NodeId) => boolean;
  /** The DiskState flags of a connected member. */
  readonly diskOf?: (id: NodeId) => number | undefined;
  /** Reconciles the groups immediately instead of at the next interval. */
  readonly kick: () => void;
}

export class SystemVoters implements SpareVoters {
  readonly #options: SystemVotersOptions;
  /** When this node, as the leader, last saw each member down. */
  readonly #downAtMs = new Map<NodeId, number>();
  /** The commit index at the latest calls of `limit`, oldest first. */
  #commits: number[] = [];
  /** The target of a leadership transfer. */
  #nominee: NodeId = NO_NODE;

  constructor(options: SystemVotersOptions) {
    this.#options = options;
  }

  /** Whether the cluster may have spare voters. Removed members count: a spare voter that is down outlasts a scale-down. */
  get isLimiting(): boolean {
    const { store } = this.#options.system;
    return store.memberTable.members.size + store.memberTable.removed.size > systemVotersMax(store);
  }

  of(group: number): readonly NodeId[] {
    const { id, store } = this.#options.system;
    return group === id ? spareVotersOf(store) : [];
  }

  async withVote(id: NodeId, timeoutMs: number, transfer: () => Promise<void>): Promise<void> {
    const { system, runtime, kick } = this.#options;
    const hasEnded = (): boolean => {
      const { conf, role } = system.status();
      return role !== 'leader' || (conf.voters.includes(id) && !isJoint(conf));
    };
    this.#nominee = id;
    kick();
    try {
      if (!(await poll(runtime, hasEnded, limits.leaderTransferPollMs, timeoutMs))) throw errors.timeout();
      await transfer();
    } finally {
      if (this.#nominee === id) this.#nominee = NO_NODE;
    }
  }

  /** On the leader: turns the surplus voters of `wanted` into learners. Call it periodically while `isLimiting`. */
  limit(wanted: Wanted): Wanted {
    const { system } = this.#options;
    const { store } = system;
    const { regions, zones, leaving } = store.memberTable;
    const { conf, progress, commit } = system.status();
    this.#observe(commit);
    // A removal waits for a new member to start (M2), but not for a spare voter to return.
    const mayGetVote = (id: NodeId): boolean => !leaving.has(id) && !(this.#isDown(id) && hasRun(store, id));
    const candidates = [...wanted.voters].flatMap((id) => {
      const isVoter = conf.voters.includes(id);
      if (!isVoter && !mayGetVote(id)) return [];
      const fitness = this.#fitnessOf(id, isVoter, progress.get(id));
      return { id, isVoter, fitness, region: regions.get(id) ?? '', zone: zones.get(id) ?? '' };
    });
    const voters = chooseVoters(candidates, systemVotersMax(store), store.placement.sequencerRegion);
    // M22: a sole voter would take a former voter that returns as evidence that its own data is an older copy.
    for (const id of votingMembers(store.memberTable)) if (voters.size < 2 && hasRun(store, id)) voters.add(id);
    if (voters.size === 0) return wanted;
    return { voters, learners: new Set([...wanted.voters, ...wanted.learners].filter((id) => !voters.has(id))) };
  }

  #observe(commit: number): void {
    const { system, runtime } = this.#options;
    const nowMs = runtime.clock.monotonicMs();
    this.#commits = [...this.#commits, commit].slice(-CATCH_UP_STEPS);
    for (const [id, atMs] of this.#downAtMs) if (nowMs - atMs >= limits.healthyAfterMs) this.#downAtMs.delete(id);
    for (const id of system.store.memberTable.members.keys())
      if (this.#isDown(id) && hasRun(system.store, id)) this.#downAtMs.set(id, nowMs);
  }

  #hasDiskFlag(id: NodeId, flag: number): boolean {
    return ((this.#options.diskOf?.(id) ?? DiskState.sound) & flag) !== 0;
  }

  #isDown(id: NodeId): boolean {
    const { self, isConnected } = this.#options;
    return id !== self && (!isConnected(id) || this.#hasDiskFlag(id, DiskState.stalled));
  }

  #fitnessOf(id: NodeId, isVoter: boolean, progress: Progress | undefined): number {
    const { self, system } = this.#options;
    const { memberTable, alarms } = system.store;
    if (this.#isDown(id)) return isVoter ? Fitness.downVoter : Fitness.behind;
    const hasCaughtUp = progress?.state === 'replicate' && progress.match >= (this.#commits[0] ?? 0);
    if (!isVoter && !hasCaughtUp) return Fitness.behind;
    if (id === self || id === this.#nominee) return Fitness.leads;
    if (memberTable.leaving.has(id) || this.#hasDiskFlag(id, DiskState.full) || hasCorruptAlarm(alarms, id))
      return Fitness.impaired;
    return !isVoter && this.#downAtMs.has(id) ? Fitness.returned : Fitness.healthy;
  }
}
