// Client spans and W3C trace context. The types describe the part of the OpenTelemetry API that is used, so the library
// imports no OpenTelemetry package.

import type { RpcError } from '../../errors.js';
import { callback, check } from '../base/arguments.js';
import { callSafely, messageOf, warnIfRejected } from '../base/callbacks.js';
import type { CallMetadata } from '../base/environment.js';
import type { TraceContext } from './trace-parent.js';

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

/** The part of OpenTelemetry's `Tracer` that the client needs. Services also use `startActiveSpan` if the tracer has it. */
export interface ClientTracer {
  startSpan(name: string, options: { kind: number; attributes: Record<string, string> }): ClientSpan;
}

interface SpanOptions {
  readonly kind: number;
  readonly attributes: Readonly<Record<string, string | number>>;
  readonly links?: readonly { readonly context: object }[];
}

/** What a complete tracer offers. Without a parent, it takes the active span. */
interface FullTracer {
  startSpan(name: string, options: SpanOptions, parent?: TraceContext): ClientSpan;
  startActiveSpan?(name: string, options: SpanOptions, ...rest: [...TraceContext[], (span: ClientSpan) => void]): void;
}

/** The values of SpanKind and SpanStatusCode.ERROR in the OpenTelemetry API. */
export const SpanKind = { internal: 0, server: 1, client: 2 } as const;
const STATUS_ERROR = 2;
/** The trace ID of the spans that the API returns when no SDK is registered. */
const INVALID_TRACE_ID = '0'.repeat(32);

/** Throws TypeError unless `tracer` can start spans. */
export function checkTracer(tracer: ClientTracer): void {
  check('options.tracer.startSpan', tracer.startSpan ?? null, callback);
}

/** The W3C trace context that makes `span` the parent of a span in another process. */
function fieldsOf(span: ClientSpan): CallMetadata {
  const { traceId, spanId, traceFlags, traceState } = span.spanContext();
  const traceparent = `00-${traceId}-${spanId}-0${traceFlags & 1}`;
  const tracestate = traceState?.serialize() ?? '';
  return traceId === INVALID_TRACE_ID ? {} : { traceparent, ...(tracestate !== '' && { tracestate }) };
}

function endSpan(span: ClientSpan, failure: string | undefined): void {
  if (failure !== undefined) callSafely('a span', () => span.setStatus({ code: STATUS_ERROR, message: failure }));
  callSafely('a span', () => span.end());
}

/** Starts the span of one attempt. `metadata` makes it the parent of the server's span. */
export function startAttemptSpan(
  tracer: ClientTracer,
  path: string,
  endpoint: string,
): { readonly metadata: CallMetadata; end(error: RpcError | undefined): void } {
  const [, service = '', method = ''] = path.split('/');
  const attributes = { 'rpc.system': 'grpc', 'rpc.service': service, 'rpc.method': method, 'server.address': endpoint };
  const span = tracer.startSpan(path.slice(1), { kind: SpanKind.client, attributes });
  warnIfRejected('the tracer', span);
  return {
    metadata: fieldsOf(span),
    end(error) {
      callSafely('a span', () => span.setAttribute('rpc.grpc.status_code', error?.code ?? 0));
      endSpan(span, error?.message);
    },
  };
}

export interface SpanSpec extends SpanOptions {
  readonly name: string;
  /** Default: the active span. */
  readonly parent?: TraceContext;
  /** A rejection with this value does not mark the span as failed. */
  readonly notAnError?: symbol;
}

type Action<T> = (context: CallMetadata) => Promise<T>;

async function runAndEnd<T>(span: ClientSpan, { notAnError }: SpanSpec, action: Action<T>): Promise<T> {
  warnIfRejected('the tracer', span);
  let failure: string | undefined;
  try {
    return await action(callSafely('a span', () => fieldsOf(span)) ?? {});
  } catch (error) {
    if (notAnError === undefined || error !== notAnError) failure = messageOf(error);
    throw error;
  } finally {
    endSpan(span, failure);
  }
}

/**
 * Runs `action` in a span, which is the active one if the tracer can do that. `action` gets the span's trace context.
 * Invariant: it runs exactly once and at once, whatever the tracer does.
 */
export function inSpan<T>(given: ClientTracer, spec: SpanSpec, action: Action<T>): Promise<T> {
  const tracer = given as FullTracer;
  const { name, parent, notAnError: _notAnError, ...options } = spec;
  let result: Promise<T> | undefined;
  const run = (span: ClientSpan): void => {
    result ??= runAndEnd(span, spec, action);
  };
  callSafely('the tracer', () =>
    typeof tracer.startActiveSpan === 'function'
      ? tracer.startActiveSpan(name, options, ...(parent === undefined ? [] : [parent]), run)
      : run(tracer.startSpan(name, options, parent)),
  );
  result ??= action({});
  return result;
}
