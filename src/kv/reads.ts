// Serves ranges and read-only transactions: validates the request, routes it, reads all its partitions at one revision,
// and encodes the response.

import { RangeRequest, type RangeResponse, type TxnRequest } from '../../proto/gen/rpc.js';
import { MAX_STALENESS_MS } from '../../proto/metadata.js';
import { getOrAdd } from '../collections.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { ReadAnswer } from '../multiraft/remote/replica-reader.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import { hasFilters, isInKeyOrder } from '../mvcc/eval/range-response.js';
import { checkRange, checkTxn } from '../mvcc/eval/request-checks.js';
import { isSingle } from '../mvcc/format/key-range.js';
import type { LongRange } from '../mvcc/format/long-responses.js';
import type { RangeSource } from '../mvcc/read/range-streams.js';
import type { TakeKeys } from '../mvcc/state-machine-types.js';
import { areClosedRevisionsUsable, groupsOf } from '../placement/routing/router.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { CallContext } from '../rpc/handlers.js';
import { nextTick } from '../runtime/sleep.js';
import { type TickBudget, tickBudgetOf } from '../runtime/tick-budget.js';
import { highestRequestedRevision } from '../txn/evaluation.js';
import { readAt, rereading } from '../txn/read-retries.js';
import { atNewest, LINEARIZABLE, type ReadSnapshot, ReadSnapshots, SERIALIZABLE } from '../txn/read-snapshots.js';
import { evaluateReads, isSerializable } from './evaluate-read-txn.js';
import { ForwardedGets } from './forwarded-gets.js';
import { keysScanned, LongScans } from './long-scans.js';
import type { NodeServices } from './node-services.js';
import { bytesOf, RangeEncoder } from './range-encoder.js';
import { ReadBatches } from './read-batches.js';
import { groupsOfTxn, WHOLE_NUMBER } from './request-helpers.js';
import { lacksLeader, type ReadLimitOptions, rangeBytesMax, UnsizedReadLimiter } from './response-bounds.js';
import type { Encoded, ResponseEncoder } from './responses.js';
import { type GroupsBy, ShownRevisions } from './shown-revisions.js';

interface ScanOptions extends ReadLimitOptions {
  /** Whether the keys were just read within the tick budget, so that only their encoding remains. */
  readonly hasKeys?: () => boolean;
}

const shownBy = ({ revision }: ReadAnswer): number => revision;

/** Records the keys that a scan has read if the size of the response does not show them, for the usage report. */
function scanned(request: RangeRequest, response: LongRange, { record }: CallContext): LongRange {
  if (record !== undefined && (request.countOnly || hasFilters(request) || !isInKeyOrder(request)))
    record.scannedKeys = response.count;
  return response;
}

/** All ranges that a transaction may read: those of its compares and of both branches. */
const rangesOf = ({ compare, success, failure }: TxnRequest): RangeRequest[] => [
  ...compare.map(({ key, rangeEnd }) => ({ ...RangeRequest.empty(), key, rangeEnd })),
  ...[...success, ...failure].flatMap(({ requestRange, requestTxn }) =>
    requestTxn ? rangesOf(requestTxn) : (requestRange ?? []),
  ),
];

/** Reads a range of `groups`, and encodes and charges its keys as they come unless they are few. */
function readRange(
  encoder: RangeEncoder,
  groups: readonly GroupHandle[],
  request: RangeRequest,
  source: (request: RangeRequest, take?: TakeKeys) => Promise<RangeResponse>,
): Promise<LongRange> {
  if (request.countOnly || isSingle(request.rangeEnd)) return source(request);
  // Let the partitions pick the first keys of a sorted range, so that the others do not cross the network.
  const isFew = !isInKeyOrder(request) && request.limit > 0 && request.limit <= limits.rangeBatchKeys;
  return isFew && groups.some(({ isHere }) => !isHere)
    ? encoder.encode(() => source(request))
    : encoder.read(request, source);
}

/** The read handlers. Each rejects with misrouted if the routing rules change during the read. */
export class Reads {
  readonly #services: NodeServices;
  readonly #responses: ResponseEncoder;
  readonly #snapshots: ReadSnapshots;
  readonly #shown = new ShownRevisions();
  #unknownResponses: UnsizedReadLimiter | undefined;
  /** Bytes already granted to a request that waited for memory and is about to read its value again. */
  readonly #grantedBytes = new WeakMap<CallContext, number>();
  readonly #ticks: TickBudget;
  readonly #longScans: LongScans;
  /** Requests that have waited for the tick budget. They do not wait again if they have to start over. */
  readonly #admitted = new WeakSet<CallContext>();
  readonly #forwarded = new Map<GroupHandle, ForwardedGets>();
  /** The linearizable reads that wait for each local replica. */
  readonly #rounds = new Map<GroupHandle, ReadBatches<undefined, number>>();

  constructor(services: NodeServices, answers: ResponseEncoder) {
    this.#services = services;
    this.#responses = answers;
    this.#longScans = new LongScans(services.runtime.timers);
    this.#ticks = tickBudgetOf(services.runtime.timers);
    this.#snapshots = new ReadSnapshots(services.runtime.clock, services.revisions);
  }

  readonly range = (given: RangeRequest, context: CallContext): Encoded => {
    checkRange(given);
    const ageMsMax = ageMsMaxOf(given.serializable, context);
    const request = withExactFlag(given, ageMsMax);
    const { router, revisions } = this.#services;
    if (request.revision > 0) router.system.store.abandoned.check(request.revision);
    const { routes } = router;
    const groups = routes.forRange(request.key, request.rangeEnd, request.revision);
    const [group] = groups;
    invariant(group !== undefined, 'no partition owns the range');
    if (groups.length === 1 && (request.revision === 0 || revisions === undefined)) {
      if (!this.#snapshots.isWithin(groups, ageMsMax)) {
        const replica = group.isHere ? ReplicaView.of(group) : undefined;
        return replica === undefined
          ? this.#forward(group, request, routes, ageMsMax, context)
          : this.#readLinearizable(group, replica, request, routes, ageMsMax, context);
      }
      // Before revision `pastUntil`, the keys may have been in other partitions, so an older local state cannot be read
      // from this partition alone (H6).
      const { revision } = group.closed;
      if (revision >= routes.view.pastUntil) {
        this.#shown.note(routes, groups, revision);
        return this.#readLocal(group, request, revision, context);
      }
    }
    const groupsBy: GroupsBy = (by) => by.forRange(request.key, request.rangeEnd, request.revision);
    const snapshot = () => this.#snapshot(routes, groups, ageMsMax, request.revision, groupsBy);
    const read = (now: ReadSnapshot) =>
      this.#withLimits(context, groups, [request], async () => {
        const response = await readRange(this.#encoder(context), groups, request, now.range);
        return this.#encodeRange(scanned(request, response, context), group, now.revision, context);
      });
    return readAt(snapshot, read).then(({ response }) => response);
  };

  /** Reads at the revision that the request names, from the partitions that had the keys then. */
  readonly history: RangeSource = async (request, take) => {
    const { router, rerouting } = this.#services;
    const groupsBy: GroupsBy = (by) => by.forRange(request.key, request.rangeEnd, request.revision);
    const snapshot = await rerouting.run(async () =>
      this.#snapshot(router.routes, groupsBy(router.routes), LINEARIZABLE, request.revision, groupsBy),
    );
    return snapshot.range(request, take);
  };

  #encoder(context: CallContext): RangeEncoder {
    return new RangeEncoder(this.#services.runtime.timers, context);
  }

  /**
   * Runs `read` within the tick budget, and limits its concurrency if the result can be large. Each read holds a batch of
   * keys that is not charged yet, and too many partial responses would wait for each other's memory.
   */
  #withLimits<T>(
    context: CallContext,
    groups: readonly GroupHandle[],
    ranges: readonly RangeRequest[],
    read: () => Promise<T>,
    options?: ScanOptions,
  ): Promise<T> {
    const { memory } = context;
    const { scans } = this.#ticks;
    const isScan = ranges.some(({ rangeEnd }) => !isSingle(rangeEnd));
    const begin = (): Promise<T> =>
      !isScan || options?.hasKeys?.() === true || scans.tryBegin() ? read() : scans.wait().then(read);
    return this.#longScans.run(keysScanned(groups, ranges), context, () => {
      if (memory === undefined) return begin();
      const bytes = ranges.reduce((sum, range) => sum + rangeBytesMax(this.#services, range), 0);
      if (bytes <= limits.largeMessageBytes) return begin();
      this.#unknownResponses ??= new UnsizedReadLimiter(memory.budget);
      return this.#unknownResponses.run(memory, 2 * bytes, context, begin, options);
    });
  }

  /**
   * Encodes a range response. A single large key-value is charged to the memory budget here; a large response with
   * several is charged piece by piece during encoding.
   */
  #encodeRange(response: LongRange, group: GroupHandle, revision: number, context: CallContext): Encoded {
    const respond = (): Encoded => this.#responses.range(response, group, revision, context);
    const bytes = response.kvs.length === 1 ? bytesOf(response) - (this.#grantedBytes.get(context) ?? 0) : 0;
    return (bytes > limits.largeMessageBytes ? context.memory?.grow(bytes)?.then(respond) : undefined) ?? respond();
  }

  /**
   * Only a linearizable read's header must cover the writes of other partitions (C1). Other reads of one partition do
   * without the sequencer, which may be in another region.
   */
  #sequencerFor(ageMsMax: number): NodeServices['revisions'] {
    return ageMsMax === LINEARIZABLE ? this.#services.revisions : undefined;
  }

  /** Brings a replica that is too stale for a transaction up to date, without the sequencer. Undefined if none is. */
  #catchUp(groups: readonly GroupHandle[], ageMsMax: number): Promise<unknown> | undefined {
    const [group] = groups;
    if (ageMsMax === LINEARIZABLE || this.#services.revisions === undefined) return undefined;
    if (groups.length !== 1 || group?.isHere !== true || this.#snapshots.isWithin(groups, ageMsMax)) return undefined;
    return group.readIndex().catch((error: unknown) => {
      if (!errors.replicaGone.is(error)) throw error;
    });
  }

  /** Resolves to a closed revision of the local replica that is recent enough for a read that has just arrived. */
  #readIndex(group: GroupHandle, ageMsMax: number, { record }: CallContext): Promise<number> {
    const sequencer = this.#sequencerFor(ageMsMax);
    const round = (): Promise<number> => atNewest(sequencer, () => group.readIndex());
    // Without a query to the sequencer, the group's own batching is enough.
    if (sequencer?.isSinglePartition !== false) return round();
    const batches = getOrAdd(this.#rounds, group, () => new ReadBatches(this.#services.runtime, round));
    return batches.add(undefined, record)?.result ?? round();
  }

  /** Linearizable read from this member's replica, after a ReadIndex request to the partition's leader. */
  #readLinearizable(
    group: GroupHandle,
    replica: ReplicaView,
    request: RangeRequest,
    routes: Routes,
    ageMsMax: number,
    context: CallContext,
  ): Encoded {
    return this.#readIndex(group, ageMsMax, context).then(
      (revision) => {
        if (replica.isGone) return this.#forward(group, request, routes, ageMsMax, context);
        this.#checkRoutes(routes);
        if (ageMsMax !== LINEARIZABLE) this.#shown.note(routes, [group], Math.max(revision, replica.store.revision));
        return this.#readLocal(group, request, revision, context);
      },
      (error) => {
        if (errors.replicaGone.is(error)) return this.#forward(group, request, routes, ageMsMax, context);
        throw error;
      },
    );
  }

  /** Reads from this member's replica, which has applied every write up to revision `closed`. */
  #readLocal(group: GroupHandle, request: RangeRequest, closed: number, context: CallContext): Encoded {
    const { store } = group;
    // Taken before the read, because the response must include every write at or below the header's revision.
    const revision = Math.max(closed, store.revision);
    const { memory } = context;
    // Defer the read if this event-loop tick has used its budget: even the fast path may read large values from disk
    // synchronously.
    if (memory?.isTickSpent === true && !this.#grantedBytes.has(context)) {
      return this.#readAfter(nextTick(this.#services.runtime.timers), group, request, closed, context);
    }
    const { ranges } = this.#ticks;
    if (!isSingle(request.rangeEnd) && !this.#admitted.has(context) && !ranges.tryBegin()) {
      this.#admitted.add(context);
      return this.#readAfter(ranges.wait(), group, request, closed, context);
    }
    const isQueued = !isSingle(request.rangeEnd) && this.#wouldWait(group, request, context);
    let fast = isQueued ? undefined : store.rangeFast(request);
    if (fast !== undefined && (fast.kvs.length < 2 || bytesOf(fast) <= limits.smallCallBytes)) {
      const granted = fast.kvs.length === 1 ? this.#chargeValue(bytesOf(fast), context) : undefined;
      // Drop the value while waiting for memory and read it again later: a thousand waiting requests could each hold a
      // different one.
      if (granted !== undefined) return granted.then(() => this.range(request, context));
      return this.#responses.range(fast, group, revision, context);
    }
    const { routes } = this.#services.router;
    const replica = ReplicaView.of(group);
    let hasWaited = false;
    const scan = async () => {
      if (hasWaited) this.#checkRoutes(routes);
      if (hasWaited && replica?.isGone !== false) throw errors.misrouted();
      const cached = hasWaited || isQueued ? store.rangeFast(request) : fast;
      if (cached !== undefined) return this.#encodeRange(cached, group, Math.max(revision, store.revision), context);
      const found = await this.#encoder(context).read(request, (one, take) => store.range(one, take));
      const shown = Math.max(found.header?.revision ?? 0, revision);
      return this.#responses.range(scanned(request, found, context), group, shown, context);
    };
    const hasKeys = (): boolean => fast !== undefined;
    const response = isInKeyOrder(request)
      ? this.#withLimits(context, [group], [request], scan, { hasKeys, concurrentMin: limits.streamedScansMin })
      : this.#withLimits(context, [group], [request], scan, { hasKeys });
    hasWaited = true;
    // A scan that has to wait reads again, and must not keep these values alive meanwhile.
    fast = undefined;
    return response;
  }

  /** Whether a scan for `request` would be queued. Keys that were read before that would have to be read again. */
  #wouldWait(group: GroupHandle, request: RangeRequest, { memory }: CallContext): boolean {
    if (memory !== undefined && this.#unknownResponses?.hasWaiting(memory) === true) return true;
    return this.#longScans.isFull && keysScanned([group], [request]) >= limits.longScanKeys;
  }

  /**
   * Defers a read until `admitted` resolves. Deferred reads keep their order, so a small one waits only for large
   * ones that arrived earlier.
   */
  async #readAfter(
    admitted: Promise<void>,
    group: GroupHandle,
    request: RangeRequest,
    closed: number,
    context: CallContext,
  ) {
    const { routes } = this.#services.router;
    const replica = ReplicaView.of(group);
    let isCancelled = false;
    context.onCancel(() => {
      isCancelled = true;
    });
    await admitted;
    if (isCancelled) throw errors.contextCanceled();
    // A linearizable read has already done its ReadIndex round. If its replica still exists, it skips a second one,
    // which would move it to the end of the queue.
    const isConfirmed = ageMsMaxOf(request.serializable, context) === LINEARIZABLE && replica?.isGone === false;
    if (!isConfirmed) return this.range(request, context);
    this.#checkRoutes(routes);
    return this.#readLocal(group, request, closed, context);
  }

  #chargeValue(bytes: number, context: CallContext): Promise<void> | undefined {
    if (bytes <= limits.largeMessageBytes) return undefined;
    const missing = bytes - (this.#grantedBytes.get(context) ?? 0);
    if (missing <= 0) return undefined;
    const { memory } = context;
    memory?.countRead(bytes);
    return memory?.grow(missing)?.then(() => void this.#grantedBytes.set(context, bytes));
  }

  /** Forwards the read, in a batch if possible, because this member has no replica. */
  #forward(group: GroupHandle, request: RangeRequest, routes: Routes, ageMsMax: number, context: CallContext): Encoded {
    const gets = getOrAdd(this.#forwarded, group, () => new ForwardedGets(group, this.#services));
    const batch = gets.add(request, ageMsMax === LINEARIZABLE, context.record);
    const alone = (): Encoded => this.#forwardToLeader(group, request, routes, ageMsMax, context);
    if (batch === undefined) return alone();
    const position = batch.items.length - 1;
    return batch.result.then(({ responses, revision, rulesRank }) => {
      const response = responses[position];
      // H5: a read on its own also tells the router that its table is outdated.
      if (response === undefined || rulesRank > routes.view.rank) return alone();
      this.#checkRoutes(routes);
      const granted = this.#chargeValue(response.length, context);
      // A read that kept its value while it waits for memory would keep the whole batch.
      if (granted !== undefined) return granted.then(alone);
      if (ageMsMax !== LINEARIZABLE) this.#shown.note(routes, [group], revision);
      return Buffer.concat([this.#responses.message(group, revision), response]);
    });
  }

  #forwardToLeader(group: GroupHandle, request: RangeRequest, routes: Routes, ageMsMax: number, context: CallContext) {
    const encoder = this.#encoder(context);
    const read = (): Promise<ReadAnswer> =>
      rereading(async () => {
        // `atNewest` may read twice.
        encoder.discard();
        let revision = 0;
        const response = await readRange(encoder, [group], request, async (one, take) => {
          const answer = await group.reader.range(one, take);
          revision = answer.revision;
          return answer.response;
        });
        return { response, revision };
      });
    const forward = async () => {
      const { response, revision } = await atNewest(this.#sequencerFor(ageMsMax), read, shownBy);
      this.#checkRoutes(routes);
      if (ageMsMax !== LINEARIZABLE) this.#shown.note(routes, [group], revision);
      return this.#encodeRange(scanned(request, response, context), group, revision, context);
    };
    return this.#withLimits(context, [], [request], forward, { isStalled: () => lacksLeader(group) });
  }

  /**
   * H5: throws misrouted if the routes are outdated. Catching up with the groups for a read may also have applied new
   * routing rules.
   */
  #checkRoutes(routes: Routes): void {
    if (!this.#services.router.isCurrent(routes)) throw errors.misrouted();
  }

  /** Serves a read-only transaction. It needs no log entry, and no quorum if it is serializable. */
  async txn(request: TxnRequest, context: CallContext): Promise<Awaited<Encoded>> {
    const { config, router } = this.#services;
    checkTxn(request, config.maxTxnOps);
    const { routes } = router;
    const groups = groupsOfTxn(router, request, false);
    const ageMsMax = ageMsMaxOf(isSerializable(request), context);
    const catchingUp = this.#catchUp(groups, ageMsMax);
    if (catchingUp !== undefined) await catchingUp;
    const groupsBy: GroupsBy = (by) => groupsOf(by, request, false);
    const snapshot = () => this.#snapshot(routes, groups, ageMsMax, highestRequestedRevision(request), groupsBy);
    const encoder = this.#encoder(context);
    const read = (now: ReadSnapshot) =>
      this.#withLimits(context, groups, rangesOf(request), async () => {
        // An earlier attempt may have left ranges behind.
        encoder.discard();
        const response = await evaluateReads(now, request, async (range) =>
          encoder.keep(await readRange(encoder, groups, withExactFlag(range, ageMsMax), now.range)),
        );
        return this.#responses.txn(response, groups[0] as GroupHandle, now.revision);
      });
    return (await readAt(snapshot, read)).response;
  }

  /**
   * Like `ReadSnapshots.of`, but also correct while routing rules change. `groups` hold the keys according to `routes`.
   */
  #snapshot(
    routes: Routes,
    groups: readonly GroupHandle[],
    ageMsMax: number,
    named: number,
    groupsBy: GroupsBy,
  ): ReadSnapshot | Promise<ReadSnapshot> {
    // When a read is retried, this node may have applied a routing change since the first attempt, so the read must be
    // routed again (H5).
    if (routes !== this.#services.router.routes) throw errors.misrouted();
    const mayReadLocally = ageMsMax !== LINEARIZABLE && areClosedRevisionsUsable(routes, groups);
    let snapshot = this.#snapshots.of(groups, mayReadLocally ? ageMsMax : LINEARIZABLE, named);
    if (!(snapshot instanceof Promise) && this.#shown.goesBack(routes, groups, snapshot.revision, groupsBy)) {
      snapshot = this.#snapshots.of(groups, LINEARIZABLE, named);
    }
    if (snapshot instanceof Promise) {
      return snapshot.then((now) => {
        this.#checkRoutes(routes);
        if (ageMsMax !== LINEARIZABLE) this.#shown.note(routes, groups, now.revision);
        return now;
      });
    }
    // H6: the local snapshot may predate a routing change, so also read the partitions that held the keys then.
    const holders = snapshot.revision >= routes.view.pastUntil ? [] : routes.holdersSince(snapshot.revision);
    if (holders.some((group) => !groups.includes(group))) {
      return this.#snapshot(routes, [...new Set([...groups, ...holders])], ageMsMax, named, groupsBy);
    }
    this.#shown.note(routes, groups, snapshot.revision);
    return snapshot;
  }
}

/** X5: a replica on another member sees only the range, so that may be serializable only if the whole request is. */
const withExactFlag = (range: RangeRequest, ageMsMax: number): RangeRequest =>
  range.serializable && ageMsMax !== SERIALIZABLE ? { ...range, serializable: false } : range;

/**
 * Returns the maximum staleness of a response, in ms. A bound in the metadata also applies to serializable reads.
 * Throws badStaleness.
 */
function ageMsMaxOf(serializable: boolean, { metadata }: CallContext): number {
  const given = metadata.get(MAX_STALENESS_MS);
  if (given === undefined) return serializable ? SERIALIZABLE : LINEARIZABLE;
  if (!WHOLE_NUMBER.test(given)) throw errors.badStaleness();
  return Number(given);
}
