// What a partition's leader answers to nodes that hold no replica of it (see replica-reader.ts).

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  History,
  type HistoryInit,
  LeaseKeys,
  RangePart,
  type RangePartInit,
  ReadHistory,
  ReadRange,
  type RevisionEventsInit,
} from '../../../proto/gen/remote.js';
import { RangeRequest } from '../../../proto/gen/rpc.js';
import { PartBlock, type PartBlockInit, ReadPart, type SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { decodeCheck } from '../../mvcc/authorization.js';
import { encodeLeaseIds } from '../../mvcc/command.js';
import { weightOfAll } from '../../mvcc/history.js';
import { rankOf } from '../../mvcc/routing-record.js';
import { stateAt } from '../../mvcc/snapshot.js';
import type { RevisionEvents } from '../../mvcc/types.js';
import type { NodeId } from '../../raft/types.js';
import type { Random, Runtime, Timer, Timers } from '../../runtime/ports.js';
import type { SeenRevision } from '../seen-revision.js';
import { packNumbers, unpackNumbers } from '../transport/wire.js';
import { type GroupHandle, type LeaderHandler, PeerMethod } from '../types.js';
import { FollowServer } from './follow-server.js';
import { attachmentsIn, leaseIdsIn, readNow } from './replica-reader.js';
import { atLeader, fromOneReplica, ReplicaView } from './replica-view.js';
import { serveSubmitted } from './submit.js';

export interface ReadServerOptions {
  readonly group: GroupHandle;
  readonly self: NodeId;
  readonly seen: SeenRevision;
  readonly runtime: Pick<Runtime, 'timers' | 'random'>;
  /** Of all groups of this node. */
  readonly groups: () => Iterable<GroupHandle>;
}

/** Create it with the group: it answers while this node leads it. */
export class ReadServer {
  readonly #group: GroupHandle;
  readonly #seen: SeenRevision;
  readonly #self: NodeId;
  /** Of answers that are too large for one message, until they are fetched. */
  readonly #rests: Cursors<KeyValue[]>;

  constructor({ group, self, seen, runtime, groups }: ReadServerOptions) {
    this.#group = group;
    this.#seen = seen;
    this.#self = self;
    this.#rests = new Cursors(runtime);
    serveSubmitted(group, groups);
    new FollowServer({ group, timers: runtime.timers, closedRevision: (revision) => this.#closedRevision(revision) });
    new PartServer({ group, self, runtime, reach: (revision) => this.#reach(revision) });
    const serve = (method: PeerMethod, handler: LeaderHandler): void =>
      group.setLeaderHandler(method, fromOneReplica(group, handler));
    serve(PeerMethod.closedRevision, async (body) => {
      const [revision = 0] = unpackNumbers(body, 1);
      const closed = await this.#closedRevision(revision);
      return packNumbers(closed, rankOf(group.store.routing.table));
    });
    group.setLeaderHandler(
      PeerMethod.readRange,
      async (body) => RangePart.encode(await this.#range(body)),
      (body) => this.#rests.has(ReadRange.decode(body).cursor),
    );
    serve(PeerMethod.readHistory, async (body) => {
      const { from, to, eventsMax, prevKv } = ReadHistory.decode(body);
      await this.#reach(to);
      return History.encode(await historyOf(group, from, to, eventsMax, prevKv));
    });
    serve(PeerMethod.hashKv, async (body) => {
      const [revision = 0] = unpackNumbers(body, 1);
      await this.#reach(revision);
      const { hash, compactRevision, hashRevision } = await group.store.hashKv(revision);
      return packNumbers(hash, compactRevision, hashRevision);
    });
    serve(PeerMethod.leaseKeys, async (body) => {
      await group.readIndex();
      const permitted = body.length > 8 ? decodeCheck(body.subarray(8)).permitted : undefined;
      const { owner, ...found } = attachmentsIn(group, Buffer.from(body).readBigInt64LE(), permitted);
      const exists = found.incarnation !== undefined;
      return LeaseKeys.encode({ ...found, exists, owner: owner?.name, ownerRevision: owner?.revision });
    });
    serve(PeerMethod.leaseIds, async (body) => {
      await group.readIndex();
      return encodeLeaseIds(leaseIdsIn(group, body.length === 0 ? undefined : Buffer.from(body).toString()));
    });
  }

  /** `revision`: what the asking node knows to have been handed out. */
  async #closedRevision(revision: number): Promise<number> {
    this.#seen.learn(revision);
    const closed = await this.#group.readIndex();
    return Math.max(closed, this.#group.store.revision);
  }

  /** Until nothing at or below `revision` is still to come here. The log is in the order of revisions. */
  async #reach(revision: number): Promise<void> {
    if (this.#group.store.revision < revision) await this.#closedRevision(revision);
  }

  async #range(body: Uint8Array): Promise<RangePartInit> {
    const { request = RangeRequest.empty(), at, known, cursor } = ReadRange.decode(body);
    if (cursor !== 0) return this.#rest(cursor);
    this.#seen.learn(known);
    const { response, revision } = await atLeader(this.#group, () => this.#read(request, at));
    const { kvs, count, more } = response;
    const rulesRank = rankOf(this.#group.store.routing.table);
    return { revision, count, more, rulesRank, ...this.#first(kvs) };
  }

  /** As many as fit into a message. */
  #first(kvs: KeyValue[]): RangePartInit {
    let bytes = 0;
    const end = kvs.findIndex((kv, i) => {
      bytes += sizeOf(kv);
      return i > 0 && bytes > limits.remoteAnswerBytesMax;
    });
    if (end < 0) return { kvs, cursor: 0 };
    this.#rests.refuseWhenFull();
    return { kvs: kvs.slice(0, end), cursor: this.#rests.keep(kvs.slice(end)), memberId: this.#self };
  }

  #rest(cursor: number): RangePartInit {
    const rest = this.#rests.take(cursor);
    if (rest === undefined) throw errors.restGone();
    return this.#first(rest);
  }

  async #read(request: RangeRequest, at: number) {
    if (at === 0) return readNow(this.#group, request, await this.#closedRevision(0));
    await this.#reach(at);
    return { response: await this.#group.store.rangeAt(request, at), revision: at };
  }
}

/** Of [from, to]: whole revisions, as many as fit into a message. Throws compacted. */
export async function historyOf(
  { store }: GroupHandle,
  from: number,
  to: number,
  eventsMax: number,
  prevKv: boolean,
): Promise<HistoryInit> {
  const all = await store.history(from, to, eventsMax, prevKv);
  return wireHistory(all, weightOfAll(all) >= eventsMax ? (all.at(-1)?.revision ?? to) : to);
}

/** `covered`: up to where nothing is missing in `all`. */
export function wireHistory(all: readonly RevisionEvents[], covered: number): HistoryInit {
  const revisions: RevisionEventsInit[] = [];
  let bytes = 0;
  for (const batch of all) {
    bytes += bytesOf(batch);
    if (bytes > limits.remoteAnswerBytesMax && revisions.length > 0) return { revisions, covered: batch.revision - 1 };
    revisions.push(wireOf(batch));
  }
  return { revisions, covered };
}

function bytesOf({ events }: RevisionEvents): number {
  return events.reduce((sum, { kv, prev }) => sum + sizeOf(kv) + (prev === undefined ? 0 : sizeOf(prev)), 0);
}

function wireOf({ revision, events }: RevisionEvents): RevisionEventsInit {
  return {
    revision,
    events: events.map(({ type, kv, prev }) => ({ type: type === 'put' ? 0 : 1, kv, prevKv: prev })),
    subs: events.map(({ sub }) => sub),
  };
}

const sizeOf = ({ key, value }: KeyValue): number => key.length + value.length + 48;

export interface PartServerOptions {
  readonly group: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'timers' | 'random'>;
  /** Resolves when nothing at or below `revision` is still to come here. */
  readonly reach: (revision: number) => Promise<void>;
}

type Blocks = AsyncGenerator<SnapshotBlock, void, void>;

/** A partition's part of a snapshot, block by block. */
export class PartServer {
  readonly #options: PartServerOptions;
  /** Parts that wait to be read on. Each keeps a view of the disk. */
  readonly #open: Cursors<Blocks>;

  constructor(options: PartServerOptions) {
    this.#options = options;
    // Closes the view, for which nobody waits.
    this.#open = new Cursors(options.runtime, (blocks) => void blocks.return().catch(() => {}));
    options.group.setLeaderHandler(
      PeerMethod.readPart,
      async (body) => PartBlock.encode(await this.#read(body)),
      (body) => this.#open.has(ReadPart.decode(body).cursor),
    );
  }

  async #read(body: Uint8Array): Promise<PartBlockInit> {
    const { revision, cursor } = ReadPart.decode(body);
    const blocks = cursor === 0 ? await this.#begin(revision) : this.#resume(cursor);
    const { value: block } = await blocks.next();
    if (block === undefined) return { cursor: 0 };
    return { block, cursor: this.#open.keep(blocks), memberId: this.#options.self };
  }

  async #begin(revision: number): Promise<Blocks> {
    const { group, reach } = this.#options;
    this.#open.refuseWhenFull();
    const replica = ReplicaView.of(group);
    await reach(revision);
    const frozen = await group.store.frozen();
    if (replica?.isGone === false) return stateAt(frozen, revision);
    await frozen.close();
    throw errors.leaderChanged();
  }

  #resume(cursor: number): Blocks {
    const blocks = this.#open.take(cursor);
    // The whole part is fetched anew by who asked for it.
    if (blocks === undefined) throw errors.leaderChanged();
    return blocks;
  }
}

interface Kept<T> {
  readonly rest: T;
  readonly timer: Timer;
}

/** What a leader keeps of an answer that goes to another node in parts, until the next part is asked for. */
export class Cursors<T> {
  readonly #timers: Timers;
  readonly #random: Random;
  readonly #expired: (rest: T) => void;
  /**
   * By cursor. Whoever asks for the rest comes to who leads by then, maybe after others have asked there: so a cursor is drawn,
   * and no other leader, life of this process or reader has it. Counted ones would fit each other's answers.
   */
  readonly #kept = new Map<number, Kept<T>>();

  /** `expired`: nobody asked for the rest in time. */
  constructor({ timers, random }: Pick<Runtime, 'timers' | 'random'>, expired: (rest: T) => void = () => {}) {
    this.#timers = timers;
    this.#random = random;
    this.#expired = expired;
  }

  /** Call it before an answer begins that needs to be kept. Throws tooManyRequests. */
  refuseWhenFull(): void {
    if (this.#kept.size >= limits.remoteAnswersOpenMax) throw errors.tooManyRequests();
  }

  /** Returns the cursor to ask with, never 0. */
  keep(rest: T): number {
    // 53 bits: what a number holds.
    const cursor = Number(this.#random.uint64() >> 11n) || 1;
    const timer = this.#timers.after(limits.requestTimeoutMs, () => {
      this.#kept.delete(cursor);
      this.#expired(rest);
    });
    this.#kept.set(cursor, { rest, timer });
    return cursor;
  }

  has(cursor: number): boolean {
    return this.#kept.has(cursor);
  }

  /** A cursor is good once: who has lost the answer begins anew. Undefined: another leader's or life's, or too late. */
  take(cursor: number): T | undefined {
    const kept = this.#kept.get(cursor);
    kept?.timer.cancel();
    this.#kept.delete(cursor);
    return kept?.rest;
  }
}
