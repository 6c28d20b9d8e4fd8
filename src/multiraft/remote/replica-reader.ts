// What services read of a partition, wherever its replicas are: from the replica of this node, or from the leader's.

import { EventType } from '../../../proto/gen/kv.js';
import {
  History,
  LeaseKeys,
  RangePart,
  ReadHistory,
  ReadRange,
  type RevisionEvents as WireEvents,
} from '../../../proto/gen/remote.js';
import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { fromName } from '../../bytes.js';
import { errors } from '../../errors.js';
import { encodeCheck } from '../../mvcc/authorization.js';
import { decodeLeaseIds, encodeLeaseIds } from '../../mvcc/command.js';
import { weightOfAll } from '../../mvcc/history.js';
import type { Interval } from '../../mvcc/key-range.js';
import { versionOf } from '../../mvcc/lease-table.js';
import { type HashResult, type LeaseOwner, type MvccEvent, ownerOf, type RevisionEvents } from '../../mvcc/types.js';
import type { NodeId } from '../../raft/types.js';
import { SeenRevision } from '../seen-revision.js';
import { packNumbers, unpackNumbers } from '../transport/wire.js';
import { type GroupHandle, PeerMethod } from '../types.js';
import { localOrRemote, ReplicaView } from './replica-view.js';

export interface ReadAnswer {
  readonly response: RangeResponse;
  /** Everything at or below it is shown. */
  readonly revision: number;
}

/** A lease at its home, and keys that hang on it in one partition. */
export interface LeaseAttachments {
  /** Of the lease, or of its stub; undefined: the partition knows none. */
  readonly incarnation: number | undefined;
  /** Of a lease at home: the other partitions that may hold keys with it. */
  readonly partitions: readonly number[];
  readonly keys: readonly Uint8Array[];
  /** Of a lease at home, as well: see versionOf. */
  readonly version: number;
  readonly owner: LeaseOwner | undefined;
}

const NOTHING = Buffer.alloc(0);
/** Leaders may change, one after another, while a long answer is on its way. */
const ATTEMPTS_MAX = 5;

export class ReplicaReader {
  readonly #group: GroupHandle;
  readonly #seen: SeenRevision;

  constructor(group: GroupHandle, seen = new SeenRevision()) {
    this.#group = group;
    this.#seen = seen;
  }

  /** Resolves to a revision at or below which nothing is still to come, and which was known when this was called. */
  closedRevision(): Promise<number> {
    return this.#either(
      (closed) => Math.max(closed, this.#group.store.revision),
      async () => {
        // C1: what the leader closes is at or above what was seen here.
        const body = await this.#group.callLeader(PeerMethod.closedRevision, packNumbers(this.#seen.revision));
        const [revision = 0, rulesRank = 0] = unpackNumbers(body, 2);
        this.#seen.learn(revision);
        this.#seen.learnRules(rulesRank);
        return revision;
      },
    );
  }

  /** Everything acknowledged before this call. Throws RpcError. */
  range(request: RangeRequest): Promise<ReadAnswer> {
    return this.#either(
      (closed) => readNow(this.#group, request, closed),
      () => this.#ask(request, 0),
    );
  }

  /** `here` runs when the replica of this node has everything. */
  #either<T>(here: (closed: number) => T | Promise<T>, there: () => Promise<T>): Promise<T> {
    const group = this.#group;
    if (!group.isHere) return there();
    return localOrRemote(ReplicaView.of(group), async () => here(await group.readIndex()), there);
  }

  /** This node's replica, if it shows `revision`. One that arrived after the leader closed that revision may be behind it. */
  #showing(revision: number): ReplicaView | undefined {
    const group = this.#group;
    return group.isHere && group.closed.revision >= revision ? ReplicaView.of(group) : undefined;
  }

  /** As MvccStore.rangeAt, at a revision that is closed. */
  async rangeAt(request: RangeRequest, revision: number): Promise<RangeResponse> {
    return localOrRemote(
      this.#showing(revision),
      (store) => store.rangeAt(request, revision),
      async () => (await this.#ask(request, revision)).response,
    );
  }

  async #ask(request: RangeRequest, at: number): Promise<ReadAnswer> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#askOnce(request, at);
      } catch (error) {
        // Who kept the rest has restarted, or can not be reached: parts of two answers do not make one.
        if (!errors.restGone.is(error) || attempt === ATTEMPTS_MAX) throw error;
      }
    }
  }

  async #askOnce(request: RangeRequest, at: number): Promise<ReadAnswer> {
    const call = async (body: Uint8Array, keeper?: NodeId): Promise<RangePart> =>
      RangePart.decode(await this.#group.callLeader(PeerMethod.readRange, body, undefined, false, keeper));
    const first = await call(ReadRange.encode({ request, at, known: this.#seen.revision }));
    this.#seen.learn(first.revision);
    this.#seen.learnRules(first.rulesRank);
    const kvs = [...first.kvs];
    for (let { cursor, memberId } = first; cursor !== 0; ) {
      const next = await call(ReadRange.encode({ cursor }), memberId);
      for (const kv of next.kvs) kvs.push(kv);
      cursor = next.cursor;
    }
    const { revision, count, more } = first;
    return { revision, response: { header: undefined, kvs, more, count } };
  }

  /** As MvccStore.hashKv, at a revision that is closed. */
  async hashKv(revision: number): Promise<HashResult> {
    return localOrRemote(
      this.#showing(revision),
      (store) => store.hashKv(revision),
      () => this.#hashAtLeader(revision),
    );
  }

  async #hashAtLeader(revision: number): Promise<HashResult> {
    const body = await this.#group.callLeader(PeerMethod.hashKv, packNumbers(revision));
    const [hash = 0, compactRevision = 0, hashRevision = 0] = unpackNumbers(body, 3);
    return { hash, compactRevision, hashRevision };
  }

  /**
   * Everything acknowledged before this call. With `permitted` the keys are only a sample: it has a key outside these intervals
   * if the lease has one.
   */
  lease(id: bigint, permitted?: readonly Interval[]): Promise<LeaseAttachments> {
    return this.#either(
      () => attachmentsIn(this.#group, id, permitted),
      async () => {
        // Leaders of earlier releases read only the ID, and respond with all keys.
        const check = permitted === undefined ? NOTHING : encodeCheck({ id, incarnation: 1, version: 0, permitted });
        const body = Buffer.concat([encodeLeaseIds([id]), check]);
        const found = LeaseKeys.decode(await this.#group.callLeader(PeerMethod.leaseKeys, body));
        const { exists, incarnation, partitions, keys, version, owner, ownerRevision } = found;
        return {
          incarnation: exists ? incarnation : undefined,
          partitions,
          keys,
          version,
          owner: ownerOf(owner, ownerRevision),
        };
      },
    );
  }

  /** Of all leases that are at home here, or only those of `owner`. Leaders of earlier releases ignore `owner`. */
  leaseIds(owner?: string): Promise<bigint[]> {
    return this.#either(
      () => leaseIdsIn(this.#group, owner),
      async () => decodeLeaseIds(await this.#group.callLeader(PeerMethod.leaseIds, Buffer.from(owner ?? ''))),
    );
  }
}

/** `closed`: nothing at or below it is still to come here. */
export async function readNow(group: GroupHandle, request: RangeRequest, closed: number): Promise<ReadAnswer> {
  const { store } = group;
  // Taken before the read: the answer must show everything at or below it.
  const revision = Math.max(closed, store.revision);
  const response = await store.range(request);
  return { response, revision: Math.max(response.header?.revision ?? 0, revision) };
}

/** `permitted`: as for ReplicaReader.lease. */
export function attachmentsIn({ store }: GroupHandle, id: bigint, permitted?: readonly Interval[]): LeaseAttachments {
  const lease = store.lease(id);
  const outside = permitted && store.leaseKeyOutside(id, permitted);
  const sample = outside === undefined ? [] : [fromName(outside)];
  return {
    incarnation: lease?.incarnation ?? store.leaseStub(id),
    partitions: lease?.partitions ?? [],
    keys: permitted === undefined ? store.leaseKeys(id) : sample,
    version: lease === undefined ? 0 : versionOf(lease),
    owner: lease?.owner,
  };
}

export function leaseIdsIn({ store }: GroupHandle, owner: string | undefined): bigint[] {
  const ids: bigint[] = [];
  for (const lease of store.leases()) if (owner === undefined || lease.owner?.name === owner) ids.push(lease.id);
  return ids;
}

/** As MvccStore.history, from the leader. */
export async function historyAtLeader(
  group: GroupHandle,
  from: number,
  to: number,
  eventsMax: number,
  prevKv: boolean,
): Promise<RevisionEvents[]> {
  const found: RevisionEvents[] = [];
  let left = eventsMax;
  for (let at = from; at <= to && left > 0; ) {
    const body = ReadHistory.encode({ from: at, to, eventsMax: left, prevKv });
    const { revisions, covered } = History.decode(await group.callLeader(PeerMethod.readHistory, body));
    const more = revisions.map(eventsOf);
    found.push(...more);
    left -= weightOfAll(more);
    at = covered + 1;
  }
  return found;
}

export function eventsOf({ revision, events, subs }: WireEvents): RevisionEvents {
  return {
    revision,
    events: events.map(({ type, kv, prevKv }, i): MvccEvent => {
      if (kv === undefined) throw new RangeError('an event without a key');
      return { type: type === EventType.DELETE ? 'delete' : 'put', sub: subs[i] ?? i, kv, prev: prevKv };
    }),
  };
}
