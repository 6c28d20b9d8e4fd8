// Replicated groups without consensus: all nodes share one log and apply it with arbitrary lag, and the leader changes.
// Small worlds use them to test the layers above groups, at thousands of message and apply schedules a second.

import { errors } from '../../src/errors.js';
import type { GroupHandle, LeaderHandler, Leadership, PeerMethod } from '../../src/multiraft/group-handle.js';
import { ReplicaReader } from '../../src/multiraft/remote/replica-reader.js';
import { ClosedRevisionTracker } from '../../src/multiraft/replica/closed-revision.js';
import { SeenRevision } from '../../src/multiraft/seen-revision.js';
import { encodeCommand, stamp, takesRevision } from '../../src/mvcc/format/command.js';
import { type MvccStore, openMvcc } from '../../src/mvcc/state-machine.js';
import type { ApplyResult, CommandKind } from '../../src/mvcc/state-machine-types.js';
import type { KeyOwnershipOf } from '../../src/mvcc/tables/routing-record.js';
import { type Entry, EntryType, type RaftStatus } from '../../src/raft/raft-types.js';
import type { Runtime } from '../../src/runtime/ports.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { StateStore } from '../../src/storage/shared-state.js';
import type { SimRandom } from '../runtime/random.js';
import { IDLE_GROUP } from './idle-parts.js';

/** State shared by all Raft-less groups of one simulation. */
export interface PlainWorld {
  readonly random: SimRandom;
  /** The newest assigned revision. */
  revision: number;
  /** Message latency from one node to another, in ms. */
  distance(from: number, to: number): number;
  /** Delay before a node applies a committed entry, in ms. */
  lag(node: number): number;
}

const RETRY_MS = 5;

/** The log of one group. */
export class PlainGroup {
  readonly id: number;
  readonly world: PlainWorld;
  readonly entries: Entry[] = [];
  readonly replicas: PlainReplica[] = [];
  term = 0;
  leader: PlainReplica | undefined;

  constructor(id: number, world: PlainWorld) {
    this.id = id;
    this.world = world;
  }

  append(data: Uint8Array): number {
    const { world, term } = this;
    const index = this.entries.length + 1;
    // The revision is assigned on append, so log order, revision order and real-time order agree.
    const entry = takesRevision(data) && this.id > 0 ? stamp(data, ++world.revision) : data;
    this.entries.push({ term, index, type: EntryType.normal, data: entry });
    for (const replica of this.replicas) replica.committed();
    return index;
  }

  /** Makes `replica` the leader once it has applied the whole log. */
  async elect(replica: PlainReplica): Promise<void> {
    const term = ++this.term;
    this.leader = undefined;
    for (const one of this.replicas) one.setLeadership({ term, leader: 0n, isLeader: false, ready: false });
    await replica.reach(this.entries.length);
    if (this.term !== term) return;
    this.leader = replica;
    replica.setLeadership({ term, leader: replica.self, isLeader: true, ready: true });
  }
}

export class PlainReplica implements GroupHandle {
  readonly id: number;
  readonly self: bigint;
  readonly isHere = true;
  readonly raftLog = IDLE_GROUP.raftLog;
  readonly isLeased = IDLE_GROUP.isLeased;
  readonly reader: ReplicaReader;
  readonly store: MvccStore;
  readonly closed: ClosedRevisionTracker;
  leadership: Leadership = { term: 0, leader: 0n, isLeader: false, ready: false };
  readonly #group: PlainGroup;
  readonly #node: number;
  readonly #runtime: Runtime;
  readonly #handlers = new Map<PeerMethod, LeaderHandler>();
  readonly #leadershipListeners: ((l: Leadership) => void)[] = [];
  readonly #results = new Map<number, (result: ApplyResult) => void>();
  #waiting: { readonly index: number; readonly resolve: () => void }[] = [];
  #request = 1;
  #applying = false;
  #scheduled = false;

  static async open(
    group: PlainGroup,
    node: number,
    runtime: Runtime,
    stores: StateStore,
    keyOwnershipOf: KeyOwnershipOf,
  ): Promise<PlainReplica> {
    const state = await stores.openGroup(group.id);
    const self = BigInt(node + 1);
    const sequenced = group.id > 0;
    const store = await openMvcc({ self, state, quotaBytes: 0, sequenced, keyOwnershipOf });
    return new PlainReplica(group, node, runtime, store);
  }

  private constructor(group: PlainGroup, node: number, runtime: Runtime, store: MvccStore) {
    this.id = group.id;
    this.self = BigInt(node + 1);
    this.store = store;
    this.closed = new ClosedRevisionTracker(store);
    this.reader = new ReplicaReader(this, new SeenRevision());
    this.#group = group;
    this.#node = node;
    this.#runtime = runtime;
    group.replicas.push(this);
    store.onApplied((command, result) => {
      this.#results.get(command.request)?.(result);
      this.#results.delete(command.request);
    });
  }

  setLeadership(leadership: Leadership): void {
    this.leadership = leadership;
    for (const fn of this.#leadershipListeners) fn(leadership);
  }

  /** Schedules applying newly committed entries. */
  committed(): void {
    if (this.#scheduled || this.#applying) return;
    this.#scheduled = true;
    const lagMs = this.#group.leader === this ? 0 : this.#group.world.lag(this.#node);
    this.#runtime.timers.after(lagMs, () => {
      this.#scheduled = false;
      void this.#apply();
    });
  }

  async #apply(): Promise<void> {
    const { entries } = this.#group;
    this.#applying = true;
    // Apply one entry at a time, so that a waiter sees the state immediately after its entry.
    const next = entries[this.store.appliedIndex];
    if (next !== undefined) await this.store.apply([next]);
    this.#applying = false;
    const { appliedIndex } = this.store;
    const reached = this.#waiting.filter(({ index }) => index <= appliedIndex);
    this.#waiting = this.#waiting.filter(({ index }) => index > appliedIndex);
    for (const { resolve } of reached) resolve();
    if (appliedIndex < entries.length) this.committed();
  }

  reach(index: number): Promise<void> {
    if (this.store.appliedIndex >= index) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ index, resolve }));
  }

  /** Simulates a message to the leader. Resolves to the replica that leads when the message arrives. */
  async #leader(): Promise<PlainReplica> {
    const { world } = this.#group;
    for (;;) {
      const to = this.#group.leader;
      await sleep(this.#runtime.timers, to === undefined ? RETRY_MS : world.distance(this.#node, to.#node));
      if (to !== undefined && to === this.#group.leader) return to;
    }
  }

  #back(from: PlainReplica): Promise<void> {
    return sleep(this.#runtime.timers, this.#group.world.distance(from.#node, this.#node));
  }

  async propose(kind: CommandKind, payload: Uint8Array, _timeoutMs?: number, onlyInTerm = 0): Promise<ApplyResult> {
    const request = this.#request++;
    const result = new Promise<ApplyResult>((resolve) => this.#results.set(request, resolve));
    if (onlyInTerm === 0) await this.#leader();
    else if (this.leadership.term !== onlyInTerm || !this.leadership.isLeader) throw errors.leaderChanged();
    this.#group.append(encodeCommand(kind, this.self, request, payload));
    return result;
  }

  /**
   * Also records that the partition will apply no more writes at or below the current revision (rule B4). That is safe
   * because revisions are assigned on append here, so none is ever pending.
   */
  async readIndex(): Promise<number> {
    const beganMs = this.#runtime.clock.monotonicMs();
    const leader = await this.#leader();
    const { revision } = this.#group.world;
    const index = this.#group.entries.length;
    await this.#back(leader);
    await this.reach(index);
    this.closed.reached(revision, beganMs);
    return revision;
  }

  get storedTerm(): number {
    return this.leadership.term;
  }

  async callLeader(method: PeerMethod, body: Uint8Array): Promise<Uint8Array> {
    for (;;) {
      const leader = await this.#leader();
      const handler = leader.#handlers.get(method);
      if (handler === undefined) throw errors.noLeader();
      try {
        const response = await handler(body);
        await this.#back(leader);
        return response;
      } catch (error) {
        if (!errors.noLeader.is(error) && !errors.leaderChanged.is(error)) throw error;
      }
      await sleep(this.#runtime.timers, RETRY_MS);
    }
  }

  setLeaderHandler(method: PeerMethod, handler: LeaderHandler): void {
    this.#handlers.set(method, handler);
  }

  onLeadership(fn: (l: Leadership) => void): void {
    this.#leadershipListeners.push(fn);
  }

  async confirmLeadership(): Promise<void> {}

  async confirmState(): Promise<void> {}

  onMoved(): void {}

  handOver(): Promise<void> {
    return Promise.reject(errors.notLeader());
  }

  transferLeadership(): Promise<void> {
    return Promise.reject(errors.notLeader());
  }

  status(): RaftStatus {
    return { lastIndex: this.#group.entries.length } as RaftStatus;
  }
}
