// A replica of a group without Raft: an entry is committed as soon as it is appended to a shared array. Each replica
// applies the array at its own pace, and the leader never changes.

import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../../src/errors.js';
import type { GroupHandle, LeaderHandler, Leadership, PeerMethod } from '../../../src/multiraft/group-handle.js';
import { ReplicaReader } from '../../../src/multiraft/remote/replica-reader.js';
import { ClosedRevisionTracker } from '../../../src/multiraft/replica/closed-revision.js';
import { encodeCommand } from '../../../src/mvcc/format/command.js';
import type { MvccStore } from '../../../src/mvcc/state-machine.js';
import type { ApplyResult, CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { firstConf } from '../../../src/raft/conf-change.js';
import { type ConfState, type Entry, EntryType, type NodeId, type RaftStatus } from '../../../src/raft/raft-types.js';
import { SerialQueue } from '../../../src/runtime/serial.js';
import { IDLE_GROUP } from '../../sim/idle-parts.js';
import type { Dice } from '../model/profile.js';
import type { Host } from './host.js';

export const [GROUP, LEADER, FOLLOWER] = [1, 1n, 2n];
const TERM = 1;

const isConfChange = ({ type }: Entry): boolean => type === EntryType.confChange;

export class SharedLog {
  readonly entries: Entry[] = [];
  /** The replicas that are running. */
  readonly replicas = new Map<NodeId, LogGroup>();

  /** Returns the entry's index, which is also the command's request number. */
  append(kind: CommandKind, origin: NodeId, payload: Uint8Array): number {
    const index = this.entries.length + 1;
    this.entries.push({ term: TERM, index, type: EntryType.normal, data: encodeCommand(kind, origin, index, payload) });
    for (const replica of this.replicas.values()) replica.wake();
    return index;
  }

  /** The only voter of the new configuration is the entry's index, so a state shows which entry it has applied last. */
  appendConfChange(): void {
    this.entries.push({ term: TERM, index: this.entries.length + 1, type: EntryType.confChange, data: EMPTY });
    for (const replica of this.replicas.values()) replica.wake();
  }

  /** Throws unless `conf` is the configuration after the entry at `index`. */
  checkConf(index: number, { voters }: ConfState): void {
    const expected = this.entries.slice(0, index).findLast(isConfChange)?.index ?? 0;
    if (Number(voters[0] ?? 0) !== expected)
      throw new Error(`the state at entry ${index} has the configuration of entry ${voters} instead of ${expected}`);
  }
}

export interface ReplicaParts {
  readonly self: NodeId;
  readonly host: Host;
  readonly log: SharedLog;
  readonly dice: Dice;
  readonly failed: (error: unknown) => void;
}

export class LogGroup implements GroupHandle {
  readonly id = GROUP;
  readonly isHere = true;
  readonly raftLog = IDLE_GROUP.raftLog;
  readonly isLeased = IDLE_GROUP.isLeased;
  readonly store: MvccStore;
  readonly closed: ClosedRevisionTracker;
  readonly reader: ReplicaReader;
  readonly leadership: Leadership;
  readonly #parts: ReplicaParts;
  readonly #entriesPerBatchMax: number;
  readonly #queue = new SerialQueue();
  readonly #handlers = new Map<PeerMethod, LeaderHandler>();
  /** Both are in the order of their log indexes. */
  readonly #proposals = new Map<number, { resolve(result: ApplyResult): void; reject(error: Error): void }>();
  readonly #reads: { readonly index: number; resolve(revision: number): void }[] = [];
  #isAwake = false;

  constructor(parts: ReplicaParts, store: MvccStore) {
    const isLeader = parts.self === LEADER;
    this.#parts = parts;
    this.#entriesPerBatchMax = parts.dice.pick([2, 20, 1_000]);
    this.store = store;
    this.leadership = { term: TERM, leader: LEADER, isLeader, ready: isLeader };
    this.closed = new ClosedRevisionTracker(store);
    this.reader = new ReplicaReader(this);
    store.onApplied(({ request }, result) => {
      this.#proposals.get(request)?.resolve(result);
      this.#proposals.delete(request);
    });
  }

  get isRunning(): boolean {
    return this.#parts.log.replicas.get(this.#parts.self) === this;
  }

  /** Applies the next entries soon. */
  wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    const { host, log, dice, failed } = this.#parts;
    const apply = async (): Promise<void> => {
      const from = this.store.appliedIndex;
      const entries = log.entries.slice(from, from + 1 + dice.below(this.#entriesPerBatchMax));
      if (!this.isRunning) return;
      const confAt = entries.findIndex(isConfChange);
      if (confAt === 0) await this.store.apply(entries.slice(0, 1), firstConf([BigInt(from + 1)]));
      else if (entries.length > 0) await this.store.apply(confAt < 0 ? entries : entries.slice(0, confAt));
      this.#isAwake = false;
      this.#applied();
    };
    host.post(() => void this.betweenBatches(apply).catch(failed));
  }

  /** Runs a task while no entry is applied. */
  betweenBatches(task: () => Promise<void>): Promise<void> {
    return this.#queue.run(task);
  }

  #applied(): void {
    const { appliedIndex } = this.store;
    while (this.#reads[0] !== undefined && this.#reads[0].index <= appliedIndex) this.#reads.shift()?.resolve(0);
    for (const [index, { reject }] of this.#proposals) {
      if (index > appliedIndex) break;
      // A snapshot has skipped the entry.
      this.#proposals.delete(index);
      reject(errors.timeout());
    }
    if (appliedIndex < this.#parts.log.entries.length) this.wake();
  }

  propose(kind: CommandKind, payload: Uint8Array): Promise<ApplyResult> {
    const { log, self } = this.#parts;
    return new Promise((resolve, reject) => this.#proposals.set(log.append(kind, self, payload), { resolve, reject }));
  }

  readIndex(): Promise<number> {
    const index = this.#parts.log.entries.length;
    return new Promise((resolve) =>
      index <= this.store.appliedIndex ? resolve(0) : this.#reads.push({ index, resolve }),
    );
  }

  async confirmLeadership(onCommitIndex?: (index: number) => void): Promise<void> {
    if (onCommitIndex !== undefined) await this.confirmState();
  }

  async confirmState(): Promise<void> {
    await this.readIndex();
  }

  get storedTerm(): number {
    return this.leadership.term;
  }

  async callLeader(method: PeerMethod, body: Uint8Array): Promise<Uint8Array> {
    const leader = this.#parts.log.replicas.get(LEADER) as LogGroup;
    await leader.#parts.host.enter();
    try {
      return await (leader.#handlers.get(method) as LeaderHandler)(body);
    } finally {
      await this.#parts.host.enter();
    }
  }

  setLeaderHandler(method: PeerMethod, handler: LeaderHandler): void {
    this.#handlers.set(method, handler);
  }

  onLeadership(fn: (leadership: Leadership) => void): void {
    this.#parts.host.post(() => fn(this.leadership));
  }

  onMoved(): void {}

  handOver(): Promise<void> {
    return Promise.reject(errors.notLeader());
  }

  transferLeadership(): Promise<void> {
    return Promise.reject(errors.notLeader());
  }

  status(): RaftStatus {
    return { term: TERM, leader: LEADER, commit: this.#parts.log.entries.length } as RaftStatus;
  }
}
