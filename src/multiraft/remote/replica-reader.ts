// Reads a partition for the node's services: from the local replica if there is one, otherwise from the leader.

import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import {
  History,
  LeaseKeys,
  RangePart,
  ReadHistory,
  type ReadHistoryInit,
  ReadRange,
  type WatchedRangeInit,
  type RevisionEvents as WireEvents,
} from '../../../proto/gen/remote.js';
import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { fromName } from '../../bytes.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { encodeCheck } from '../../mvcc/apply/authorization.js';
import { decodeLeaseIds, encodeLeaseIds } from '../../mvcc/format/command.js';
import { type Interval, rangeOf } from '../../mvcc/format/key-range.js';
import { type Stretch, weightOfAll } from '../../mvcc/read/history.js';
import type { WatchedKeys } from '../../mvcc/read/watched-history.js';
import {
  type HashResult,
  type MvccEvent,
  ownerOf,
  type RevisionEvents,
  type RevisionPage,
  type TakeKeys,
} from '../../mvcc/state-machine-types.js';
import { versionOf } from '../../mvcc/tables/lease-table.js';
import type { NodeId } from '../../raft/raft-types.js';
import { type GroupHandle, PeerMethod } from '../group-handle.js';
import { SeenRevision } from '../seen-revision.js';
import { packNumbers, unpackNumbers } from '../transport/wire.js';
import { rangeBytes } from './event-filter.js';
import type { GroupReader, LeaseAttachments, ReadAnswer } from './group-reader.js';
import { localOrRemote, ReplicaView } from './replica-view.js';

export type { LeaseAttachments, ReadAnswer };

const NOTHING = Buffer.alloc(0);
/** Attempts for a multi-part response, since the leader may change several times while it is being fetched. */
const ATTEMPTS_MAX = 5;

/** Remembers whether a caller has received keys, after which its read cannot start over. */
interface Sink {
  hasKeys: boolean;
  readonly take: TakeKeys;
}

function sinkOf(take: TakeKeys | undefined): Sink | undefined {
  if (take === undefined) return undefined;
  const sink: Sink = {
    hasKeys: false,
    take(kvs) {
      sink.hasKeys = true;
      return take(kvs);
    },
  };
  return sink;
}

export class ReplicaReader implements GroupReader {
  readonly #group: GroupHandle;
  readonly #seen: SeenRevision;

  constructor(group: GroupHandle, seen = new SeenRevision()) {
    this.#group = group;
    this.#seen = seen;
  }

  closedRevision(): Promise<number> {
    return this.#either(
      (closed) => Math.max(closed, this.#group.store.revision),
      async () => {
        // C1: send the highest revision that this node has seen. The leader returns one at least as high, up to which
        // its writes are complete.
        const body = await this.#group.callLeader(PeerMethod.closedRevision, packNumbers(this.#seen.revision));
        const [revision = 0, rulesRank = 0] = unpackNumbers(body, 2);
        this.#seen.hear(revision);
        this.#seen.learnRules(rulesRank);
        return revision;
      },
    );
  }

  range(request: RangeRequest, take?: TakeKeys): Promise<ReadAnswer> {
    const sink = sinkOf(take);
    return this.#either(
      (closed) => readNow(this.#group, request, closed, sink?.take),
      () => this.#rangeAtLeader(request, 0, sink),
    );
  }

  /** Runs `here` on the local replica after a ReadIndex round, or `there` if this node has no replica or loses it. */
  #either<T>(here: (closed: number) => T | Promise<T>, there: () => Promise<T>): Promise<T> {
    const group = this.#group;
    if (!group.isHere) return there();
    return localOrRemote(ReplicaView.of(group), async () => here(await group.readIndex()), there);
  }

  /**
   * The local replica, if it has applied all writes up to `revision`. A replica that was recently moved to this node
   * may still be behind.
   */
  #replicaAt(revision: number): ReplicaView | undefined {
    const group = this.#group;
    return group.isHere && group.closed.revision >= revision ? ReplicaView.of(group) : undefined;
  }

  async rangeAt(request: RangeRequest, revision: number, take?: TakeKeys): Promise<RangeResponse> {
    const sink = sinkOf(take);
    return localOrRemote(
      this.#replicaAt(revision),
      (store) => store.rangeAt(request, revision, sink?.take),
      async () => (await this.#rangeAtLeader(request, revision, sink)).response,
    );
  }

  async #rangeAtLeader(request: RangeRequest, at: number, sink: Sink | undefined): Promise<ReadAnswer> {
    for (let attempt = 1; ; attempt++) {
      if (sink?.hasKeys) throw errors.rangeCursorGone();
      try {
        return await this.#fetchRange(request, at, sink?.take);
      } catch (error) {
        // The node that held the rest of the response restarted or is unreachable. Start over, because parts of
        // different responses cannot be combined.
        if (!errors.rangeCursorGone.is(error) || attempt === ATTEMPTS_MAX) throw error;
      }
    }
  }

  async #fetchRange(request: RangeRequest, at: number, take: TakeKeys | undefined): Promise<ReadAnswer> {
    const call = async (body: Uint8Array, keeper?: NodeId): Promise<RangePart> =>
      RangePart.decode(await this.#group.callLeader(PeerMethod.readRange, body, limits.requestTimeoutMs, { keeper }));
    const kvs: KeyValue[] = [];
    let part = await call(ReadRange.encode({ request, at, known: this.#seen.revision }));
    const { memberId } = part;
    for (;;) {
      try {
        if (take !== undefined && part.cursor !== 0) await take(part.kvs);
        else for (const kv of part.kvs) kvs.push(kv);
      } catch (error) {
        // A leader has few cursors. If this request is lost, the cursor expires.
        call(ReadRange.encode({ cursor: part.cursor, abandons: true }), memberId).catch(() => {});
        throw error;
      }
      if (part.cursor === 0) break;
      part = await call(ReadRange.encode({ cursor: part.cursor }), memberId);
    }
    const { revision, rulesRank, count, more } = part;
    this.#seen.hear(revision);
    this.#seen.learnRules(rulesRank);
    return { revision, response: { header: undefined, kvs, more, count } };
  }

  async hashKv(revision: number, withHistory = true): Promise<HashResult> {
    return localOrRemote(
      this.#replicaAt(revision),
      (store) => store.hashKv(revision, withHistory),
      () => this.#hashAtLeader(revision, withHistory),
    );
  }

  async #hashAtLeader(revision: number, withHistory: boolean): Promise<HashResult> {
    const method = withHistory ? PeerMethod.hashKv : PeerMethod.hashKeys;
    const body = await this.#group.callLeader(method, packNumbers(revision));
    const [hash = 0, compactRevision = 0, hashRevision = 0] = unpackNumbers(body, 3);
    return { hash, compactRevision, hashRevision };
  }

  lease(id: bigint, permitted?: readonly Interval[]): Promise<LeaseAttachments> {
    return this.#either(
      () => attachmentsIn(this.#group, id, permitted),
      async () => {
        const check = permitted === undefined ? NOTHING : encodeCheck({ id, grantIndex: 1, version: 0, permitted });
        const body = Buffer.concat([encodeLeaseIds([id]), check]);
        const found = LeaseKeys.decode(await this.#group.callLeader(PeerMethod.leaseKeys, body));
        const { exists, incarnation, partitions, keys, version, owner, ownerRevision, isElsewhere } = found;
        return {
          grantIndex: exists ? incarnation : undefined,
          partitions,
          keys,
          version,
          owner: ownerOf(owner, ownerRevision),
          ...(isElsewhere && { isElsewhere }),
        };
      },
    );
  }

  leaseIds(owner?: string): Promise<bigint[]> {
    return this.#either(
      () => leaseIdsIn(this.#group, owner),
      async () => decodeLeaseIds(await this.#group.callLeader(PeerMethod.leaseIds, Buffer.from(owner ?? ''))),
    );
  }
}

/**
 * Reads the current state of the local replica. `closed` is a revision up to which all of this partition's writes are
 * applied.
 */
export async function readNow(
  group: GroupHandle,
  request: RangeRequest,
  closed: number,
  take?: TakeKeys,
): Promise<ReadAnswer> {
  const { store } = group;
  // Take the revision before reading, so that the response reflects everything at or below it.
  const revision = Math.max(closed, store.revision);
  const response = await store.range(request, take, true);
  return { response, revision: Math.max(response.header?.revision ?? 0, revision) };
}

/** Reads a lease and its keys from the local replica. See GroupReader.lease for `permitted`. */
export function attachmentsIn({ store }: GroupHandle, id: bigint, permitted?: readonly Interval[]): LeaseAttachments {
  const lease = store.lease(id);
  const outside = permitted && store.leaseKeyOutside(id, permitted);
  const sample = outside === undefined ? [] : [fromName(outside)];
  return {
    grantIndex: lease?.grantIndex ?? store.leaseStub(id),
    partitions: lease?.partitions ?? [],
    keys: permitted === undefined ? store.leaseKeys(id) : sample,
    version: lease === undefined ? 0 : versionOf(lease),
    owner: lease?.owner,
    ...(lease === undefined && store.routing.refusesLease(id) && { isElsewhere: true }),
  };
}

export function leaseIdsIn({ store }: GroupHandle, owner: string | undefined): bigint[] {
  const ids: bigint[] = [];
  for (const lease of store.leases()) if (owner === undefined || lease.owner?.name === owner) ids.push(lease.id);
  return ids;
}

/** Like MvccStore.history with `omitsLarge`, but reads from the leader. */
export async function historyAtLeader(
  group: GroupHandle,
  from: number,
  to: number,
  eventsMax: number,
  prevKv: boolean,
): Promise<RevisionEvents[]> {
  const found: RevisionEvents[] = [];
  let left = eventsMax;
  for (let at = from; at <= to && left > 0;) {
    const body = ReadHistory.encode({ from: at, to, eventsMax: left, prevKv, omitsLarge: true });
    const { revisions, covered } = History.decode(await group.callLeader(PeerMethod.readHistory, body));
    const more = revisions.map(eventsOf);
    found.push(...more);
    left -= weightOfAll(more);
    at = covered + 1;
  }
  return found;
}

/** The response may also have the events of other keys, and previous versions that `keys` does not ask for. */
async function readAtLeader(
  group: GroupHandle,
  read: ReadHistoryInit,
  { all, withPrevious }: WatchedKeys,
): Promise<History> {
  const wireOf = (intervals: readonly Interval[], prevKv: boolean): WatchedRangeInit[] =>
    intervals.map(({ start, end }) => ({ ...rangeOf({ key: start, end }), prevKv }));
  const bytes = [...all, ...withPrevious].reduce((sum, interval) => sum + rangeBytes(interval), 0);
  const ranges = bytes > limits.watchCatchUpRangeBytesMax ? [] : [...wireOf(all, false), ...wireOf(withPrevious, true)];
  const body = ReadHistory.encode({ ...read, prevKv: withPrevious.length > 0, omitsLarge: true, ranges });
  return History.decode(await group.callLeader(PeerMethod.readHistory, body));
}

/** Like MvccStore.watchedHistory, but reads from the leader. */
export async function watchedHistoryAtLeader(
  group: GroupHandle,
  from: number,
  to: number,
  eventsMax: number,
  keys: WatchedKeys,
): Promise<Stretch> {
  const { revisions, covered } = await readAtLeader(group, { from, to, eventsMax }, keys);
  return { batches: revisions.map(eventsOf), covered };
}

/** Like MvccStore.revisionPage, but reads from the leader. */
export async function pageAtLeader(
  group: GroupHandle,
  from: number,
  fromSub: number,
  keys: WatchedKeys,
): Promise<RevisionPage> {
  const { revisions, nextSub } = await readAtLeader(group, { from, to: from, isPage: true, fromSub }, keys);
  return { events: revisions.flatMap((one) => eventsOf(one).events), nextSub };
}

export function eventsOf({ revision, events, subs, isOmitted }: WireEvents): RevisionEvents {
  if (isOmitted) return { revision, events: [], isOmitted };
  return {
    revision,
    events: events.map(({ type, kv, prevKv }, i): MvccEvent => {
      if (kv === undefined) throw new RangeError('a peer sent a watch event without a key');
      return { type: type === EventType.DELETE ? 'delete' : 'put', sub: subs[i] ?? i, kv, prev: prevKv };
    }),
  };
}
