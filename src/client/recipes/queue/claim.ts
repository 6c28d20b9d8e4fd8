// One attempt at a job, and the transactions that end it. Each is fenced by the claim key's create revision.

import { type CompareInit, type RequestOpInit, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { queueErrors } from '../../../errors/queue-errors.js';
import { within } from '../../base/cancellation.js';
import { Serial } from '../../base/serial.js';
import { hadNoEffect, persistently } from '../../base/timing.js';
import { admitDirectWrite } from '../../connection/direct-writes.js';
import { bindKey } from '../../connection/guard.js';
import type { CallOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import type { Session } from '../../lease/session.js';
import type { StmAttempt } from '../../stm/stm.js';
import { type Commits, commitOnce } from '../shared/commits.js';
import type { Space } from '../shared/space.js';
import { describeError } from '../shared/stored-error.js';
import { useOf } from './attempt-ids.js';
import type { Ids, Naming } from './ids.js';
import { offerOp, retryOp } from './layout.js';
import { ACTIVE, CLAIM, DATA, DEAD, encodeState, type JobState, NAMES } from './stored.js';

interface Claimed {
  readonly id: string;
  /** Counts this attempt. */
  readonly state: JobState;
  readonly token: number;
  /** Undefined if the key was deleted from outside. */
  readonly data: Uint8Array | undefined;
  /** Set if the producer has chosen an ID. */
  readonly naming: Naming | undefined;
}

/** How an attempt is recorded if its worker closes before it has ended. */
export interface Interruption {
  readonly error: string | undefined;
  readonly isCounted: boolean;
}

type Outcome = 'acknowledged' | 'returned';

export class Claim {
  readonly space: Space;
  readonly session: Session;
  readonly job: Claimed;
  /** How this process ended the claim, if it is known to have done so. */
  outcome: Outcome | undefined;
  /** Repeats the latest call that was to end the claim, without its timeout and signal. */
  endAsRequested: (() => Promise<void>) | undefined;
  /** Undefined leaves the job to the end of the session, as after a crash. */
  interruption: Interruption | undefined;
  /** Of overlapping calls that end the claim, the first decides. */
  readonly #endings: Serial;
  /** The outcomes of the requests that have failed, but may have been applied. */
  readonly #uncertain = new Set<Outcome>();
  readonly #acks: Commits;
  readonly #ids: Ids;

  constructor(space: Space, session: Session, job: Claimed, acks: Commits, ids: Ids) {
    this.#ids = ids;
    this.#acks = acks;
    this.space = space;
    this.#endings = new Serial(space.environment);
    this.session = session;
    this.job = job;
  }

  #key(kind: string): Uint8Array {
    return this.space.key(kind, this.job.id);
  }

  guard(): CompareInit {
    return when.createRevision(bindKey(this.#key(CLAIM), this.session), '=', this.job.token);
  }

  /** Asks the store, because the caller's own transaction may have acknowledged the job. */
  async isHeld(): Promise<boolean> {
    if (this.outcome !== undefined || !this.session.alive) return false;
    const { environment, kv } = this.space;
    const claim = await persistently(environment, this.session.signal, (call) => kv.get(this.#key(CLAIM), call));
    return claim?.createRevision === this.job.token;
  }

  #endOps(last: RequestOpInit): RequestOpInit[] {
    return [op.delete(this.#key(CLAIM)), op.delete(this.#key(ACTIVE)), last];
  }

  /**
   * Has its own guard, so that a caller who forgets the guard cannot delete the job of another worker. The writes that the
   * caller commits with it may use the reserve.
   */
  ackOp(idOps: readonly RequestOpInit[] = []): RequestOpInit {
    const success = [...this.#endOps(op.delete(this.#key(DATA))), ...idOps];
    return op.txn({ compare: [this.guard()], success, reserve: SpaceReserve.HALF_RESERVE });
  }

  ackIn(attempt: StmAttempt): void {
    const { id, naming } = this.job;
    const onCommit = (): void => {
      this.outcome = 'acknowledged';
    };
    const partOf = (idOps: readonly RequestOpInit[]) => ({ guard: this.guard(), op: this.ackOp(idOps), onCommit });
    if (naming === undefined) {
      attempt.include(() => partOf([]));
      return;
    }
    const use = useOf(attempt, this.space, naming.id);
    attempt.include(async (call) => {
      if (!use.isEnqueued) return partOf(await this.#ids.finishOps(id, naming, call));
      // The commit must not delete the keys that it may also put.
      return partOf(use.freedBy === id ? [op.delete(this.#key(NAMES))] : []);
    });
    if (naming.keepMs === 0) use.freedBy = id;
  }

  ack(options: CallOptions): Promise<void> {
    return this.#end('acknowledged', op.delete(this.#key(DATA)), options);
  }

  fail(error: unknown, delayMs: number, options: CallOptions): Promise<void> {
    const { id, state } = this.job;
    return this.#end('returned', retryOp(this.space, id, { ...state, error: describeError(error) }, delayMs), options);
  }

  /** Makes the job a dead letter, whatever attempts it has left. */
  bury(error: unknown, options: CallOptions): Promise<void> {
    const state = encodeState({ ...this.job.state, error: describeError(error) });
    return this.#end('returned', op.put(this.#key(DEAD), state), options);
  }

  release(options: CallOptions): Promise<void> {
    const { id, state } = this.job;
    return this.#end('returned', offerOp(this.space, id, { ...state, attempts: state.attempts - 1 }), options);
  }

  /** Returns the job of a handler that is still running, unless the handler has decided otherwise. It never rejects. */
  async interrupt(): Promise<void> {
    if (this.endAsRequested !== undefined) return this.endAsRequested().catch(() => {});
    if (this.interruption === undefined) return;
    const { id, state } = this.job;
    const { error, isCounted } = this.interruption;
    const next = { ...state, error, attempts: state.attempts - (isCounted ? 0 : 1) };
    await this.#end('returned', retryOp(this.space, id, next), {}).catch(() => {});
  }

  /** How a claim that no longer exists was ended by an earlier request, of this call or of one that gave up. */
  #earlierOutcome(isJobGone: boolean): Outcome | undefined {
    if (isJobGone && this.#uncertain.has('acknowledged')) return 'acknowledged';
    return this.#uncertain.has('returned') ? 'returned' : undefined;
  }

  async #end(outcome: Outcome, last: RequestOpInit, options: CallOptions): Promise<void> {
    if (this.outcome === outcome) return;
    admitDirectWrite();
    this.endAsRequested = () => this.#end(outcome, last, {});
    const { environment, connection } = this.space;
    const { id, naming } = this.job;
    const send = async (call: CallOptions): Promise<void> => {
      const idOps = outcome === 'acknowledged' && naming ? await this.#ids.finishOps(id, naming, call) : [];
      const failure: RequestOpInit[] = [{ requestRange: { key: this.#key(DATA), countOnly: true } }];
      // The handler may have committed `ackOp`, which leaves the ID as it is.
      if (idOps.length > 0) failure.push(op.txn({ compare: [when.missing(this.#key(DATA))], success: idOps }));
      const success = [...this.#endOps(last), ...idOps];
      const txn = { compare: [this.guard()], success, failure, reserve: SpaceReserve.FULL_RESERVE };
      // Even a full etcd accepts acknowledgements, which only delete, so they share no request with the other endings.
      const sent =
        outcome === 'acknowledged' ? this.#acks.add(txn, call, this.session.lease) : commitOnce(connection, txn, call);
      const { succeeded, responses } = await sent.catch((error: unknown) => {
        if (!hadNoEffect(error)) this.#uncertain.add(outcome);
        throw error;
      });
      this.outcome ??= succeeded ? outcome : this.#earlierOutcome(responses[0]?.responseRange?.count === 0);
    };
    await within(environment, this.session.signal, options, (signal) =>
      this.#endings.run({ signal }, async () => {
        if (this.outcome === undefined) await persistently(environment, signal, send);
        if (this.outcome !== outcome) throw queueErrors.claimLost(this.job.id);
      }),
    );
  }
}
