// Serves reads, at a partition's leader, for nodes that hold no replica of it. The client side is replica-reader.ts.

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  History,
  LeaseKeys,
  RangePart,
  type RangePartInit,
  ReadHistory,
  ReadRange,
} from '../../../proto/gen/remote.js';
import { RangeRequest } from '../../../proto/gen/rpc.js';
import { PartBlock, type PartBlockInit, ReadPart, type SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { decodeCheck } from '../../mvcc/apply/authorization.js';
import { encodeLeaseIds } from '../../mvcc/format/command.js';
import { pulled } from '../../mvcc/read/range-streams.js';
import type { TakeKeys } from '../../mvcc/state-machine-types.js';
import { stateAt } from '../../mvcc/state-transfer.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import type { NodeId } from '../../raft/raft-types.js';
import { type AdmissionQueue, admissionQueueOf } from '../../rpc/admission-queue.js';
import type { Random, Runtime, Timer, Timers } from '../../runtime/ports.js';
import type { DiskStatus } from '../disk-policy.js';
import { type GroupHandle, type LeaderHandler, PeerMethod } from '../group-handle.js';
import type { Pauses } from '../pauses.js';
import { dataSizeOf, estimateRead } from '../read-estimate.js';
import type { SeenRevision } from '../seen-revision.js';
import { hasSwitchedOver, isDemoted, mayHaveSwitchedOver } from '../switched-over.js';
import { packNumbers, unpackNumbers } from '../transport/wire.js';
import { FollowServer } from './follow-server.js';
import { serveGets } from './get-server.js';
import { historyOf, sizeOf } from './history-response.js';
import { readSharing } from './read-sharing.js';
import { attachmentsIn, leaseIdsIn, type ReadAnswer, readNow } from './replica-reader.js';
import { atLeader, fromOneReplica, ReplicaView } from './replica-view.js';
import { type MakeRoom, serveSubmitted } from './submit.js';

export interface ReadServerOptions {
  readonly group: GroupHandle;
  readonly self: NodeId;
  readonly seen: SeenRevision;
  readonly runtime: Pick<Runtime, 'timers' | 'random'> & Partial<Pick<Runtime, 'workload'>>;
  /** All groups of this node. */
  readonly groups: () => Iterable<GroupHandle>;
  readonly disks: Pick<DiskStatus, 'alarms'>;
  readonly pauses: Pick<Pauses, 'checkArrival'>;
  readonly makeRoom?: MakeRoom;
}

/** Yields the parts of a response, and returns the last one. */
type RangeParts = AsyncGenerator<RangePartInit, RangePartInit, void>;

const abandon = (parts: RangeParts): void => void parts.return({}).catch(() => {});

/** Create it together with the group. It serves requests while this node is the leader. */
export class ReadServer {
  readonly #group: GroupHandle;
  readonly #seen: SeenRevision;
  readonly #self: NodeId;
  readonly #groups: ReadServerOptions['groups'];
  #system: GroupHandle | undefined;
  /** The unfetched remainders of responses that are too large for one message. */
  readonly #remainders: Cursors<RangeParts>;
  readonly #admission: AdmissionQueue;

  constructor({ group, self, seen, runtime, groups, disks, pauses, makeRoom }: ReadServerOptions) {
    this.#group = group;
    this.#seen = seen;
    this.#self = self;
    this.#groups = groups;
    this.#remainders = new Cursors(runtime, abandon);
    this.#admission = admissionQueueOf(runtime.timers);
    const sharing = readSharing({ group, self, runtime, groups });
    const closedRevision = (known: number): Promise<number> => this.#closedRevision(known);
    serveGets({
      group,
      sharing,
      admission: this.#admission,
      closedRevision: (known) => this.#forClient(closedRevision(known)),
    });
    serveSubmitted(group, groups, disks, pauses, makeRoom);
    const { kept } = new FollowServer({ group, timers: runtime.timers, sharing, closedRevision });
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
      (body) => this.#remainders.has(ReadRange.decode(body).cursor),
    );
    serve(PeerMethod.readHistory, async (body) => {
      const request = ReadHistory.decode(body);
      await this.#reach(request.to);
      return History.encode(await historyOf(group, request, kept.pinFor(request.from)));
    });
    for (const method of [PeerMethod.hashKv, PeerMethod.hashKeys]) {
      serve(method, async (body) => {
        const [revision = 0] = unpackNumbers(body, 1);
        await this.#reach(revision);
        const { hash, compactRevision, hashRevision } = await group.store.hashKv(
          revision,
          method === PeerMethod.hashKv,
        );
        return packNumbers(hash, compactRevision, hashRevision);
      });
    }
    serve(PeerMethod.leaseKeys, async (body) => {
      await group.readIndex();
      const permitted = body.length > 8 ? decodeCheck(body.subarray(8)).permitted : undefined;
      const {
        owner,
        grantIndex: incarnation,
        ...found
      } = attachmentsIn(group, Buffer.from(body).readBigInt64LE(), permitted);
      const exists = incarnation !== undefined;
      return LeaseKeys.encode({ ...found, exists, incarnation, owner: owner?.name, ownerRevision: owner?.revision });
    });
    serve(PeerMethod.leaseIds, async (body) => {
      await group.readIndex();
      return encodeLeaseIds(leaseIdsIn(group, body.length === 0 ? undefined : Buffer.from(body).toString()));
    });
  }

  /**
   * Resolves to a revision at or below which this partition will apply no more writes. `revision` is the highest that
   * the requesting node knows to be assigned.
   */
  async #closedRevision(revision: number): Promise<number> {
    const isBelieved = this.#seen.believesPeers;
    this.#seen.hear(revision);
    const closed = await this.#group.readIndex();
    // I11: this replica has only now learned that the sequencer has taken over, so the round did not cover `revision`.
    if (!isBelieved && this.#seen.believesPeers) return this.#closedRevision(revision);
    return Math.max(closed, this.#group.store.revision);
  }

  /**
   * Waits until this partition has applied all its writes at or below `revision`. The log is in revision order, so
   * there is no wait if the store has reached that revision.
   */
  async #reach(revision: number): Promise<void> {
    if (this.#group.store.revision < revision) await this.#closedRevision(revision);
  }

  /** Refuses a client's read after a switchover. The requester has no replica that would reveal one. */
  async #forClient<T>(catchingUp: Promise<T>): Promise<T> {
    const result = await catchingUp;
    this.#system ??= [...this.#groups()].find(({ id }) => id === SYSTEM_GROUP) ?? this.#group;
    if (mayHaveSwitchedOver(this.#system, [this.#group]) && (await hasSwitchedOver(this.#system)))
      throw errors.switchedOver();
    return result;
  }

  async #range(body: Uint8Array): Promise<RangePartInit> {
    const read = ReadRange.decode(body);
    if (read.cursor === 0) return this.#firstPart(read);
    const parts = this.#remainders.take(read.cursor);
    if (parts === undefined) throw errors.rangeCursorGone();
    const { done, value } = await (read.abandons ? parts.return({}) : parts.next());
    return done === true ? value : this.#withCursor(value, parts);
  }

  /**
   * Fixes the revision, and then admits the read. It counts as running only until its first part is ready: the requester
   * may wait for other partitions before it fetches the next.
   */
  async #firstPart({ request = RangeRequest.empty(), at, known }: ReadRange): Promise<RangePartInit> {
    const group = this.#group;
    this.#seen.hear(known);
    const replica = ReplicaView.of(group);
    const catchUp = (): Promise<number> => (at === 0 ? this.#closedRevision(0) : this.#reach(at).then(() => at));
    const mayBeStale = request.serializable && isDemoted(group.store);
    const closed = await atLeader(group, () => (mayBeStale ? catchUp() : this.#forClient(catchUp())), replica);
    const read = async (take: TakeKeys): Promise<ReadAnswer> =>
      at === 0
        ? readNow(group, request, closed, take)
        : { response: await group.store.rangeAt(request, at, take), revision: at };
    const parts = this.#partsOf((take) => atLeader(group, () => read(take), replica));
    const estimate = estimateRead([group], [request], dataSizeOf([group], limits.requestBytesMax), {
      isStreamed: true,
    });
    const { done, value } = await this.#admission.forwardedRead(estimate, group, () => parts.next());
    if (done === true) return value;
    try {
      this.#remainders.refuseWhenFull();
    } catch (error) {
      abandon(parts);
      throw error;
    }
    return this.#withCursor(value, parts);
  }

  #withCursor(part: RangePartInit, rest: RangeParts): RangePartInit {
    return { ...part, cursor: this.#remainders.keep(rest), memberId: this.#self };
  }

  /** Divides a response into parts that each fit in one message. The read advances only as they are fetched. */
  async *#partsOf(read: (take: TakeKeys) => Promise<ReadAnswer>): RangeParts {
    let summary: RangePartInit = {};
    const scan = pulled(async (take) => {
      const { response, revision } = await read(take);
      summary = {
        revision,
        count: response.count,
        more: response.more,
        rulesRank: rankOf(this.#group.store.routing.table),
      };
      return response;
    });
    let [kvs, bytes]: [KeyValue[], number] = [[], 0];
    for await (const batch of scan) {
      for (const kv of batch) {
        if (kvs.length > 0 && bytes + sizeOf(kv) > limits.remoteResponseBytesMax) {
          yield { ...summary, kvs };
          [kvs, bytes] = [[], 0];
        }
        kvs.push(kv);
        bytes += sizeOf(kv);
      }
    }
    return { ...summary, kvs };
  }
}

export interface PartServerOptions {
  readonly group: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'timers' | 'random'>;
  /** Resolves when this partition has applied all its writes at or below `revision`. */
  readonly reach: (revision: number) => Promise<void>;
}

type Blocks = AsyncGenerator<SnapshotBlock, void, void>;

/** Serves a partition's part of a cluster snapshot, block by block. */
export class PartServer {
  readonly #options: PartServerOptions;
  /** Transfers of this partition's snapshot data that are in progress. Each holds a database snapshot open. */
  readonly #open: Cursors<Blocks>;

  constructor(options: PartServerOptions) {
    this.#options = options;
    // A transfer whose next block is not fetched in time closes its database snapshot in the background.
    this.#open = new Cursors(options.runtime, (blocks) => void blocks.return().catch(() => {}));
    options.group.setLeaderHandler(
      PeerMethod.readPart,
      async (body) => PartBlock.encode(await this.#read(body)),
      (body) => this.#open.has(ReadPart.decode(body).cursor),
    );
  }

  async #read(body: Uint8Array): Promise<PartBlockInit> {
    const { revision, cursor, onlyRenews } = ReadPart.decode(body);
    const blocks = cursor === 0 ? await this.#begin(revision) : this.#resume(cursor);
    if (onlyRenews && cursor !== 0) return { cursor: this.#open.keep(blocks), memberId: this.#options.self };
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
    // The cursor has expired or is unknown. On this error the requester fetches the partition's data again from the
    // start.
    if (blocks === undefined) throw errors.leaderChanged();
    return blocks;
  }
}

interface Kept<T> {
  readonly rest: T;
  readonly timer: Timer;
}

/** Holds the remainder of a multi-part response at the leader until the requester fetches the next part. */
export class Cursors<T> {
  readonly #timers: Timers;
  readonly #random: Random;
  readonly #expired: (rest: T) => void;
  /**
   * Remainders by cursor. A request for the next part may reach a different leader or a restarted process. Cursors are
   * therefore random: sequential ones could match the remainder of another reader's response.
   */
  readonly #kept = new Map<number, Kept<T>>();

  /** `expired` is called with a remainder that was not fetched in time. */
  constructor({ timers, random }: Pick<Runtime, 'timers' | 'random'>, expired: (rest: T) => void = () => {}) {
    this.#timers = timers;
    this.#random = random;
    this.#expired = expired;
  }

  /** Call it before starting a response that needs a cursor. Throws tooManyRequests if too many are open. */
  refuseWhenFull(): void {
    if (this.#kept.size >= limits.remoteCursorsMax) throw errors.tooManyRequests();
  }

  /** Stores a remainder and returns its cursor, which is never 0. */
  keep(rest: T): number {
    // 53 bits fit in a JavaScript number.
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

  /**
   * Removes and returns a remainder, so a requester that loses a response must start over. Undefined if the cursor has
   * expired or comes from another leader or process.
   */
  take(cursor: number): T | undefined {
    const kept = this.#kept.get(cursor);
    kept?.timer.cancel();
    this.#kept.delete(cursor);
    return kept?.rest;
  }
}
