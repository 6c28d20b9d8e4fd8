// Ranges, and transactions that only read, over the whole cluster: checked, routed, read as of one revision, answered.

import {
  type RangeRequest,
  type RangeResponse,
  SortOrder,
  SortTarget,
  type TxnRequest,
  TxnResponse,
} from '../../proto/gen/rpc.js';
import { MAX_STALENESS_MS } from '../../proto/metadata.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { ReadAnswer } from '../multiraft/remote/replica-reader.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import type { GroupHandle } from '../multiraft/types.js';
import { checkRange, checkTxn } from '../mvcc/eval/request-checks.js';
import { areClosedRevisionsUsable, groupsOf } from '../placement/routing/router.js';
import type { Routes } from '../placement/types.js';
import type { CallContext } from '../rpc/handlers.js';
import { revisionNamed } from '../txn/evaluation.js';
import { atNewest, LINEARIZABLE, type ReadSnapshot, ReadSnapshots, SERIALIZABLE } from '../txn/read-snapshots.js';
import type { NodeServices } from './node-services.js';
import { evaluateReads, isSerializable, readAt } from './read-txn.js';
import { lacksLeader, rangeBytesMax, type TurnOptions, UnknownResponses } from './response-bounds.js';
import type { Answers, Encoded } from './responses.js';
import { type GroupsBy, ShownRevisions } from './shown-revisions.js';
import { bounded, bytesOf, rangesOf } from './txn-reads.js';
import { groupsOfTxn, WHOLE_NUMBER } from './writes.js';

const shownBy = ({ revision }: ReadAnswer): number => revision;

/** Scans that are encoded as they go hold little. More than this many would only lengthen the ticks of the event loop. */
const STREAMED_SCANS = 16;
const isInKeyOrder = ({ sortTarget, sortOrder }: RangeRequest): boolean =>
  sortTarget === SortTarget.KEY && sortOrder !== SortOrder.DESCEND;

/** Each rejects with misrouted where the routing rules have changed meanwhile. */
export class Reads {
  readonly #services: NodeServices;
  readonly #answers: Answers;
  readonly #snapshots: ReadSnapshots;
  readonly #shown = new ShownRevisions();
  #unknownResponses: UnknownResponses | undefined;
  /** Memory that was granted to a call for a value which it then reads again. */
  readonly #grantedBytes = new WeakMap<CallContext, number>();

  constructor(services: NodeServices, answers: Answers) {
    this.#services = services;
    this.#answers = answers;
    this.#snapshots = new ReadSnapshots(services.runtime.clock, services.revisions);
  }

  readonly range = (request: RangeRequest, context: CallContext): Encoded => {
    checkRange(request);
    const { router, revisions } = this.#services;
    const { routes } = router;
    const ageMsMax = ageMsMaxOf(request.serializable, context);
    const groups = routes.forRange(request.key, request.rangeEnd, request.revision);
    const [group] = groups;
    invariant(group !== undefined, 'a range lies in no partition');
    if (groups.length === 1 && (request.revision === 0 || revisions === undefined)) {
      if (!this.#snapshots.isWithin(groups, ageMsMax)) {
        const replica = group.isHere ? ReplicaView.of(group) : undefined;
        return replica === undefined
          ? this.#elsewhere(group, request, routes, ageMsMax, context)
          : this.#confirmed(group, replica, request, routes, ageMsMax, context);
      }
      // H6: else the keys lay anywhere at that moment.
      const { revision } = group.closed;
      if (revision >= routes.view.pastUntil) {
        this.#shown.note(routes, groups, revision);
        return this.#here(group, request, revision, context);
      }
    }
    const groupsBy: GroupsBy = (by) => by.forRange(request.key, request.rangeEnd, request.revision);
    const snapshot = () => this.#snapshot(routes, groups, ageMsMax, request.revision, groupsBy);
    const read = (now: ReadSnapshot) =>
      this.#inTurn(context, [request], async () =>
        this.#answer(await now.range(request), group, now.revision, context),
      );
    return readAt(snapshot, read).then(({ response }) => response);
  };

  /** Runs `read`, which holds all of `ranges` in memory before any of it is charged, and then their encoding too. */
  #inTurn<T>(
    context: CallContext,
    ranges: readonly RangeRequest[],
    read: () => Promise<T>,
    options?: TurnOptions,
  ): Promise<T> {
    const { memory } = context;
    if (memory === undefined) return read();
    const bytes = ranges.reduce((sum, range) => sum + rangeBytesMax(this.#services, range), 0);
    if (bytes <= limits.largeMessageBytes) return read();
    this.#unknownResponses ??= new UnknownResponses(memory.budget);
    return this.#unknownResponses.run(memory, 2 * bytes, context, read, options);
  }

  /** Several keys are charged while they are encoded; a single one is charged here. */
  #answer(response: RangeResponse, group: GroupHandle, revision: number, context: CallContext): Encoded {
    const answer = (): Encoded => this.#answers.range(response, group, revision, context);
    const bytes = response.kvs.length === 1 ? bytesOf(response) : 0;
    return (bytes > limits.largeMessageBytes ? context.memory?.grow(bytes)?.then(answer) : undefined) ?? answer();
  }

  /** Linearizable, by this member's replica: its leader tells up to where that must have applied the log. */
  #confirmed(
    group: GroupHandle,
    replica: ReplicaView,
    request: RangeRequest,
    routes: Routes,
    ageMsMax: number,
    context: CallContext,
  ): Encoded {
    return atNewest(this.#services.revisions, () => group.readIndex()).then(
      (revision) => {
        if (replica.isGone) return this.#elsewhere(group, request, routes, ageMsMax, context);
        this.#checkRoutes(routes);
        if (ageMsMax !== LINEARIZABLE) this.#shown.note(routes, [group], Math.max(revision, replica.store.revision));
        return this.#here(group, request, revision, context);
      },
      (error) => {
        if (errors.replicaGone.is(error)) return this.#elsewhere(group, request, routes, ageMsMax, context);
        throw error;
      },
    );
  }

  /** By this member's replica, which has applied everything up to `closed`. */
  #here(group: GroupHandle, request: RangeRequest, closed: number, context: CallContext): Encoded {
    const { store } = group;
    // Taken before the read: the answer must show everything at or below the header's revision.
    const revision = Math.max(closed, store.revision);
    const { memory } = context;
    // Even the fast way may read large values from the disk, synchronously.
    if (memory?.isTickSpent === true && !this.#grantedBytes.has(context)) {
      return this.#inNextTick(group, request, closed, context);
    }
    const isQueued =
      request.rangeEnd.length > 0 && memory !== undefined && this.#unknownResponses?.hasWaiting(memory) === true;
    const fast = isQueued ? undefined : store.rangeFast(request);
    if (fast !== undefined && (fast.kvs.length < 2 || bytesOf(fast) <= limits.smallCallBytes)) {
      const granted = fast.kvs.length === 1 ? this.#chargeValue(fast, context) : undefined;
      // The value is not kept while the call waits: a thousand calls may each have read another one.
      if (granted !== undefined) return granted.then(() => this.range(request, context));
      return this.#answers.range(fast, group, revision, context);
    }
    const { routes } = this.#services.router;
    const replica = ReplicaView.of(group);
    let hasWaited = false;
    const scan = async () => {
      if (hasWaited) this.#checkRoutes(routes);
      if (hasWaited && replica?.isGone !== false) throw errors.misrouted();
      const cached = hasWaited || isQueued ? store.rangeFast(request) : fast;
      if (cached !== undefined) return this.#answer(cached, group, Math.max(revision, store.revision), context);
      return this.#answers.rangeFrom((take) => store.range(request, take), group, revision, context);
    };
    const answer = isInKeyOrder(request)
      ? this.#inTurn(context, [request], scan, { concurrentMin: STREAMED_SCANS })
      : this.#inTurn(context, [request], scan);
    hasWaited = true;
    return answer;
  }

  /** Deferred reads keep their order, so that a small one waits only for the large ones that came before it. */
  async #inNextTick(group: GroupHandle, request: RangeRequest, closed: number, context: CallContext) {
    const { router, runtime } = this.#services;
    const { routes } = router;
    const replica = ReplicaView.of(group);
    await new Promise<void>((resolve) => runtime.timers.defer(resolve));
    // A second read index would send it to the end of the queue.
    const isConfirmed = ageMsMaxOf(request.serializable, context) === LINEARIZABLE && replica?.isGone === false;
    if (!isConfirmed) return this.range(request, context);
    this.#checkRoutes(routes);
    return this.#here(group, request, closed, context);
  }

  #chargeValue(found: RangeResponse, context: CallContext): Promise<void> | undefined {
    const bytes = bytesOf(found);
    if (bytes <= limits.largeMessageBytes) return undefined;
    const missing = bytes - (this.#grantedBytes.get(context) ?? 0);
    if (missing <= 0) return undefined;
    const { memory } = context;
    memory?.countRead(bytes);
    return memory?.grow(missing)?.then(() => void this.#grantedBytes.set(context, bytes));
  }

  /** By the partition's leader: this member has no replica. */
  #elsewhere(group: GroupHandle, request: RangeRequest, routes: Routes, ageMsMax: number, context: CallContext) {
    const read = () => group.reader.range(request);
    const forward = async () => {
      const { response, revision } = await atNewest(this.#services.revisions, read, shownBy);
      this.#checkRoutes(routes);
      if (ageMsMax !== LINEARIZABLE) this.#shown.note(routes, [group], revision);
      return this.#answer(response, group, revision, context);
    };
    return this.#inTurn(context, [request], forward, { isStalled: () => lacksLeader(group) });
  }

  /** H5: the groups that were asked have applied what they knew when they were asked, and with it other rules. */
  #checkRoutes(routes: Routes): void {
    if (!this.#services.router.isCurrent(routes)) throw errors.misrouted();
  }

  /** One that only reads. Not through the log: what changes nothing needs no entry, and a serializable one no quorum. */
  async txn(request: TxnRequest, context: CallContext): Promise<Uint8Array> {
    const { config, router } = this.#services;
    checkTxn(request, config.maxTxnOps);
    const { routes } = router;
    const groups = groupsOfTxn(router, request, false);
    const ageMsMax = ageMsMaxOf(isSerializable(request), context);
    const groupsBy: GroupsBy = (by) => groupsOf(by, request, false);
    const snapshot = () => this.#snapshot(routes, groups, ageMsMax, revisionNamed(request), groupsBy);
    const read = (now: ReadSnapshot) =>
      this.#inTurn(context, rangesOf(request), async () => {
        const response = await evaluateReads(bounded(router, now, context.memory), request);
        return this.#answers.encode(TxnResponse, response, groups[0] as GroupHandle, now.revision);
      });
    return (await readAt(snapshot, read)).response;
  }

  /** As ReadSnapshots.of, also while routing rules change; by `routes` the keys lie in `groups`. */
  #snapshot(
    routes: Routes,
    groups: readonly GroupHandle[],
    ageMsMax: number,
    named: number,
    groupsBy: GroupsBy,
  ): ReadSnapshot | Promise<ReadSnapshot> {
    // H5: a second attempt comes later, and this node may have applied a change since.
    if (routes !== this.#services.router.routes) throw errors.misrouted();
    const isTold = ageMsMax !== LINEARIZABLE && areClosedRevisionsUsable(routes, groups);
    let snapshot = this.#snapshots.of(groups, isTold ? ageMsMax : LINEARIZABLE, named);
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
    // H6: this node's own state may be from before a change. Then the keys may have lain elsewhere.
    const holders = snapshot.revision >= routes.view.pastUntil ? [] : routes.holdersSince(snapshot.revision);
    if (holders.some((group) => !groups.includes(group))) {
      return this.#snapshot(routes, [...new Set([...groups, ...holders])], ageMsMax, named, groupsBy);
    }
    this.#shown.note(routes, groups, snapshot.revision);
    return snapshot;
  }
}

/** How old an answer may be, in ms. A bound holds for serializable reads, too. Throws badStaleness. */
function ageMsMaxOf(serializable: boolean, { metadata }: CallContext): number {
  const given = metadata.get(MAX_STALENESS_MS);
  if (given === undefined) return serializable ? SERIALIZABLE : LINEARIZABLE;
  if (!WHOLE_NUMBER.test(given)) throw errors.badStaleness();
  return Number(given);
}
