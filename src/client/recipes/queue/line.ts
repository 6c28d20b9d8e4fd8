// The line of workers that wait for a job. The worker at rank n claims the ready job at rank n, so no two of them compete
// for a job. A claim removes a worker and its job together, which leaves all other pairs as they were.
//
// The line only avoids conflicts. Safety rests on the comparison in the claim alone.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { type RangeResponse, type RequestOpInit, SpaceReserve, type TxnResponse } from '../../../../proto/gen/rpc.js';
import { textOf } from '../../base/bytes.js';
import { unlessAborted, waitForShared, whenAborted } from '../../base/cancellation.js';
import { wallMs } from '../../base/environment.js';
import { persistently } from '../../base/timing.js';
import { inBackground } from '../../connection/direct-writes.js';
import type { CallOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import type { Session } from '../../lease/session.js';
import { Batcher, RULES_UNPACED } from '../shared/batcher.js';
import { type Commits, commitOnce, sharedCommits } from '../shared/commits.js';
import type { Space } from '../shared/space.js';
import { SuspectGate } from '../shared/suspect-gate.js';
import { Claim } from './claim.js';
import { type Ids, namingOf } from './ids.js';
import { offerOp, scheduleOf, stateOf } from './layout.js';
import { ACTIVE, CLAIM, DATA, encodeState, NAMES, READY, SCHEDULED, WAITING } from './stored.js';
import { noteClaim } from './successors.js';
import { interruptionOf, isSuspect } from './suspects.js';
import { promoteDue, recoverAbandoned } from './upkeep.js';
import { type Expectation, RECHECK_MS, Wakeups } from './wakeups.js';

/** How long the first ready job may stay unclaimed, plus two round trips, before the line is dissolved. */
const STALLED_MS = 500;
const LEAVE_TIMEOUT_MS = 1_000;
/** How many ready jobs a worker reads beyond its expected rank. */
const WINDOW_SLACK = 8;

/** What a worker knows about the queue at one revision. */
interface View extends Expectation {
  /** The number of workers ahead, or -1 if the worker is not in the line. */
  readonly rank: number;
  /** The first ready jobs. */
  readonly ready: readonly KeyValue[];
  /** When the earliest delayed job is due, on the wall clock. */
  readonly dueMs: number;
}

interface Waiter {
  readonly id: string;
  readonly session: Session;
  readonly signal: AbortSignal;
}

interface Read {
  readonly waiter: Waiter;
  readonly joins: boolean;
}

export class Line {
  readonly #space: Space;
  readonly #ids: Ids;
  readonly #releases = new Set<Promise<void>>();
  readonly #attemptsMax: number;
  readonly #counts: readonly RequestOpInit[];
  readonly #reads: Batcher<Read, View>;
  readonly #claims: Commits;
  readonly #acks: Commits;
  /** How many ready jobs to read. It follows the length of the line. */
  #window = 2 * WINDOW_SLACK;
  /** The first ready job, if it was last seen waiting for another worker. */
  #watched: { readonly job: KeyValue; readonly cancel: () => void } | undefined;

  constructor(space: Space, ids: Ids, attemptsMax: number) {
    this.#ids = ids;
    this.#space = space;
    this.#attemptsMax = attemptsMax;
    this.#reads = new Batcher(space.environment, (reads, options) => this.#readFor(reads, options), RULES_UNPACED);
    this.#claims = sharedCommits(space.connection);
    this.#acks = sharedCommits(space.connection);
    this.#counts = [
      op.prefix(space.prefix(SCHEDULED), { limit: 1, keysOnly: true }),
      op.prefix(space.prefix(ACTIVE), { countOnly: true }),
      op.prefix(space.prefix(CLAIM), { countOnly: true }),
    ];
  }

  /**
   * Claims a job. Without `mayWait`, resolves to undefined if none is ready. Rejects when `signal` aborts.
   *
   * The worker joins the line while its `previous` job is being acknowledged. It claims only afterwards, so that a job that
   * crashes the process does not repeat the previous one.
   */
  async claim(
    session: Session,
    signal: AbortSignal,
    mayWait: boolean,
    previous?: Promise<void>,
  ): Promise<Claim | undefined> {
    signal.throwIfAborted();
    const space = this.#space;
    const waiter = { id: space.unique(), session, signal };
    if (!mayWait && this.#isEmpty(await this.#read(waiter, false))) return undefined;
    const wakeups = new Wakeups(space);
    let claim: Claim | undefined;
    try {
      for (let view = await this.#read(waiter, true); ; view = await this.#refresh(waiter)) {
        await previous;
        if (await this.#tend(view, signal, mayWait)) view = await this.#refresh(waiter);
        const job = view.ready[view.rank];
        if (job !== undefined) claim = await this.#take(waiter, job);
        if (claim !== undefined || (!mayWait && this.#isEmpty(view))) return claim;
        if (view.rank >= view.readyCount) await wakeups.wait(view, signal);
      }
    } finally {
      wakeups.close();
      if (claim === undefined && session.alive) await this.#leave(waiter);
    }
  }

  #isEmpty({ readyCount, hasAbandoned, dueMs }: View): boolean {
    return readyCount === 0 && !hasAbandoned && dueMs > wallMs(this.#space.environment);
  }

  /** Reads the queue. With `joins`, the same transaction puts the worker at the end of the line. */
  #read(waiter: Waiter, joins: boolean): Promise<View> {
    const send = (options: CallOptions) => this.#reads.add({ waiter, joins }, options, waiter.session.lease);
    return persistently(this.#space.environment, waiter.signal, send);
  }

  /** Reads the queue once for several workers of one session. */
  async #readFor(reads: readonly Read[], options: CallOptions): Promise<View[]> {
    const space = this.#space;
    const { environment } = space;
    const { session } = (reads[0] as Read).waiter;
    const joining = reads.flatMap(({ waiter, joins }) => (joins ? [waiter.id] : [])).sort();
    const allJoin = joining.length === reads.length;
    const txn = space
      .txn(SpaceReserve.FULL_RESERVE)
      .do(
        ...joining.map((id) => op.put(space.key(WAITING, id), '', { lease: session.lease })),
        op.prefix(space.prefix(WAITING), allJoin ? { countOnly: true } : { keysOnly: true }),
        op.prefix(space.prefix(READY), { limit: Math.max(this.#window, reads.length) }),
        ...this.#counts,
      );
    const sentAtMs = environment.nowMs();
    const { header, responses } = await (joining.length > 0
      ? commitOnce(space.connection, txn.request, options)
      : txn.commit(options));
    type Ranges = [RangeResponse, RangeResponse, RangeResponse, RangeResponse, RangeResponse];
    const [line, ready, scheduled, active, claims] = responses.slice(-5).map((one) => one.responseRange) as Ranges;
    // Workers that have joined at one revision stand in the order of their keys.
    const last = allJoin
      ? joining
      : line.kvs.sort((a, b) => a.createRevision - b.createRevision).map((kv) => space.idOf(WAITING, kv));
    const ranks = reads.map(({ waiter }) => line.count - last.length + last.indexOf(waiter.id));
    const rankMax = Math.max(...ranks);
    this.#window = Math.max(rankMax + WINDOW_SLACK, this.#window - 1);
    this.#watchFirst(rankMax > 0 ? ready.kvs[0] : undefined, session, environment.nowMs() - sentAtMs);
    const [earliest] = scheduled.kvs;
    const view = {
      revision: header?.revision ?? 0,
      ready: ready.kvs,
      readyCount: ready.count,
      earliest,
      dueMs: earliest === undefined ? Number.POSITIVE_INFINITY : scheduleOf(space, earliest).dueMs,
      hasAbandoned: active.count > claims.count,
    };
    return ranks.map((rank) => ({ ...view, rank }));
  }

  async #refresh(waiter: Waiter): Promise<View> {
    const view = await this.#read(waiter, false);
    return view.rank >= 0 ? view : this.#read(waiter, true);
  }

  /**
   * Dissolves the line if `job` stays unclaimed, which means that the worker ahead is dead or slow. Live workers join
   * again, so one step removes any number of stalled ones. The check outlasts the caller's own claim, because the caller
   * may not return to the line for a long time.
   */
  #watchFirst(job: KeyValue | undefined, session: Session, roundTripMs: number): void {
    const watched = this.#watched;
    if (
      job !== undefined &&
      watched?.job.modRevision === job.modRevision &&
      Buffer.compare(watched.job.key, job.key) === 0
    )
      return;
    watched?.cancel();
    if (job === undefined || !session.alive) return;
    const space = this.#space;
    const dissolve = (): void => {
      cancel();
      const txn = space.kv.txn().if(when.modRevision(job.key, '=', job.modRevision));
      // After a failure, the next read of any worker starts the check again.
      txn
        .do(op.deletePrefix(space.prefix(WAITING)))
        .commit({ signal: session.signal })
        .catch(() => {});
    };
    const cancel = (): void => {
      timer.cancel();
      stopListening();
      this.#watched = undefined;
    };
    const timer = space.environment.after(STALLED_MS + 2 * Math.min(roundTripMs, STALLED_MS), dissolve);
    // Closing the client ends its sessions, and must leave no timer behind.
    const stopListening = whenAborted(session.signal, cancel);
    this.#watched = { job, cancel };
  }

  /** Due jobs are left to the first worker for a moment, so that the others do not all send the same transaction. */
  #promotesAtMs({ dueMs, rank }: View, mayWait: boolean): number {
    return rank === 0 || !mayWait ? dueMs : dueMs + RECHECK_MS;
  }

  /** Offers abandoned and due jobs. Resolves to whether there were any. */
  async #tend(view: View, signal: AbortSignal, mayWait: boolean): Promise<boolean> {
    const space = this.#space;
    const isDue = this.#promotesAtMs(view, mayWait) <= wallMs(space.environment);
    if (view.hasAbandoned) await persistently(space.environment, signal, (options) => recoverAbandoned(space, options));
    if (isDue) await persistently(space.environment, signal, (options) => promoteDue(space, options));
    return isDue || view.hasAbandoned;
  }

  /** A claim that was sent may be applied after the caller has given up. It is then released in the background. */
  async #take(waiter: Waiter, job: KeyValue): Promise<Claim | undefined> {
    waiter.signal.throwIfAborted();
    const claim = () => this.#sendClaim(waiter, job);
    const sent = isSuspect(stateOf(job), this.#attemptsMax)
      ? SuspectGate.of(this.#space.environment).admitJob(claim, (delayMs) => this.#defer(waiter, job, delayMs))
      : claim();
    try {
      return await unlessAborted(sent, waiter.signal);
    } catch (error) {
      this.release(sent);
      throw error;
    }
  }

  /** Releases, in the background, a claim whose job has not begun. */
  release(claimed: Promise<Claim | undefined>): void {
    const release = claimed.then((claim) => claim?.release({})).catch(() => {});
    this.#releases.add(release);
    void release.then(() => this.#releases.delete(release));
  }

  /** Waits a moment for those releases. Closing the session first would count an attempt for a job that never began. */
  async released(): Promise<void> {
    const all = Promise.all(this.#releases);
    await waitForShared(this.#space.environment, all, { timeoutMs: LEAVE_TIMEOUT_MS }, 'not released').catch(() => {});
  }

  /** Delays a job without counting an attempt. As in a claim, the worker leaves the line with it. */
  #defer({ id, signal }: Waiter, job: KeyValue, delayMs: number): Promise<unknown> {
    const space = this.#space;
    const offer = offerOp(space, space.idOf(READY, job), stateOf(job), delayMs);
    const txn = space.txn(SpaceReserve.FULL_RESERVE).if(when.modRevision(job.key, '=', job.modRevision));
    txn.do(op.delete(job.key), op.delete(space.key(WAITING, id)), offer);
    return persistently(space.environment, signal, (options) => txn.commit(options));
  }

  /** Retries until the outcome is known: a claim that its live session does not know of would never end. */
  async #sendClaim({ id: waiterId, session }: Waiter, job: KeyValue): Promise<Claim | undefined> {
    const space = this.#space;
    const id = space.idOf(READY, job);
    const before = stateOf(job);
    const state = { ...before, attempts: before.attempts + 1 };
    const claimKey = space.key(CLAIM, id);
    const reads = [op.get(space.key(DATA, id)), op.get(space.key(NAMES, id))];
    const txn = {
      compare: [when.modRevision(job.key, '=', job.modRevision)],
      success: [
        ...reads,
        op.delete(job.key),
        op.delete(space.key(WAITING, waiterId)),
        op.put(space.key(ACTIVE, id), encodeState(state)),
        op.put(claimKey, waiterId, { lease: session.lease }),
      ],
      failure: [...reads, op.get(claimKey)],
      reserve: SpaceReserve.FULL_RESERVE,
    };
    // A retry is sent alone, because the values of a whole batch may have been too large to arrive in time.
    const send = (options: CallOptions, isRetry: boolean): Promise<TxnResponse> =>
      isRetry ? commitOnce(space.connection, txn, options) : this.#claims.add(txn, options, session.lease);
    const { succeeded, header, responses } = await persistently(space.environment, session.signal, send);
    const [data, name, claim] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
    if (!succeeded && (claim === undefined || textOf(claim.value) !== waiterId)) return undefined;
    const token = claim?.createRevision ?? header?.revision ?? 0;
    const taken = { id, state, token, data: data?.value, naming: namingOf(name) };
    const claimed = new Claim(space, session, taken, this.#acks, this.#ids);
    noteClaim(claimed);
    // A caller that enforces its own limit also knows what an interrupted attempt means.
    if (this.#attemptsMax === Number.POSITIVE_INFINITY) claimed.interruption = interruptionOf(state);
    return claimed;
  }

  /** If this fails, the other workers remove the key as that of a stalled worker. */
  async #leave({ id }: Waiter): Promise<void> {
    const space = this.#space;
    // A method or a transaction that has begun to wait would refuse it as a direct write.
    await inBackground(() => space.kv.delete(space.key(WAITING, id), { timeoutMs: LEAVE_TIMEOUT_MS })).catch(() => {});
  }
}
