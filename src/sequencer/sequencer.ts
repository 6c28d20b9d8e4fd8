// Cluster-wide revisions. The system group's leader assigns them, and every node requests them for its groups (rules A1
// to A4 of docs/design/rules.md).

import type { RoutingTable } from '../../proto/gen/routing.js';
import { SYSTEM_GROUP } from '../../proto/slots.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import type { RevisionEvidence, SeenRevision } from '../multiraft/seen-revision.js';
import { packNumbers, unpackNumbers } from '../multiraft/transport/wire.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { Numbering } from '../mvcc/tables/routing-record.js';
import { NO_NODE } from '../raft/raft-types.js';
import { beginWait } from '../rpc/call-record.js';
import type { TraceContext } from '../rpc/tracer.js';
import type { Logger, Timers } from '../runtime/ports.js';
import { retryPauses } from '../runtime/retry.js';
import { sleep } from '../runtime/sleep.js';

interface RevisionRequest<T> {
  /** Number of revisions to allocate. 0: only read the newest revision. */
  readonly count: number;
  /** The traced writes that wait for these revisions. */
  readonly traces?: readonly TraceContext[] | undefined;
  readonly resolve: (response: T) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Serves requests one batch at a time, except that allocations do not wait for an in-flight read-only batch, since
 * readers send those constantly. Invariant: a batch contains no request that arrived after the batch was started.
 */
class RequestQueue<T> {
  readonly #serve: (batch: readonly RevisionRequest<T>[]) => Promise<void>;
  readonly #inFlight = { takes: false, reads: false };
  #waiting: RevisionRequest<T>[] = [];
  #takesWait = false;

  /** `serve` must settle every request in its batch. */
  constructor(serve: (batch: readonly RevisionRequest<T>[]) => Promise<void>) {
    this.#serve = serve;
  }

  /** Queues a request until the next `pump`. Rejects it if too many are pending. */
  add(request: RevisionRequest<T>): void {
    if (this.#waiting.length >= limits.revisionRequestsPendingMax) return request.reject(errors.tooManyRequests());
    this.#waiting.push(request);
    if (request.count > 0) this.#takesWait = true;
  }

  pump(): void {
    const takes = this.#takesWait;
    const kind = takes ? 'takes' : 'reads';
    if (this.#waiting.length === 0 || this.#inFlight.takes || this.#inFlight[kind]) return;
    const batch = this.#waiting;
    this.#waiting = [];
    this.#takesWait = false;
    this.#inFlight[kind] = true;
    const over = (): void => {
      this.#inFlight[kind] = false;
      this.pump();
    };
    this.#serve(batch).then(over, (error) => {
      for (const { reject } of batch) reject(error);
      over();
    });
  }
}

export interface SequencerOptions {
  readonly system: GroupHandle;
  /** The first partition, which has the revision of a standby. */
  readonly first: Pick<GroupHandle, 'reader'>;
  readonly seen: SeenRevision;
  readonly logger: Pick<Logger, 'error'>;
}

export const SKIPS_REVISIONS =
  'a member reports a revision that was never assigned; skipping it and comparing the replicas';

/** The revision counter of one leader term. */
interface Counter {
  /** Invariant: while false, no revision has been assigned in this term. */
  isOpen: boolean;
  readonly term: LeaderTerm;
  /** The last revision assigned, in this term or an earlier one. */
  last: number;
  /** A1: the highest revision that may be assigned, as reserved by an applied log entry of this term. */
  bound: number;
  raising: Promise<void> | undefined;
}

/**
 * Serves `PeerMethod.sequence` while this node leads the system group. The counter is in memory, and its upper bound is
 * in the group's log. Create the sequencer before the system group starts.
 */
export class Sequencer {
  readonly #options: SequencerOptions;
  readonly #leading: WhileLeading<Counter>;
  readonly #requests = new RequestQueue<Uint8Array>((batch) => this.#serveBatch(batch));

  constructor(options: SequencerOptions) {
    this.#options = options;
    options.system.setLeaderHandler(PeerMethod.sequence, (body) => this.#onRequest(body));
    this.#leading = new WhileLeading(options.system, (term) => this.#begin(term)).restartWithRole(
      options.system.store.standby,
    );
    options.system.store.standby.onChange(() => this.#followRole());
  }

  /** A restored cluster skips revisions with a role, whose entry also reserves them (A1). */
  #followRole(): void {
    const counter = this.#leading.now;
    const { bound } = this.#options.system.store.standby.role;
    if (counter?.isOpen !== true || counter.last >= bound) return;
    counter.last = bound;
    counter.bound = Math.max(counter.bound, bound);
  }

  /**
   * A1: the counter starts at the highest revision that the log has reserved. The whole log is applied once the term's
   * no-op is.
   */
  #begin(term: LeaderTerm): Counter {
    const counter: Counter = { isOpen: false, term, last: 0, bound: 0, raising: undefined };
    if (this.#isInCharge && !this.#options.system.store.standby.isReadOnly) this.#open(counter);
    return counter;
  }

  /**
   * I11: whether the sequencer assigns revisions. Until then the first partition assigns its own, which the sequencer's
   * log does not account for.
   */
  get #isInCharge(): boolean {
    return this.#options.system.store.routing.table.numbering === Numbering.settled;
  }

  #open(counter: Counter): void {
    if (counter.isOpen) return;
    const bound = this.#options.system.store.revisionBound;
    Object.assign(counter, { isOpen: true, last: bound, bound });
    this.#raise(counter, 0).catch(() => {});
  }

  #onRequest(body: Uint8Array): Promise<Uint8Array> {
    const [known = 0, count = 0] = unpackNumbers(body, 2);
    // A rejoin reserves a long skip in the log before it requests it.
    const countMax = limits.revisionSkipMax + Math.max(0, this.#options.system.store.revisionBound - known);
    if (!Number.isInteger(count) || count < 0 || count > countMax) throw errors.implausiblePeerRevision();
    this.#options.seen.hear(known);
    return new Promise((resolve, reject) => {
      this.#requests.add({ count, resolve, reject });
      this.#requests.pump();
    });
  }

  /**
   * A2: checks the lease, or confirms leadership with a quorum, after the batch's last request has arrived. No later
   * check is needed.
   */
  async #serveBatch(batch: readonly RevisionRequest<Uint8Array>[]): Promise<void> {
    const counter = this.#leading.get();
    if (!this.#isInCharge) throw errors.noLeader();
    if (this.#options.system.store.standby.isReadOnly) return this.#serveOnStandby(batch, counter.term);
    this.#open(counter);
    // Capture these before confirming leadership: if this node pauses afterwards, a new leader may assign higher
    // revisions.
    const known = this.#options.seen.revision;
    const newest = Math.max(counter.last, known);
    if (!this.#options.system.isLeased()) {
      await this.#options.system.confirmLeadership();
      counter.term.check();
    }
    if (known > counter.last) await this.#skipTo(counter, known);
    const count = batch.reduce((sum, request) => sum + request.count, 0);
    while (counter.last + count > counter.bound) await this.#raise(counter, count);
    for (const request of batch) {
      // A read-only batch gets the earlier value, which suffices: its callers cannot have seen revisions assigned since
      // then.
      request.resolve(packNumbers(count === 0 ? newest : request.count === 0 ? counter.last : counter.last + 1));
      counter.last += request.count;
    }
    this.#options.seen.learn(counter.last);
    // Reserve more revisions in the log early, so that no request has to wait for that.
    if (counter.bound - counter.last < limits.revisionStride / 2) this.#raise(counter, 0).catch(() => {});
  }

  /** Y5: a standby assigns no revisions. The bound covers those that it assigned before a demotion. */
  async #serveOnStandby(batch: readonly RevisionRequest<Uint8Array>[], term: LeaderTerm): Promise<void> {
    const { system, first } = this.#options;
    const [copied] = await Promise.all([first.reader.closedRevision(), system.confirmLeadership()]);
    term.check();
    const newest = packNumbers(Math.max(copied, system.store.revisionBound));
    for (const { count, resolve, reject } of batch) {
      if (count === 0) resolve(newest);
      // After noLeader, the member would retry until its timeout, and the reads of a switchover would queue behind that.
      else reject(errors.standbyReadOnly());
    }
  }

  /**
   * A4: a revision that was known before leadership was confirmed is above the counter only if a replica has diverged.
   * Partitions may have closed it already, so no write may get it or a lower one.
   */
  async #skipTo(counter: Counter, known: number): Promise<void> {
    this.#options.logger.error({ revision: known, counter: counter.last }, SKIPS_REVISIONS);
    this.#options.seen.contradictions++;
    while (known > counter.bound) await this.#raise(counter, known - counter.bound);
    counter.last = Math.max(counter.last, known);
  }

  #raise(counter: Counter, count: number): Promise<void> {
    counter.raising ??= this.#proposeBound(counter, counter.bound + Math.max(limits.revisionStride, count)).finally(
      () => {
        counter.raising = undefined;
      },
    );
    return counter.raising;
  }

  async #proposeBound(counter: Counter, bound: number): Promise<void> {
    await counter.term.log(CommandKind.raiseBound, packNumbers(bound));
    counter.term.check();
    counter.bound = Math.max(counter.bound, bound);
  }
}

/** The part of the router that `Revisions` needs. */
interface FirstPartition {
  readonly routes: { readonly view: { readonly table: Pick<RoutingTable, 'numbering'> } };
  readonly groups: readonly GroupHandle[];
  onChange(fn: () => void): void;
}

/** Attempts of `current`. Several leader changes may happen in quick succession. */
const ATTEMPTS_MAX = 4;

/** A node's client of the sequencer, local or remote. It batches the requests of all the node's groups. */
export class Revisions {
  #system: GroupHandle | undefined;
  readonly #seen: SeenRevision;
  readonly #timers: Pick<Timers, 'defer' | 'after'>;
  readonly #requests = new RequestQueue<number>((batch) => this.#send(batch));
  readonly #now: () => number;
  #isDeferred = false;
  /** Callbacks that abort the in-flight requests when the leader changes. */
  readonly #abandoning = new Set<() => void>();
  /** The last response revealed no revision that this node did not know, so the next one probably will not either. */
  isStill = false;
  /** I11: the partition that assigns all revisions until the sequencer takes over. It knows the newest revision. */
  #soleNumberer: GroupHandle | undefined;
  /** A request to the sequencer timed out. Reads proceed without it until it responds or a new leader is elected. */
  #isUnresponsive = false;
  #isProbing = false;

  /** `now` returns monotonic ms, for the stage times of requests. */
  constructor(seen: SeenRevision, timers: Pick<Timers, 'defer' | 'after'>, now: () => number = () => Number.NaN) {
    this.#now = now;
    this.#seen = seen;
    this.#timers = timers;
  }

  /** Sets the group to query. This is not a constructor argument, because the groups are opened with this object. */
  connect(system: GroupHandle): void {
    this.#system = system;
    let { leader } = system.leadership;
    system.onLeadership((now) => {
      if (now.leader === leader) return;
      leader = now.leader;
      if (leader !== NO_NODE) this.#isUnresponsive = false;
      for (const abandon of this.#abandoning) abandon();
    });
  }

  /**
   * Resolves to the first of `count` consecutive revisions, assigned after this call and exclusively to the caller.
   * Rejects with RpcError if no sequencer responds in time; any revisions assigned to the request then stay unused.
   */
  take(count: number, traces?: readonly TraceContext[]): Promise<number> {
    return this.#request(count, traces);
  }

  /**
   * Follows the routing table, and switches from the first partition to the sequencer when the sequencer takes over.
   */
  follow(router: FirstPartition): void {
    const [first] = router.groups;
    const evidence: RevisionEvidence = {
      isCountedHere: () => router.routes.view.table.numbering === Numbering.first && first?.isHere === true,
      bound: () => {
        const store = this.#system?.store;
        const isAssigning = store?.routing.table.numbering === Numbering.settled && !store.standby.isReadOnly;
        return isAssigning ? store.revisionBound : Number.POSITIVE_INFINITY;
      },
    };
    const update = (): void => {
      const { numbering } = router.routes.view.table;
      this.#soleNumberer = numbering === Numbering.settled ? undefined : first;
      this.#seen.judgeBy(evidence);
    };
    router.onChange(update);
    first?.onMoved(update);
    update();
  }

  /** Whether a single partition holds all data and so knows the newest revision itself. */
  get isSinglePartition(): boolean {
    return this.#soleNumberer !== undefined;
  }

  /** Whether a sequencer is available or expected shortly, as far as this node knows. */
  get hasSequencer(): boolean {
    return this.#system !== undefined && !this.#isUnresponsive;
  }

  /**
   * Records that `revision` was assigned. It must come from another node or from applied state, never from a client.
   */
  learn(revision: number): void {
    this.#seen.learn(revision);
  }

  /** The highest revision that this node knows to be assigned. */
  get known(): number {
    return this.#seen.revision;
  }

  /** The newest assigned revision, which covers all writes acknowledged before this call. Rejects like `take`. */
  async current(): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      try {
        const first = this.#soleNumberer;
        if (first === undefined) {
          const wait = beginWait(PeerMethod.sequence, SYSTEM_GROUP, this.#now());
          try {
            return await this.#request(0, wait?.trace && [wait.trace]);
          } finally {
            if (wait !== undefined) wait.endedMs = this.#now();
          }
        }
        const revision = await first.reader.closedRevision();
        // C3: record the revision, so that later reads of any partition through this node include all writes up to it.
        this.#seen.learn(revision);
        // I11: retry if the sequencer has taken over meanwhile, since other partitions may have higher revisions.
        if (this.#soleNumberer === first) return revision;
      } catch (error) {
        // After a leader change it is safe to retry with the new leader. A standby refuses a batch only for its writes.
        const mayRetry = errors.leaderChanged.is(error) || errors.standbyReadOnly.is(error);
        if (!mayRetry || attempt === ATTEMPTS_MAX) throw error;
      }
    }
  }

  #request(count: number, traces?: readonly TraceContext[]): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#requests.add({ count, traces, resolve, reject });
      if (this.#isDeferred) return;
      this.#isDeferred = true;
      // Batch all requests of this event-loop tick.
      this.#timers.defer(() => {
        this.#isDeferred = false;
        this.#requests.pump();
      });
    });
  }

  async #send(batch: readonly RevisionRequest<number>[]): Promise<void> {
    const count = batch.reduce((sum, request) => sum + request.count, 0);
    // Fail reads that queued up behind a request that timed out.
    if (this.#isUnresponsive && count === 0 && batch.length > 0) throw errors.noLeader();
    const known = this.#seen.revision;
    const isTraced = batch.some(({ traces }) => traces !== undefined);
    const first = await this.#call(count, isTraced ? batch.flatMap(({ traces = [] }) => traces) : undefined);
    if (!this.#seen.isPlausible(first)) throw errors.noLeader();
    this.isStill = first <= (count === 0 ? known : known + 1);
    // For a count of 0, the response is the newest revision itself.
    let next = count === 0 ? first + 1 : first;
    this.#seen.learn(next + count - 1);
    for (const request of batch) {
      // A read may get a revision that this batch allocated. That is valid, since the revision has just been assigned.
      request.resolve(request.count === 0 ? next - 1 : next);
      next += request.count;
    }
  }

  async #call(count: number, traces: readonly TraceContext[] | undefined): Promise<number> {
    const system = this.#system;
    if (system === undefined) throw errors.noLeader();
    // Without a leader, use a separate timeout: a successor is either elected soon or not at all.
    const timeoutMs = system.leadership.leader === NO_NODE ? limits.sequencerWaitMs : limits.leaderCallTimeoutMs;
    const body = packNumbers(this.#seen.revision, count);
    const call = system.callLeader(PeerMethod.sequence, body, timeoutMs, { traces });
    let abandon = (): void => {};
    const abandoned = new Promise<never>((_, reject) => {
      abandon = () => reject(errors.leaderChanged());
    });
    this.#abandoning.add(abandon);
    try {
      const response = await Promise.race([call, abandoned]);
      this.#isUnresponsive = false;
      return unpackNumbers(response, 1)[0] as number;
    } catch (error) {
      if (errors.timeout.is(error)) this.#onTimeout();
      throw error;
    } finally {
      this.#abandoning.delete(abandon);
      // Ignore the outcome of an abandoned request.
      call.catch(() => {});
    }
  }

  #onTimeout(): void {
    this.#isUnresponsive = true;
    if (!this.#isProbing) void this.#probe();
  }

  /** Probes an unresponsive sequencer, so that reads use it again as soon as it responds. */
  async #probe(): Promise<void> {
    this.#isProbing = true;
    while (this.#isUnresponsive) {
      await sleep(this.#timers, retryPauses.backgroundMs);
      const error = await this.#send([]).then(
        () => undefined,
        (reason: unknown) => reason,
      );
      if (errors.stopped.is(error)) break;
    }
    this.#isProbing = false;
  }
}
