// The standby's part in a switchover (docs/design/standby.md). The source's part is in failover.ts.

import {
  type ExchangeRequestInit,
  type StandbyPromoteRequest,
  type StandbyPromoteResponseInit,
  SwitchoverStep,
} from '../../../proto/gen/standby.js';
import { errors, messageOf } from '../../errors.js';
import { limits } from '../../limits.js';
import { ttlSecondsOf } from '../../mvcc/format/snapshot-lease.js';
import type { Runtime } from '../../runtime/ports.js';
import { within } from '../../runtime/within.js';
import type { ChangeSource } from '../changes/source.js';
import type { Exchanged } from './counterparts.js';
import { type Paired, promotionTimeoutMs } from './promotion.js';
import { RecordCopy } from './record-copy.js';
import type { SourceControl } from './source-control.js';

/** What a failure at each stage means for the operator. */
const OUTCOMES = {
  preparing: 'This attempt has not changed the source',
  paused: 'The source resumes by itself, and the switchover can be run again',
  handingOver:
    'Either the source resumes, or this cluster takes over as soon as the two reach each other: run the switchover again',
} as const;

const FOLLOW_ADVICE =
  "Its members need the --standby-* flags for this cluster's TLS and login, and must reach its advertised client URLs";

const HAS_NO_ROLE =
  'the source cannot hand over, because it is etcd or below cluster version 9. Finish the upgrade of a Hexkeep source, or stop its clients and use "kvctl standby promote --fence-source"';
const IS_MARKED =
  'an earlier switchover has stopped the source with alarms. If that has promoted another standby, follow that cluster instead. Otherwise run "kvctl alarm disarm" at the source, or "kvctl standby promote --force" here';

/** One attempt. The follower must be stopped. */
export class Switchover {
  readonly #parts: Paired;
  readonly #request: StandbyPromoteRequest;
  readonly #runtime: Runtime;
  readonly #records: RecordCopy;
  readonly #stop = new AbortController();
  readonly #signal = this.#stop.signal;
  readonly #deadlineMs: number;
  #stage: keyof typeof OUTCOMES = 'preparing';
  #shortestTtlMs = Number.POSITIVE_INFINITY;
  /** When the source was asked to stop serving, on the monotonic clock. */
  #pausedAtMs: number | undefined;
  /** Empty if the former source can follow this cluster. */
  #followWarning = '';

  constructor(parts: Paired, request: StandbyPromoteRequest, runtime: Runtime) {
    this.#parts = parts;
    this.#request = request;
    this.#runtime = runtime;
    this.#records = new RecordCopy(parts.follower.copier);
    this.#deadlineMs = this.#nowMs + promotionTimeoutMs(request);
  }

  get #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  /** Any exchange with a source that has handed over promotes this cluster, also one in the background. */
  get #isPromoted(): boolean {
    return !this.#parts.follower.copier.partition.store.standby.isReadOnly;
  }

  async run(): Promise<StandbyPromoteResponseInit> {
    const { follower } = this.#parts;
    const steps = follower.withControl(this.#signal, (source, control) => this.#steps(source, control));
    try {
      await within(steps, this.#deadlineMs - this.#nowMs, this.#runtime.timers);
    } catch (error) {
      const reason = messageOf(error).replace(/^hexkeep: standby: /, '');
      if (!this.#isPromoted) throw errors.standbyRejected(`not switched over: ${reason}. ${OUTCOMES[this.#stage]}`);
    } finally {
      this.#stop.abort();
    }
    await follower.copier.roles.align();
    return {
      revision: follower.copier.partition.store.revision,
      warning: this.#followWarning,
      swapped: this.#followWarning === '',
      pauseMs: this.#pausedAtMs === undefined ? 0 : Math.ceil(this.#nowMs - this.#pausedAtMs),
    };
  }

  async #steps(source: ChangeSource, control: SourceControl | undefined): Promise<void> {
    if (control === undefined) throw new Error(HAS_NO_ROLE);
    const checked = await this.#send(control, { step: SwitchoverStep.CHECK }).catch((error: unknown) => {
      throw errors.switchedOver.is(error) ? new Error(IS_MARKED) : error;
    });
    if (checked === undefined) throw new Error(HAS_NO_ROLE);
    if (checked.followProblem !== '') {
      const problem = `source cannot follow this cluster (${checked.followProblem}). ${FOLLOW_ADVICE}`;
      if (this.#request.requireSwap) throw new Error(`the ${problem}`);
      this.#followWarning = `The former ${problem}.`;
    }
    await this.#copyBacklog(source, control);
    await this.#swap(source, control);
  }

  #send(control: SourceControl, request: ExchangeRequestInit): Promise<Exchanged | undefined> {
    return this.#parts.counterparts.exchange(control, request, this.#signal);
  }

  /** A holder renews after a third of the TTL, so it has two thirds left, and needs some of that to reconnect. */
  get #pauseLimitMs(): number {
    const limitMs = this.#request.maxPauseMs || Math.max(limits.switchoverPauseLimitMsMin, this.#shortestTtlMs / 2);
    return Math.max(1, Math.floor(Math.min(limitMs, this.#deadlineMs - this.#nowMs)));
  }

  async #swap(source: ChangeSource, control: SourceControl): Promise<void> {
    const limitMs = this.#pauseLimitMs;
    const tooLong = new Error(`the pause would have exceeded its limit of ${limitMs} ms, which --max-pause changes`);
    this.#stage = 'paused';
    this.#pausedAtMs = this.#nowMs;
    const paused = await this.#send(control, { step: SwitchoverStep.PAUSE, limitMs });
    if (paused?.role.state.pause === undefined) throw tooLong;
    const { pauseId } = paused.role.state.pause;
    try {
      await within(this.#copyRest(source, control, paused.role.revision), limitMs, this.#runtime.timers);
    } catch (error) {
      await this.#send(control, { step: SwitchoverStep.RESUME, pauseId }).catch(() => {});
      throw this.#nowMs - this.#pausedAtMs >= limitMs ? tooLong : error;
    }
    this.#stage = 'handingOver';
    await this.#send(control, { step: SwitchoverStep.HAND_OVER, pauseId });
    if (this.#isPromoted) return;
    this.#stage = 'paused';
    throw tooLong;
  }

  /**
   * Clients wait from the pause until the promotion, so the backlog is copied before that. A busy source is always a
   * little ahead, so this ends once the standby has reached a revision that the source had a moment ago.
   */
  async #copyBacklog(source: ChangeSource, control: SourceControl): Promise<void> {
    const { follower } = this.#parts;
    await this.#records.run(control, 'ahead', this.#signal);
    let goal = { revision: follower.sourceRevision, sinceMs: this.#nowMs };
    for await (const batch of follower.changes(source, this.#signal)) {
      await follower.copy(batch);
      for (const lease of batch.leases)
        if (!lease.ending) this.#shortestTtlMs = Math.min(this.#shortestTtlMs, 1_000 * ttlSecondsOf(lease));
      if (batch.revision < Math.max(goal.revision, batch.sourceRevision)) continue;
      if (this.#nowMs - goal.sinceMs <= limits.switchoverLagMsMax) return;
      goal = { revision: (await source.status(this.#signal)).revision, sinceMs: this.#nowMs };
      if (batch.revision >= goal.revision) return;
    }
  }

  /** Reads a new stream, because that starts with all leases and users, which have no revisions to compare. */
  async #copyRest(source: ChangeSource, control: SourceControl, finalRevision: number): Promise<void> {
    const { follower } = this.#parts;
    // The timelines were compared for the backlog, and no cluster is rolled back and written again this quickly.
    const isCompared = this.#nowMs - (this.#pausedAtMs ?? 0) <= limits.switchoverLagMsMax;
    let hasLeases = false;
    let hasUsers = false;
    for await (const batch of follower.changes(source, this.#signal, isCompared)) {
      await follower.copy(batch);
      hasLeases ||= batch.hasAllLeases;
      hasUsers ||= batch.users !== undefined;
      if (hasLeases && hasUsers && batch.revision >= finalRevision) break;
    }
    await this.#records.run(control, 'complete', this.#signal);
  }
}
