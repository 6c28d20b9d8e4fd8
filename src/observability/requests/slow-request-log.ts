// Logs requests that exceed --warning-unary-request-duration or --warning-apply-duration, at a limited rate.

import { CODE_NAMES } from '../../errors.js';
import { NO_NODE } from '../../raft/raft-types.js';
import type { CallRecord } from '../../rpc/call-record.js';
import type { Runtime } from '../../runtime/ports.js';
import type { MethodInfo } from '../../server/method-info.js';
import type { RequestObserver } from '../../server/request-observer.js';
import { escapeControlCharacters } from '../../terminal-text.js';
import { type GroupOf, isRead, keysOf, keyText, stagesOf } from './request-facts.js';
import type { SlowRequest, SlowRequests, Stage } from './slow-request.js';
import { type Breakdown, rounded, totalsOf } from './stages.js';

export interface SlowThresholds {
  /** For the whole request. */
  readonly requestMs: number;
  /** For applying a write, and for a read without the time that it is queued and sent. */
  readonly applyMs: number;
}

/** etcd's defaults. */
export const DEFAULT_THRESHOLDS: SlowThresholds = { requestMs: 300, applyMs: 100 };

export const LINES_BURST_MAX = 20;
export const LINES_PER_SECOND_MAX = 1;
export const RECENT_MAX = 128;
/** How long the slowest logged request is remembered; see `#admits`. */
const SLOWEST_FOR_MS = 10_000;

export class SlowRequestLog implements RequestObserver, SlowRequests {
  count = 0;
  /** Requests that exceeded the threshold for applying. They are included in `count`. */
  slowApplies = 0;
  readonly #runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly #groupOf: GroupOf;
  readonly #thresholds: SlowThresholds;
  readonly #fastMs: number;
  readonly #recent: SlowRequest[] = [];
  #tokens = LINES_BURST_MAX;
  #refilledMs = Number.NEGATIVE_INFINITY;
  #slowest = { durationMs: 0, untilMs: Number.NEGATIVE_INFINITY };
  /** Slow requests since the last line. */
  #suppressed = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'logger'>, groupOf: GroupOf, thresholds = DEFAULT_THRESHOLDS) {
    this.#runtime = runtime;
    this.#groupOf = groupOf;
    this.#thresholds = thresholds;
    this.#fastMs = Math.min(thresholds.requestMs, thresholds.applyMs);
  }

  recent(): readonly SlowRequest[] {
    return [...this.#recent];
  }

  completed(call: CallRecord, method: MethodInfo<unknown>): void {
    if (call.durationMs > this.#fastMs && !method.waits && !method.asksAllMembers) this.#examine(call, method);
  }

  #examine(call: CallRecord, method: MethodInfo<unknown>): void {
    const breakdown = stagesOf(call, method, this.#groupOf);
    const stages = totalsOf(breakdown.intervals);
    const { apply = 0, queue = 0, send = 0 } = stages;
    const isSlowApply = (isRead(call, method) ? call.durationMs - queue - send : apply) > this.#thresholds.applyMs;
    if (!isSlowApply && call.durationMs <= this.#thresholds.requestMs) return;
    this.count++;
    if (isSlowApply) this.slowApplies++;
    if (!this.#admits(call)) {
      this.#suppressed++;
      return;
    }
    const request = this.#describe(call, method, breakdown, stages);
    if (this.#recent.push(request) > RECENT_MAX) this.#recent.shift();
    const fields = { ...fieldsOf(request), ...(this.#suppressed > 0 && { suppressed: this.#suppressed }) };
    this.#suppressed = 0;
    // The first message is etcd's, which existing log alerts match.
    this.#runtime.logger.warn(fields, isSlowApply ? 'apply request took too long' : 'request took too long');
  }

  /**
   * A token bucket. A request that took twice as long as any recently logged one needs no token, so that many slightly
   * slow requests cannot hide a very slow one. Doubling bounds the number of such exceptions.
   */
  #admits({ receivedMs, durationMs }: CallRecord): boolean {
    const nowMs = Math.max(this.#refilledMs, receivedMs + durationMs);
    const refill = ((nowMs - this.#refilledMs) / 1000) * LINES_PER_SECOND_MAX;
    this.#tokens = Math.min(LINES_BURST_MAX, this.#tokens + refill);
    this.#refilledMs = nowMs;
    const slowestMs = nowMs < this.#slowest.untilMs ? this.#slowest.durationMs : 0;
    if (this.#tokens >= 1) this.#tokens--;
    else if (durationMs < 2 * slowestMs) return false;
    if (durationMs > slowestMs) this.#slowest = { durationMs, untilMs: nowMs + SLOWEST_FOR_MS };
    return true;
  }

  #describe(
    call: CallRecord,
    method: MethodInfo<unknown>,
    { wait }: Breakdown,
    stages: SlowRequest['stages'],
  ): SlowRequest {
    const [slowest] = Object.entries(stages).sort(([, a], [, b]) => b - a);
    const { requestBytes, responseBytes, code } = call;
    return {
      atMs: this.#runtime.clock.wallMs(),
      method: method.path,
      user: call.user ?? '',
      remote: call.caller.peer,
      ...keysOf(call, method),
      requestBytes,
      responseBytes,
      code,
      durationMs: rounded(call.durationMs),
      stages,
      slowestStage: (slowest?.[0] ?? 'handle') as Stage,
      partition: wait?.group,
      leader: (wait && this.#groupOf(wait.group)?.leadership.leader) ?? NO_NODE,
      traceId: call.span?.traceId ?? '',
    };
  }
}

function fieldsOf(request: SlowRequest): Record<string, unknown> {
  const { method, user, remote, key, rangeEnd, ranges, requestBytes, responseBytes, partition, leader, traceId } =
    request;
  return {
    method,
    ...(user !== '' && { user: escapeControlCharacters(user) }),
    remote,
    ...(ranges > 0 && { key: keyText(key) }),
    ...(rangeEnd.length > 0 && { rangeEnd: keyText(rangeEnd) }),
    ...(ranges > 1 && { ranges }),
    requestBytes,
    responseBytes,
    code: CODE_NAMES[request.code] ?? request.code,
    tookMs: request.durationMs,
    slowestStage: request.slowestStage,
    stagesMs: request.stages,
    ...(partition !== undefined && { partition, leader: leader === NO_NODE ? 'none' : leader.toString(16) }),
    ...(traceId !== '' && { traceId }),
  };
}
