// Several partitions of one node that share a revision counter. A write gets its revision at once, but is applied only
// when the test says so. Until then, its partition does not report that revision or any later one as closed (complete,
// with no more writes to come).

import { IDLE_NODE } from '../../../jepsen-lite/sim/idle-parts.js';
import { errors } from '../../../src/errors.js';
import type { GroupHandle, LeaderHandler, PeerMethod } from '../../../src/multiraft/group-handle.js';
import { ReadServer } from '../../../src/multiraft/remote/read-server.js';
import { ReplicaReader } from '../../../src/multiraft/remote/replica-reader.js';
import { ClosedRevisionTracker } from '../../../src/multiraft/replica/closed-revision.js';
import { SeenRevision } from '../../../src/multiraft/seen-revision.js';
import type { MvccStore } from '../../../src/mvcc/state-machine.js';
import type { Router } from '../../../src/placement/routing/router-types.js';
import { here } from './here.js';
import { fakeRouter } from './router.js';
import { type ManualHost, Scheduler } from './scheduler.js';
import { type FakeChange, FakeStore } from './store.js';

type Changes = FakeChange[];

interface PendingWrite {
  readonly revision: number;
  readonly changes: Changes;
}

export class FakePartition {
  readonly store = new FakeStore();
  readonly closed = new ClosedRevisionTracker(this.store);
  readonly group: GroupHandle;
  readonly #cluster: FakePartitions;
  /** Writes that have a revision but are not applied yet, in revision order. */
  #pending: PendingWrite[] = [];
  #claims: { readonly at: number; readonly resolve: (revision: number) => void }[] = [];
  #isHere = true;
  readonly #movedListeners: (() => void)[] = [];
  readonly #handlers = new Map<PeerMethod, LeaderHandler>();
  /** While set, ReadIndex requests and requests to remote replicas fail with this error. */
  failure: Error | undefined;
  claims = 0;
  /** Sends later requests to a server that knows nothing of the earlier ones. */
  readonly changeLeader: () => void;

  constructor(cluster: FakePartitions, id: number) {
    this.#cluster = cluster;
    const partition = this;
    const store = this.store.asStore() as MvccStore;
    const leadership = { term: 1, leader: 1n, isLeader: true, ready: true };
    const leader = here({
      id,
      store,
      leadership,
      readIndex: () => this.#readIndex(),
      onLeadership: () => {},
      setLeaderHandler: (method: PeerMethod, handler: LeaderHandler) => void this.#handlers.set(method, handler),
    } as unknown as GroupHandle);
    const fake = {
      id,
      store,
      closed: this.closed,
      get isHere() {
        return partition.#isHere;
      },
      onMoved: (fn: () => void) => void this.#movedListeners.push(fn),
      readIndex: () => (this.#isHere ? this.#readIndex() : Promise.reject(errors.replicaGone())),
      callLeader: async (method: PeerMethod, body: Uint8Array) => {
        if (this.failure !== undefined) throw this.failure;
        return (this.#handlers.get(method) as LeaderHandler)(body);
      },
    } as unknown as GroupHandle & { reader: ReplicaReader };
    fake.reader = new ReplicaReader(fake);
    this.group = fake;
    const { runtime } = cluster.host;
    this.changeLeader = () =>
      void new ReadServer({
        ...IDLE_NODE,
        group: leader,
        self: 1n,
        seen: new SeenRevision(),
        runtime,
        groups: () => [leader],
      });
    this.changeLeader();
  }

  /** Toggles whether the node has a replica; a new replica is fully caught up. The leader's replica is unaffected. */
  move(): void {
    this.#isHere = !this.#isHere;
    for (const fn of this.#movedListeners) fn();
  }

  /** Assigns a revision to `changes`; `apply` applies them later. */
  number(changes: Changes, revision = ++this.#cluster.known): number {
    this.#pending.push({ revision, changes });
    return revision;
  }

  /** Puts a key and applies it at once, together with all earlier writes. */
  put(key: string, value = ''): number {
    const revision = this.number([{ put: key, value }]);
    this.apply();
    return revision;
  }

  apply(count = this.#pending.length): void {
    for (const { revision, changes } of this.#pending.splice(0, count)) this.#take(revision, changes);
    this.closed.applied();
    this.#answer();
  }

  /** Empty `changes` stand for a write without effect, which emits no event. */
  #take(revision: number, changes: Changes): void {
    if (changes.length > 0) {
      this.store.revision = revision - 1;
      this.store.commit(changes);
    }
    this.store.revision = revision;
    this.store.appliedIndex++;
  }

  /**
   * Simulates the leader's announcement that this partition will get no further writes at the revisions assigned so
   * far.
   */
  tell(): void {
    this.closed.told(this.store.appliedIndex + this.#pending.length, this.#cluster.known);
  }

  /** Delivers all pending writes as a snapshot. */
  installSnapshot(compactRevision?: number): void {
    const pending = this.#pending.splice(0);
    this.store.installSnapshot(() => {
      for (const { revision, changes } of pending) this.#take(revision, changes);
    }, compactRevision);
    this.closed.applied();
    this.#answer();
  }

  #readIndex(): Promise<number> {
    this.claims++;
    if (this.failure !== undefined) return Promise.reject(this.failure);
    const at = this.#cluster.known;
    return new Promise((resolve) => {
      this.#claims.push({ at, resolve });
      this.#answer();
    });
  }

  #answer(): void {
    const first = this.#pending[0]?.revision ?? Number.POSITIVE_INFINITY;
    for (const { at, resolve } of this.#claims) {
      if (at >= first) continue;
      this.closed.reached(at, 0);
      resolve(at);
    }
    this.#claims = this.#claims.filter(({ at }) => at >= first);
  }
}

export class FakePartitions {
  readonly scheduler = new Scheduler();
  readonly host: ManualHost = this.scheduler.host();
  readonly partitions: readonly FakePartition[];
  readonly router: Router;
  known = 1;

  /** A key belongs to the partition of its first letter (`a` to the first); a range spans all partitions. */
  constructor(size: number) {
    this.partitions = Array.from({ length: size }, (_, i) => new FakePartition(this, i + 1));
    const groups = this.partitions.map(({ group }) => group);
    const forKey = (key: Uint8Array): GroupHandle => groups[((key[0] as number) - 0x61) % size] as GroupHandle;
    this.router = fakeRouter(groups, {
      forKey,
      forRange: (key, rangeEnd) => (rangeEnd.length === 0 ? [forKey(key)] : groups),
      forLease: () => groups[0] as GroupHandle,
    });
  }

  /**
   * Assigns one revision to changes in several partitions, in the given order, as a cross-partition transaction does.
   * Applies nothing.
   */
  transaction(changes: readonly (readonly [FakePartition, Changes])[]): number {
    const revision = ++this.known;
    const parts = new Map<FakePartition, Changes>();
    let sub = 0;
    for (const [partition, own] of changes) {
      const part = parts.get(partition) ?? [];
      parts.set(partition, part);
      for (const change of own) part.push({ ...change, sub: sub++ });
    }
    for (const [partition, own] of parts) partition.number(own, revision);
    return revision;
  }

  /** The applied events of all partitions, merged into one history. */
  get log(): FakeStore['log'] {
    const all = this.partitions.flatMap(({ store }) => store.log).sort((a, b) => a.revision - b.revision);
    const out: FakeStore['log'] = [];
    for (const { revision, events } of all) {
      const last = out.at(-1);
      if (last?.revision === revision) {
        out[out.length - 1] = { revision, events: [...last.events, ...events].sort((a, b) => a.sub - b.sub) };
      } else out.push({ revision, events });
    }
    return out;
  }
}
