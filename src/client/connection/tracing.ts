// Client spans and W3C trace context. The types describe the part of the OpenTelemetry API that is used, so the library
// imports no OpenTelemetry package.

import type { RpcError } from '../../errors.js';
import { callback, check } from '../base/arguments.js';
import { callSafely, warnIfRejected } from '../base/callbacks.js';
import type { CallMetadata } from '../base/environment.js';

/** The part of OpenTelemetry's `Span` that the client uses. */
export interface ClientSpan {
  spanContext(): {
    readonly traceId: string;
    readonly spanId: string;
    readonly traceFlags: number;
    readonly traceState?: { serialize(): string } | undefined;
  };
  setAttribute(key: string, value: number): unknown;
  setStatus(status: { code: number; message?: string }): unknown;
  end(): void;
}

/** The part of OpenTelemetry's `Tracer` that the client uses. */
export interface ClientTracer {
  startSpan(name: string, options: { kind: number; attributes: Record<string, string> }): ClientSpan;
}

/** The values of SpanKind.CLIENT and SpanStatusCode.ERROR in the OpenTelemetry API. */
const KIND_CLIENT = 2;
const STATUS_ERROR = 2;
/** The trace ID of the spans that the API returns when no SDK is registered. */
const INVALID_TRACE_ID = '0'.repeat(32);

/** Throws TypeError unless `tracer` can start spans. */
export function checkTracer(tracer: ClientTracer): void {
  check('options.tracer.startSpan', tracer.startSpan ?? null, callback);
}

/** Starts the span of one attempt. `metadata` makes it the parent of the server's span. */
export function startAttemptSpan(
  tracer: ClientTracer,
  path: string,
  endpoint: string,
): { readonly metadata: CallMetadata; end(error: RpcError | undefined): void } {
  const [, service = '', method = ''] = path.split('/');
  const attributes = { 'rpc.system': 'grpc', 'rpc.service': service, 'rpc.method': method, 'server.address': endpoint };
  const span = tracer.startSpan(path.slice(1), { kind: KIND_CLIENT, attributes });
  warnIfRejected('the tracer', span);
  const { traceId, spanId, traceFlags, traceState } = span.spanContext();
  const traceparent = `00-${traceId}-${spanId}-0${traceFlags & 1}`;
  const tracestate = traceState?.serialize() ?? '';
  return {
    metadata: traceId === INVALID_TRACE_ID ? {} : { traceparent, ...(tracestate !== '' && { tracestate }) },
    end(error) {
      callSafely('a span', () => span.setAttribute('rpc.grpc.status_code', error?.code ?? 0));
      if (error !== undefined)
        callSafely('a span', () => span.setStatus({ code: STATUS_ERROR, message: error.message }));
      callSafely('a span', () => span.end());
    },
  };
}
