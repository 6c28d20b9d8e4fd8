// Serves ranges and read-only transactions. Each is one ReadRequest, and each attempt at it has four stages:
//
//   1. Fix the revision. Route the read, choose its source (read-sources.ts), and wait until that is recent enough.
//        one partition, with a local replica    LocalSource      after a ReadIndex round, unless it may be stale
//        one partition, without one             BatchSource      a get, together with others
//                                               LeaderSource     any other range
//        several partitions, a past revision    SnapshotSource   all partitions at one revision
//        of them, or a transaction
//      A read that may be stale first waits for the writes that this member has acknowledged (catch-up.ts).
//   2. Admit it (rpc/admission-queue.ts). This comes second, so that no capacity is held during a ReadIndex round.
//   3. Fetch the keys. Long ranges are encoded in slices as they arrive, and wait for memory (range-encoder.ts).
//   4. Encode the response with its header.
//
// `#validate` checks the routes and the replica, once for each attempt. `#retry` starts another attempt if they have
// changed. A stage returns a promise only if it has to wait, so a serializable get is served synchronously.

import type { RangeRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { dataSizeOf, estimateRead } from '../multiraft/read-estimate.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import { isInKeyOrder } from '../mvcc/eval/range-response.js';
import { checkRange, checkTxn } from '../mvcc/eval/request-checks.js';
import type { RangeSource } from '../mvcc/read/range-streams.js';
import { compactionCovering } from '../mvcc/tables/abandoned-revisions.js';
import { areClosedRevisionsUsable } from '../placement/routing/router.js';
import type { Routes } from '../placement/routing/router-types.js';
import { type AdmissionQueue, admissionQueueOf, GET, type ReadEstimate } from '../rpc/admission-queue.js';
import { onBehalfOf } from '../rpc/call-record.js';
import type { CallContext } from '../rpc/handlers.js';
import { ReadRetries } from '../txn/read-retries.js';
import { atNewest, closedIn, LINEARIZABLE, type ReadSnapshot, ReadSnapshots } from '../txn/read-snapshots.js';
import { isPromise } from '../value-kinds.js';
import { CatchUp } from './catch-up.js';
import { isSerializable } from './evaluate-read-txn.js';
import { ForwardedGets } from './forwarded-gets.js';
import type { NodeServices } from './node-services.js';
import { type OperationCounts, operationCountsOf } from './operation-counts.js';
import { bytesOf } from './range-encoder.js';
import { ReadBatches } from './read-batches.js';
import { isTxn, ReadRequest } from './read-request.js';
import {
  BatchSource,
  type Fetched,
  LeaderSource,
  LocalSource,
  type ReadSource,
  type Route,
  SnapshotSource,
} from './read-sources.js';
import { groupsOfTxn, lacksLeader, timeLeft } from './request-helpers.js';
import type { Encoded, ResponseEncoder } from './responses.js';
import { ShownRevisions } from './shown-revisions.js';

type Services = Pick<NodeServices, 'config' | 'peer' | 'rerouting' | 'revisions' | 'router' | 'runtime'>;

/** Ends an attempt that has set up the next one. A new error would keep the attempt's values alive through its stack. */
const START_OVER = new Error('the read starts over');

export class Reads {
  readonly #services: Services;
  readonly #responses: ResponseEncoder;
  readonly #admission: AdmissionQueue;
  readonly #snapshots: ReadSnapshots;
  readonly #catchUp: CatchUp;
  readonly #counts: OperationCounts;
  readonly #shown = new ShownRevisions();
  readonly #forwarded = new Map<GroupHandle, ForwardedGets>();
  /** The linearizable reads that wait for each local replica. */
  readonly #rounds = new Map<GroupHandle, ReadBatches<undefined, number>>();

  constructor(services: Services, responses: ResponseEncoder) {
    this.#services = services;
    this.#responses = responses;
    this.#admission = admissionQueueOf(services.runtime.timers);
    this.#snapshots = new ReadSnapshots(services.runtime.clock, services.revisions);
    this.#catchUp = new CatchUp(services);
    this.#counts = operationCountsOf(services.router);
  }

  readonly range = (request: RangeRequest, context: CallContext): Encoded => {
    checkRange(request);
    const read = new ReadRequest(request, request.serializable, context);
    if (request.revision > 0) this.#services.router.system.store.abandoned.check(request.revision);
    this.#counts.ranges++;
    return this.#serve(read);
  };

  /** Serves a read-only transaction. It needs no log entry, and no quorum if it is serializable. */
  async txn(request: TxnRequest, context: CallContext): Promise<Awaited<Encoded>> {
    checkTxn(request, this.#services.config.maxTxnOps);
    return this.#serve(new ReadRequest(request, isSerializable(request), context));
  }

  /**
   * The deferred reads of a write, which has been admitted already. Reads at the revision that the request names, from
   * the partitions that had the keys then.
   */
  readonly history: RangeSource = async (request, take) => {
    const { router, rerouting } = this.#services;
    const { key, rangeEnd, revision } = request;
    const snapshot = await rerouting.run(async () => {
      const { routes } = router;
      const fixed = await this.#snapshots.newest(routes.forRange(key, rangeEnd, revision), revision);
      if (!router.isCurrent(routes)) throw errors.misrouted();
      return fixed;
    });
    return snapshot.range(request, take);
  };

  // ---- attempts ----

  #serve(read: ReadRequest): Encoded {
    try {
      const response = this.#attempt(read);
      return isPromise(response) ? response.catch((error: unknown) => this.#retry(read, error)) : response;
    } catch (error) {
      return this.#retry(read, error);
    }
  }

  #attempt(read: ReadRequest): Encoded {
    const source = this.#fixRevision(read);
    return isPromise(source) ? source.then((fixed) => this.#admit(read, fixed)) : this.#admit(read, source);
  }

  /** Attempts the read until it succeeds, or fails for a reason that another attempt would not remove. */
  async #retry(read: ReadRequest, firstError: unknown): Promise<Awaited<Encoded>> {
    const { context } = read;
    const retries = new ReadRetries();
    const attempt = async (): Promise<Awaited<Encoded>> => {
      read.discard();
      read.lastNamed = undefined;
      return onBehalfOf(context.record, () => this.#attempt(read), undefined, undefined);
    };
    for (let error = firstError; ;) {
      if (read.pause !== undefined) await read.pause;
      read.pause = undefined;
      const isMisrouted = errors.misrouted.is(error);
      if (error !== START_OVER) read.goesToLeader = errors.replicaGone.is(error);
      if (error === START_OVER || isMisrouted || read.goesToLeader) retries.count();
      else retries.allow(error, read.lastNamed);
      try {
        // While the routes are changing, `rerouting` pauses between attempts.
        return await (isMisrouted ? this.#services.rerouting.run(attempt, Math.max(1, timeLeft(context))) : attempt());
      } catch (next) {
        error = next;
      }
    }
  }

  /** Runs as soon as the response's revision is known. Throws replicaGone or misrouted. */
  #validate(read: ReadRequest, { route, replica, isOwnState }: ReadSource, revision: number): void {
    const { router } = this.#services;
    const { routes, groups } = route;
    replica?.check();
    // H5: the routes may have changed while the read waited. Another member may also have reported a newer table, which
    // must not stop a read that needs no other member.
    if (isOwnState ? routes !== router.routes : !router.isCurrent(routes)) throw errors.misrouted();
    if (read.ageMsMax !== LINEARIZABLE) this.#shown.note(routes, groups, revision);
  }

  // ---- 1. fix the revision ----

  #fixRevision(read: ReadRequest): ReadSource | Promise<ReadSource> {
    const { request } = read;
    if (isTxn(request)) return this.#txnSnapshot(read, request);
    const { routes } = this.#services.router;
    const route = routeOf(routes, routes.forRange(request.key, request.rangeEnd, request.revision));
    const { groups } = route;
    const caughtUp = this.#afterOwnWrites(read, route);
    if (caughtUp !== undefined) return caughtUp;
    if (groups.length > 1 || (request.revision !== 0 && this.#services.revisions !== undefined))
      return this.#snapshot(read, route);
    const group = groups[0];
    const replica = group.isHere && !read.goesToLeader ? ReplicaView.of(group) : undefined;
    if (replica === undefined) return this.#forward(read, request, route);
    if (!this.#mayBeLocal(read, groups))
      return this.#readIndex(read, group).then((closed) => new LocalSource(route, request, replica, closed, false));
    // Before revision `pastUntil`, the keys may have been in other partitions, so an older local state cannot be read
    // from this partition alone (H6).
    const { revision } = group.closed;
    return revision >= routes.view.pastUntil
      ? new LocalSource(route, request, replica, revision, true)
      : this.#snapshot(read, route);
  }

  /** C8: fixes the revision once the local replicas have this member's writes. Undefined if there is nothing to wait for. */
  #afterOwnWrites(read: ReadRequest, { routes, groups }: Route): Promise<ReadSource> | undefined {
    if (read.ageMsMax === LINEARIZABLE || read.caughtUpUnder === routes) return undefined;
    return this.#catchUp.before(read, routes, groups)?.then(() => {
      read.caughtUpUnder = routes;
      return onBehalfOf(read.context.record, () => this.#fixRevision(read), undefined, undefined);
    });
  }

  #mayBeLocal(read: ReadRequest, groups: readonly GroupHandle[]): boolean {
    return this.#snapshots.isWithin(groups, read.ageMsMax) && closedIn(groups) >= this.#expectedRevision(read, groups);
  }

  /**
   * C7: the revision that clients expect of a stale read, because a member of a single Raft group would have applied it.
   * It is 0 without a leader, because such a read must not need a quorum.
   */
  #expectedRevision({ request }: ReadRequest, groups: readonly GroupHandle[]): number {
    const { revisions, router } = this.#services;
    if (revisions === undefined || groups.some(lacksLeader)) return 0;
    const filtered = isTxn(request) || request.maxModRevision > revisions.known ? 0 : request.maxModRevision;
    const bound = compactionCovering(router.system.store.abandoned.ranges, filtered);
    return groups.reduce((highest, { store }) => Math.max(highest, store.compactRevision), bound);
  }

  /**
   * Only a linearizable read's header must cover the writes of other partitions (C1). Other reads of one partition do
   * without the sequencer, which may be in another region.
   */
  #sequencerFor({ ageMsMax }: ReadRequest): NodeServices['revisions'] {
    return ageMsMax === LINEARIZABLE ? this.#services.revisions : undefined;
  }

  /** Resolves to a closed revision of the local replica that is recent enough for a read that has just arrived. */
  #readIndex(read: ReadRequest, group: GroupHandle): Promise<number> {
    const sequencer = this.#sequencerFor(read);
    const round = (): Promise<number> => atNewest(sequencer, () => group.readIndex());
    // Without a query to the sequencer, the group's own batching is enough.
    if (sequencer?.isSinglePartition !== false) return round();
    const batches = this.#rounds.getOrInsertComputed(group, () => new ReadBatches(this.#services.runtime, round));
    return batches.add(undefined, read.context.record)?.result ?? round();
  }

  /** The member that serves a forwarded read also fixes its revision. */
  #forward(read: ReadRequest, request: RangeRequest, route: Route): ReadSource {
    const group = route.groups[0];
    const gets = this.#forwarded.getOrInsertComputed(group, () => new ForwardedGets(group, this.#services));
    const batch = read.goesToLeader
      ? undefined
      : gets.add(request, read.ageMsMax === LINEARIZABLE, read.context.record);
    return batch === undefined
      ? new LeaderSource(route, request, this.#sequencerFor(read))
      : new BatchSource(route, batch);
  }

  /** A single replica that is too stale for a transaction is first brought up to date, without the sequencer. */
  #txnSnapshot(read: ReadRequest, request: TxnRequest): ReadSource | Promise<ReadSource> {
    const { router, revisions } = this.#services;
    const routeNow = (): Route => routeOf(router.routes, groupsOfTxn(router, request, false));
    const route = routeNow();
    const { groups } = route;
    const caughtUp = this.#afterOwnWrites(read, route);
    if (caughtUp !== undefined) return caughtUp;
    const mayCatchUp = read.ageMsMax !== LINEARIZABLE && revisions !== undefined && groups.length === 1;
    if (!mayCatchUp || !groups[0].isHere || this.#mayBeLocal(read, groups)) return this.#snapshot(read, route);
    return groups[0]
      .readIndex()
      .catch((error: unknown) => {
        if (!errors.replicaGone.is(error)) throw error;
      })
      .then(() => this.#afterOwnWrites(read, routeNow()) ?? this.#snapshot(read, routeNow()));
  }

  /** A snapshot of the local replicas if they are recent enough, and otherwise the newest one. */
  #snapshot(read: ReadRequest, { routes, groups: routed }: Route): ReadSource | Promise<ReadSource> {
    const { ageMsMax, namedRevision } = read;
    let groups = routed;
    while (ageMsMax !== LINEARIZABLE && areClosedRevisionsUsable(routes, groups)) {
      const local = this.#snapshots.local(
        groups,
        ageMsMax,
        Math.max(namedRevision, this.#expectedRevision(read, groups)),
      );
      if (local === undefined || this.#shown.goesBack(routes, groups, local.revision, (by) => read.groupsBy(by))) break;
      // H6: the local snapshot may predate a routing change, so also read the partitions that held the keys then.
      const holders = local.revision >= routes.view.pastUntil ? [] : routes.holdersSince(local.revision);
      const missing = holders.filter((group) => !groups.includes(group));
      if (missing.length === 0) return new SnapshotSource({ routes, groups }, local, true);
      groups = [...groups, ...missing];
    }
    const sourceOf = (snapshot: ReadSnapshot): ReadSource => new SnapshotSource({ routes, groups }, snapshot, false);
    return this.#snapshots.newest(groups, namedRevision).then(sourceOf);
  }

  // ---- 2. admit ----

  #admit(read: ReadRequest, source: ReadSource): Encoded {
    // Batches have their own bounds. And a read that has its memory must not wait for reads that wait for memory.
    if (source instanceof BatchSource || read.grantedBytes > 0) return this.#fetch(read, source);
    const estimate = source.isGet ? GET : this.#estimate(read, source);
    return this.#admission.read(estimate, read.context, () => this.#fetch(read, source));
  }

  #estimate({ request, ranges }: ReadRequest, source: ReadSource): ReadEstimate {
    const { router, config } = this.#services;
    const { groups } = source.route;
    return estimateRead(groups, ranges, dataSizeOf(router.inUse, config.maxRequestBytes), {
      isStreamed: source instanceof LocalSource && !isTxn(request) && isInKeyOrder(request),
      isStalled: source instanceof LeaderSource ? () => lacksLeader(groups[0]) : undefined,
    });
  }

  // ---- 3. fetch ----

  #fetch(read: ReadRequest, source: ReadSource): Encoded {
    const { revision } = source;
    if (revision !== undefined) this.#validate(read, source, revision);
    const fetched = source.fetchKeys(read, this.#services.runtime.timers);
    if (!isPromise(fetched)) return this.#charge(read, source, fetched);
    return fetched.then((found) => {
      if (found === undefined) return startOver(read, source);
      if (revision === undefined) this.#validate(read, source, found.revision);
      return this.#charge(read, source, found);
    });
  }

  // ---- 4. encode ----

  /** Charges a single large value to the memory budget. Ranges of several are charged in slices, as they are encoded. */
  #charge(read: ReadRequest, source: ReadSource, fetched: Fetched): Encoded {
    const bytes = valueBytesOf(fetched);
    if (bytes <= limits.largeMessageBytes || bytes <= read.grantedBytes) return this.#encode(read, fetched);
    if (source.isGet) this.#admission.countValue(read.context, bytes);
    const granted = read.context.memory?.grow(bytes - read.grantedBytes);
    if (granted === undefined) return this.#encode(read, fetched);
    if (!source.isGet) return granted.then(() => this.#encode(read, fetched));
    // Gets are not limited in number, so each drops its value while it waits, and with it the rest of its batch.
    read.grantedBytes = bytes;
    read.pause = granted;
    return startOver(read, source);
  }

  #encode({ request, context }: ReadRequest, { kind, response, revision }: Fetched): Encoded {
    if (kind === 'range') return this.#responses.range(response, revision, context);
    if (kind === 'encoded') return Buffer.concat([this.#responses.message(revision), response]);
    if (isTxn(request)) this.#counts.txn(request, response, true);
    return this.#responses.txn(response, revision);
  }
}

function routeOf(routes: Routes, groups: readonly GroupHandle[]): Route {
  invariant(groups.length > 0, 'no partition owns the range');
  return { routes, groups: groups as Route['groups'] };
}

/** A get leaves its batch for good, because the next one could fail it in the same way. */
function startOver(read: ReadRequest, source: ReadSource): never {
  read.goesToLeader = source instanceof BatchSource;
  throw START_OVER;
}

/** The size of a response that has a single key-value; otherwise 0. */
function valueBytesOf({ kind, response }: Fetched): number {
  if (kind === 'encoded') return response.length;
  return kind === 'range' && response.kvs.length === 1 ? bytesOf(response) : 0;
}
