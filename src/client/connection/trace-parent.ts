// Turns a W3C trace context from another process into the `Context` that an OpenTelemetry tracer takes as a span's parent.
// The API has functions for this, but the library imports no OpenTelemetry package.

/** The key of the active span. The API registers it globally, so that all its versions in one process agree on it. */
const SPAN_KEY = Symbol.for('OpenTelemetry Context Key SPAN');
/** Versions after 00 may append fields. */
const TRACEPARENT = /^(?!ff|00.{54})[\da-f]{2}-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(?:-|$)/;
/** Printable ASCII, because the state is passed on in the headers of requests. */
const TRACESTATE = /^[ -~]{1,512}$/;

/** The fields of https://www.w3.org/TR/trace-context/. They come from the store, so they may be anything. */
export interface TraceFields {
  readonly traceparent?: unknown;
  readonly tracestate?: unknown;
}

/** OpenTelemetry's `Context`, which is immutable. */
export class TraceContext {
  readonly #values: ReadonlyMap<symbol, unknown>;

  constructor(values: Iterable<readonly [symbol, unknown]> = []) {
    this.#values = new Map(values);
  }

  getValue(key: symbol): unknown {
    return this.#values.get(key);
  }

  setValue(key: symbol, value: unknown): TraceContext {
    return new TraceContext([...this.#values, [key, value]]);
  }

  deleteValue(key: symbol): TraceContext {
    return this.setValue(key, undefined);
  }
}

/** OpenTelemetry's `TraceState`, which samplers may read and extend. */
class TraceState {
  /** Each is `KEY=VALUE`, and the latest is first. */
  readonly #members: readonly string[];

  constructor(members: readonly string[]) {
    this.#members = members;
  }

  get(key: string): string | undefined {
    return this.#members.find((member) => member.startsWith(`${key}=`))?.slice(key.length + 1);
  }

  set(key: string, value: string): TraceState {
    return new TraceState([`${key}=${value}`, ...this.unset(key).#members]);
  }

  unset(key: string): TraceState {
    return new TraceState(this.#members.filter((member) => !member.startsWith(`${key}=`)));
  }

  serialize(): string {
    return this.#members.join(',');
  }
}

/** The span that a `traceparent` names, as the links of another span. */
export function linksTo(traceparent: unknown): { readonly context: object }[] {
  const span = contextOf({ traceparent }).getValue(SPAN_KEY) as { spanContext(): object } | undefined;
  return span === undefined ? [] : [{ context: span.spanContext() }];
}

/** Without a valid `traceparent`, the context is empty, and a span in it begins a new trace. */
export function contextOf({ traceparent, tracestate }: TraceFields): TraceContext {
  const match = typeof traceparent === 'string' ? TRACEPARENT.exec(traceparent) : null;
  if (match === null) return new TraceContext();
  const [, traceId, spanId, flags = ''] = match;
  const hasState = typeof tracestate === 'string' && TRACESTATE.test(tracestate);
  const traceState = hasState ? new TraceState(tracestate.split(',').map((member) => member.trim())) : undefined;
  const parent = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), traceState, isRemote: true };
  return new TraceContext([[SPAN_KEY, { spanContext: () => parent, isRecording: () => false }]]);
}
