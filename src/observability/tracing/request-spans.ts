// The span of each sampled client request at the member that receives it.

import { CODE_NAMES, Code } from '../../errors.js';
import type { CallRecord } from '../../rpc/call-record.js';
import type { Tracer } from '../../rpc/tracer.js';
import type { MethodInfo } from '../../server/method-info.js';
import type { RequestObserver } from '../../server/request-observer.js';
import { type GroupOf, keysOf, keyText, stagesOf } from '../requests/request-facts.js';
import type { Stage } from '../requests/slow-request.js';
import { totalsOf } from '../requests/stages.js';

/** Stages of a proposal that the spans of the leader and the followers already show. */
const STAGES_OF_REPLICAS: ReadonlySet<Stage> = new Set(['sequencer', 'logSync', 'replicate', 'apply']);
/** Shorter stages appear only in the attributes. */
const STAGE_SPAN_MS_MIN = 0.1;

/** The statuses that OpenTelemetry's conventions for gRPC count as errors of the server. */
const SERVER_ERRORS: ReadonlySet<number> = new Set([
  Code.unknown,
  Code.deadlineExceeded,
  Code.unimplemented,
  Code.internal,
  Code.unavailable,
  Code.dataLoss,
]);

export class RequestSpans implements RequestObserver {
  readonly #tracer: Tracer;
  readonly #groupOf: GroupOf;

  constructor(tracer: Tracer, groupOf: GroupOf) {
    this.#tracer = tracer;
    this.#groupOf = groupOf;
  }

  started(call: CallRecord, method: MethodInfo<unknown>): void {
    // A call that was cancelled while it waited for memory has already completed, and nothing would end its span.
    if (call.span !== undefined || !Number.isNaN(call.durationMs)) return;
    const { metadata } = call.caller;
    const traceparent = metadata.get('traceparent');
    const parent =
      traceparent === undefined ? undefined : { traceparent, tracestate: metadata.get('tracestate') ?? '' };
    call.span = this.#tracer.start(method.path.slice(1), parent, call.receivedMs);
  }

  completed(call: CallRecord, method: MethodInfo<unknown>): void {
    const { span, code, user } = call;
    if (span === undefined) return;
    const { intervals, wait } = stagesOf(call, method, this.#groupOf);
    for (const { stage, startMs, endMs } of intervals) {
      const isShown = wait?.kind === 'proposal' && STAGES_OF_REPLICAS.has(stage);
      if (!isShown && endMs - startMs >= STAGE_SPAN_MS_MIN) span.child(stage, startMs, endMs);
    }
    const [, service = '', name = ''] = method.path.split('/');
    const { key, rangeEnd, ranges } = keysOf(call, method);
    const stages = Object.entries(totalsOf(intervals)).map(([stage, ms]) => [`hexkeep.stage_ms.${stage}`, ms] as const);
    const attributes = {
      'rpc.system': 'grpc',
      'rpc.service': service,
      'rpc.method': name,
      'rpc.grpc.status_code': code,
      'client.address': call.caller.peer,
      ...(user !== undefined && { 'user.name': user }),
      ...(ranges > 0 && { 'hexkeep.key': keyText(key) }),
      ...(rangeEnd.length > 0 && { 'hexkeep.range_end': keyText(rangeEnd) }),
      ...(wait !== undefined && { 'hexkeep.partition': wait.group }),
      'hexkeep.request_bytes': call.requestBytes,
      'hexkeep.response_bytes': call.responseBytes,
      ...Object.fromEntries(stages),
    };
    span.end(call.receivedMs + call.durationMs, attributes, SERVER_ERRORS.has(code) ? CODE_NAMES[code] : undefined);
  }
}
