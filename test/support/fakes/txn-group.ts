// A partition's group without Raft, for cross-partition transactions: one log, a real in-memory state machine, and
// revisions assigned as on a leader. The test controls who leads, what is applied, and whether leadership can be
// confirmed.

import { IDLE_GROUP } from '../../../jepsen-lite/sim/idle-parts.js';
import { errors } from '../../../src/errors.js';
import type {
  EntryOptions,
  LeaderHandler,
  Leadership,
  OpenWork,
  PeerMethod,
} from '../../../src/multiraft/group-handle.js';
import { ReplicaReader } from '../../../src/multiraft/remote/replica-reader.js';
import { ClosedRevisionTracker } from '../../../src/multiraft/replica/closed-revision.js';
import { RevisionAssigner } from '../../../src/multiraft/replica/revision-assigner.js';
import { encodeCommand, stamp, takesRevision } from '../../../src/mvcc/format/command.js';
import { type MvccStore, openMvcc } from '../../../src/mvcc/state-machine.js';
import type { ApplyResult, CommandKind } from '../../../src/mvcc/state-machine-types.js';
import type { KeyOwnershipOf } from '../../../src/mvcc/tables/routing-record.js';
import { type Entry, EntryType, type ProposeResult, type RaftStatus } from '../../../src/raft/raft-types.js';
import type { Timers } from '../../../src/runtime/ports.js';
import type { TxnGroup } from '../../../src/txn/participant.js';
import { MemoryState } from './memory-state.js';

const SELF = 1n;

export interface FakeTxnGroupOptions {
  readonly id: number;
  readonly take: (count: number) => Promise<number>;
  readonly timers: Timers;
  readonly keyOwnershipOf?: KeyOwnershipOf;
}

export class FakeTxnGroup implements TxnGroup {
  readonly id: number;
  readonly isHere = true;
  readonly raftLog = IDLE_GROUP.raftLog;
  readonly isLeased = IDLE_GROUP.isLeased;
  readonly reader = new ReplicaReader(this);
  readonly store: MvccStore;
  readonly closed: ClosedRevisionTracker;
  readonly assigner: RevisionAssigner;
  readonly log: Entry[] = [];
  leadership: Leadership = { term: 0, leader: 0n, isLeader: false, ready: false };
  /** Peer methods whose calls are dropped. */
  readonly lost = new Set<PeerMethod>();
  /** While true, the quorum is unreachable: nothing commits, and leadership cannot be confirmed. */
  cutOff = false;
  openWork: OpenWork | undefined;
  readonly #waiting = new Map<number, { resolve(r: ApplyResult): void; reject(e: Error): void }>();
  readonly #handlers = new Map<PeerMethod, LeaderHandler>();
  readonly #leadershipListeners: ((l: Leadership) => void)[] = [];
  readonly #visibleListeners: (() => void)[] = [];
  #request = 1;
  #applying: Promise<void> = Promise.resolve();

  static async open(options: FakeTxnGroupOptions): Promise<FakeTxnGroup> {
    const state = new MemoryState();
    const { keyOwnershipOf } = options;
    const store = await openMvcc({
      self: SELF,
      state,
      quotaBytes: 1e9,
      sequenced: true,
      keyOwnershipOf,
    });
    return new FakeTxnGroup(options, store);
  }

  private constructor(options: FakeTxnGroupOptions, store: MvccStore) {
    this.id = options.id;
    this.store = store;
    this.closed = new ClosedRevisionTracker(store);
    this.assigner = new RevisionAssigner({
      ask: options.take,
      append: (term, data) => this.#append(term, data),
      after: (ms, fn) => options.timers.after(ms, fn),
    });
    store.onApplied((command, result) => {
      this.#waiting.get(command.request)?.resolve(result);
      this.#waiting.delete(command.request);
    });
  }

  /** Becomes the leader in a new term, after applying the whole log. */
  async lead(): Promise<void> {
    this.cutOff = false;
    await this.#apply();
    const term = this.leadership.term + 1;
    this.#setLeadership({ term, leader: SELF, isLeader: true, ready: true });
  }

  /** Steps down. If `loses` is true, the unapplied log entries are discarded. */
  depose(loses: boolean): void {
    if (loses) this.log.length = this.store.appliedIndex;
    this.#setLeadership({ term: this.leadership.term + 1, leader: 0n, isLeader: false, ready: false });
    for (const { reject } of this.#waiting.values()) reject(errors.timeoutConnectionLost());
    this.#waiting.clear();
  }

  #setLeadership(leadership: Leadership): void {
    this.leadership = leadership;
    const { term, isLeader } = leadership;
    this.assigner.lead(isLeader ? term : 0);
    if (isLeader) this.assigner.open(term, this.store.revision, this.store.txns.prepared !== undefined);
    for (const fn of this.#leadershipListeners) fn(leadership);
  }

  #append(term: number, data: readonly Uint8Array[]): ProposeResult {
    if (term !== this.leadership.term || !this.leadership.isLeader) return { ok: false, reason: 'notLeader' };
    const firstIndex = this.log.length + 1;
    data.forEach((bytes, i) => {
      this.log.push({ term, index: firstIndex + i, type: EntryType.normal, data: bytes });
    });
    if (!this.cutOff) void this.#apply();
    return { ok: true, term, firstIndex };
  }

  /** Restores the quorum, and commits the whole log. */
  heal(): Promise<void> {
    this.cutOff = false;
    return this.#apply();
  }

  #apply(): Promise<void> {
    this.#applying = this.#applying.then(async () => {
      const entries = this.log.slice(this.store.appliedIndex);
      if (entries.length > 0) await this.store.apply(entries);
      for (const fn of this.#visibleListeners.splice(0)) fn();
    });
    return this.#applying;
  }

  propose(
    kind: CommandKind,
    payload: Uint8Array,
    _timeoutMs?: number,
    onlyInTerm = 0,
    { revision = 0, onAppended }: EntryOptions = {},
  ): Promise<ApplyResult> {
    const { term } = this.leadership;
    if (onlyInTerm !== 0 && onlyInTerm !== term) return Promise.reject(errors.leaderChanged());
    const request = this.#request++;
    const plain = encodeCommand(kind, SELF, request, payload);
    const data = revision > 0 ? stamp(plain, revision) : plain;
    return new Promise((resolve, reject) => {
      this.#waiting.set(request, { resolve, reject });
      const refused = (): void => {
        this.#waiting.delete(request);
        reject(errors.leaderChanged());
      };
      if (takesRevision(data)) this.assigner.add([data], (placement) => placement !== 'placed' && refused());
      else if (this.#append(term, [data]).ok) onAppended?.();
      else refused();
    });
  }

  async confirmLeadership(): Promise<void> {
    const { term, isLeader } = this.leadership;
    if (!isLeader) throw errors.notLeader();
    await Promise.resolve();
    if (this.cutOff || this.leadership.term !== term) throw errors.leaderChanged();
  }

  confirmState(): Promise<void> {
    return this.confirmLeadership();
  }

  get storedTerm(): number {
    return this.leadership.term;
  }

  async callLeader(method: PeerMethod, body: Uint8Array): Promise<Uint8Array> {
    const handler = this.#handlers.get(method);
    if (this.lost.has(method) || handler === undefined || !this.leadership.isLeader) throw errors.timeout();
    return handler(body);
  }

  setLeaderHandler(method: PeerMethod, handler: LeaderHandler): void {
    this.#handlers.set(method, handler);
  }

  onMoved(): void {}

  onLeadership(fn: (l: Leadership) => void): void {
    this.#leadershipListeners.push(fn);
  }

  async whenApplied(index: number): Promise<void> {
    while (this.store.appliedIndex < index) await new Promise<void>((resolve) => this.#visibleListeners.push(resolve));
  }

  closingWaitsFor(work: OpenWork): void {
    this.openWork = work;
  }

  readIndex(): Promise<number> {
    return Promise.reject(errors.noLeader());
  }

  handOver(): Promise<void> {
    return Promise.reject(errors.notLeader());
  }

  transferLeadership(): Promise<void> {
    return Promise.reject(errors.notLeader());
  }

  status(): RaftStatus {
    return { lastIndex: this.log.length } as RaftStatus;
  }
}
