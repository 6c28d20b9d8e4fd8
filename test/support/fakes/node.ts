// One node's services, over a real in-memory state machine and a group without Raft.

import { simScrypt } from '../../../jepsen-lite/runtime/sim-node.js';
import { IDLE_NODE } from '../../../jepsen-lite/sim/idle-parts.js';
import { PartitionRecoverResponse } from '../../../proto/gen/hexkeep.js';
import type { Member } from '../../../proto/gen/rpc.js';
import { UpgradeStatus } from '../../../proto/gen/upgrade.js';
import { Auth } from '../../../src/auth/auth.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { CheckedClock } from '../../../src/kv/time/checked-clock.js';
import type { Lessor } from '../../../src/lease/lessor.js';
import type { GroupHandle, LeaderHandler, Leadership, PeerMethod } from '../../../src/multiraft/group-handle.js';
import { ClosedRevisionTracker } from '../../../src/multiraft/replica/closed-revision.js';
import { encodeCommand } from '../../../src/mvcc/format/command.js';
import { type Interval, isKeyWithin } from '../../../src/mvcc/format/key-range.js';
import { type MvccStore, openMvcc } from '../../../src/mvcc/state-machine.js';
import type { ApplyResult, CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { PlacementOperations } from '../../../src/placement/operator-requests.js';
import { PartitionGroups } from '../../../src/placement/replicas/partition-groups.js';
import { PartitionStatusCache } from '../../../src/placement/replicas/partition-status.js';
import { createRouter, Rerouting } from '../../../src/placement/routing/router.js';
import { ClusterSpace } from '../../../src/placement/space/cluster-space.js';
import { EntryType, type RaftStatus } from '../../../src/raft/raft-types.js';
import type { Runtime } from '../../../src/runtime/ports.js';
import { createWatchHub } from '../../../src/watch/hub.js';
import { here } from './here.js';
import { testJobs } from './jobs.js';
import { MemoryState } from './memory-state.js';
import { type ManualHost, Scheduler } from './scheduler.js';

export const MEMBER = 0x8e9e05c52164694dn;
export const CLUSTER = 0xcdf818194e3a8c32n;

export const config: NodeConfig = {
  name: 'n1',
  dataDir: 'n1.etcd',
  clusterToken: 't',
  initialCluster: [{ name: 'n1', peerUrls: ['http://127.0.0.1:2380'] }],
  initialClusterState: 'new',
  listenPeerUrls: [],
  advertisePeerUrls: [],
  listenClientUrls: [],
  advertiseClientUrls: ['http://127.0.0.1:2379'],
  listenMetricsUrls: [],
  partitions: 1,
  heartbeatMs: 100,
  electionMs: 1_000,
  preVote: true,
  snapshotCount: 10_000,
  quotaBytes: 0,
  maxTxnOps: 128,
  maxRequestBytes: 1_000,
  autoCompaction: { mode: 'off' },
  watchProgressIntervalMs: 600_000,
  unsafeNoFsync: false,
};

export class FakeNode {
  readonly scheduler = new Scheduler();
  readonly host: ManualHost = this.scheduler.host();
  readonly store: MvccStore;
  readonly group: GroupHandle;
  readonly resolved: ClosedRevisionTracker;
  readonly services: NodeServices;
  leadership: Leadership = { term: 7, leader: MEMBER, isLeader: true, ready: true };
  readonly leadershipListeners: ((l: Leadership) => void)[] = [];
  readonly proposed: CommandKind[] = [];
  readIndexes = 0;
  /** Makes readIndex and propose fail. */
  broken: Error | undefined;
  readonly transfers: bigint[] = [];
  /** The membership changes that were requested. */
  readonly memberChanges: unknown[][] = [];
  readonly membership = {
    add: async (member: Member) => void this.memberChanges.push(['add', member]),
    update: async (id: bigint, urls: readonly string[]) => void this.memberChanges.push(['update', id, urls]),
    promote: async (id: bigint) => void this.memberChanges.push(['promote', id]),
    remove: async (id: bigint) => void this.memberChanges.push(['remove', id]),
  };
  /** Leases known to the lessor, with their TTL. */
  readonly leases = new Map<bigint, number>();
  readonly #handlers = new Map<PeerMethod, LeaderHandler>();
  #results = new Map<number, (result: ApplyResult) => void>();
  #index = 0;

  static async create(over: Partial<NodeConfig> = {}): Promise<FakeNode> {
    const quotaBytes = over.quotaBytes ?? 0;
    const store = await openMvcc({ self: MEMBER, state: new MemoryState(), quotaBytes });
    store.setConfState({ voters: [MEMBER, 2n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false });
    return new FakeNode(store, { ...config, ...over });
  }

  private constructor(store: MvccStore, config: NodeConfig) {
    this.store = store;
    this.resolved = new ClosedRevisionTracker(store);
    store.onApplied((command, result) => this.#results.get(command.request)?.(result));
    const node = this;
    this.group = here({
      id: 1,
      store,
      propose: (kind, payload, _timeoutMs, _term, entry) => this.#propose(kind, payload, entry?.fence),
      readIndex: async () => {
        this.readIndexes++;
        if (this.broken !== undefined) throw this.broken;
        this.resolved.reached(0, this.host.runtime.clock.monotonicMs());
        return 0;
      },
      closed: this.resolved,
      confirmLeadership: async () => {},
      confirmState: async () => {},
      callLeader: async (method, body) => (await this.#handlers.get(method)?.(body)) ?? Buffer.alloc(0),
      setLeaderHandler: (method, handler) => void this.#handlers.set(method, handler),
      get leadership() {
        return node.leadership;
      },
      onLeadership: (fn) => void this.leadershipListeners.push(fn),
      handOver: () => Promise.reject(errors.badLeaderTransferee()),
      transferLeadership: async (to) => {
        if (!store.confState.voters.includes(to)) throw errors.badLeaderTransferee();
        this.transfers.push(to);
      },
      status: () => ({ term: this.leadership.term, leader: this.leadership.leader, commit: this.#index }) as RaftStatus,
    });
    const router = createRouter([this.group]);
    const jobs = testJobs(this.group, this.host.runtime);
    this.services = {
      checkedClock: new CheckedClock(this.host.runtime, {
        self: MEMBER,
        voters: () => [MEMBER],
        reportOf: () => undefined,
      }),
      clusterId: CLUSTER,
      memberId: MEMBER,
      config,
      runtime: this.host.runtime as Runtime,
      router,
      jobs,
      space: new ClusterSpace({ router, self: MEMBER, runtime: this.host.runtime, disks: IDLE_NODE.disks }),
      ...IDLE_NODE,
      rerouting: new Rerouting(router, this.host.runtime),
      revisions: undefined,
      transactions: undefined,
      watch: createWatchHub({ router, runtime: this.host.runtime, progressIntervalMs: 600_000 }),
      lessor: this.#lessor(),
      auth: new Auth({
        system: this.group,
        self: MEMBER,
        clusterId: CLUSTER,
        config,
        runtime: { ...this.host.runtime, scrypt: simScrypt },
      }),
      upgrade: { status: UpgradeStatus.empty, finish: async () => {} },
      membership: this.membership,
      recovery: { recover: async () => PartitionRecoverResponse.empty() },
      placement: new PlacementOperations({
        groups: [this.group],
        system: this.group,
        owners: () => router.routes.view.owners,
        self: MEMBER,
        existing: new PartitionGroups(this.group, 1, false),
        replicationFactor: undefined,
        driver: undefined,
        isConnected: () => true,
        standings: new PartitionStatusCache(this.host.runtime.clock),
      }),
      hasGroup: () => true,
      failuresTolerated: () => 0,
      runsSinceMs: 0,
      peer: () => undefined,
      diskBytes: async () => 4_096,
    };
  }

  async #propose(kind: CommandKind, payload: Uint8Array, fence?: number): Promise<ApplyResult> {
    if (this.broken !== undefined) throw this.broken;
    this.proposed.push(kind);
    const index = ++this.#index;
    const done = new Promise<ApplyResult>((resolve) => this.#results.set(index, resolve));
    const data = encodeCommand(kind, MEMBER, index, payload, fence);
    await this.store.apply([{ term: this.leadership.term, index, type: EntryType.normal, data }]);
    return done;
  }

  #lessor(): Lessor {
    const inspection = (permitted: readonly Interval[]) => ({
      isPermitted: isKeyWithin(permitted, 'k'),
      owner: undefined,
    });
    return {
      evictedStubs: 0,
      age: () => undefined,
      onExpired: () => {},
      minTtlSeconds: 2,
      propose: (group, kind, payload, _leases, timeoutMs, fence = 0) =>
        group.propose(kind, payload, timeoutMs, 0, { fence }),
      attempt: (_wanted, timeoutMs, write) => write(timeoutMs),
      grant: async (id, ttl) => {
        if (this.leases.has(id)) throw errors.leaseExists();
        const granted = { id: id === 0n ? 99n : id, ttlSeconds: Math.max(2, ttl), revision: this.store.revision };
        this.leases.set(granted.id, granted.ttlSeconds);
        return granted;
      },
      grantExactly: async (id, ttlMs) => {
        this.leases.set(id, ttlMs / 1_000);
        return { id, revision: this.store.revision };
      },
      renew: async (id) => ({ ttlSeconds: this.leases.get(id) ?? 0, renewal: 1 }),
      abandon: () => {},
      revoke: async (id) => {
        if (!this.leases.delete(id)) throw errors.leaseNotFound();
        return { revision: this.store.revision };
      },
      keepAlive: async (id) => {
        if (this.broken !== undefined) throw this.broken;
        return this.leases.get(id) ?? 0;
      },
      timeToLive: async (id, withKeys) => {
        const ttl = this.leases.get(id);
        return ttl === undefined
          ? { ttlSeconds: -1, grantedTtlSeconds: 0, keys: [] }
          : { ttlSeconds: ttl - 1, grantedTtlSeconds: ttl, keys: withKeys ? [Buffer.from('k')] : [] };
      },
      keys: async () => [Buffer.from('k')],
      inspect: async (_id, permitted) => inspection(permitted),
      inspectHere: (_id, permitted) => inspection(permitted),
      ownerHere: () => undefined,
      list: async () => [...this.leases.keys()],
      close: () => {},
    };
  }

  /** Sets the leader that this member sees; 0n means none. */
  lead(leader: bigint, term = this.leadership.term): void {
    this.leadership = { term, leader, isLeader: leader === MEMBER, ready: leader === MEMBER };
    for (const fn of this.leadershipListeners) fn(this.leadership);
  }

  learner(): void {
    this.store.setConfState({
      voters: [2n],
      learners: [MEMBER],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    });
  }
}
