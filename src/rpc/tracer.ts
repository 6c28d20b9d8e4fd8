// The port through which spans are recorded. src/net/tracing implements it with the OpenTelemetry SDK. A node has no
// tracer unless tracing is enabled.

/** W3C Trace Context: the values of the two headers. `tracestate` is empty if there is none. */
export interface TraceContext {
  readonly traceparent: string;
  readonly tracestate: string;
}

export type SpanAttributes = Readonly<Record<string, string | number | boolean>>;

/** Times are those of `Clock.monotonicMs`. */
export interface Span {
  readonly traceId: string;
  /** Identifies this span as the parent of others, on any member. */
  readonly context: TraceContext;
  /** Records a finished part of this span's work. */
  child(name: string, startMs: number, endMs: number): void;
  /** Call at most once. `error` marks the span as failed. */
  end(endMs: number, attributes?: SpanAttributes, error?: string): void;
}

export interface Tracer {
  /**
   * Starts the span of a client's or a peer's request. Returns undefined if it is not sampled: a valid `parent` decides
   * that, and otherwise the sampling rate does.
   */
  start(name: string, parent: TraceContext | undefined, startMs: number): Span | undefined;
  /** Spans that the collector has accepted. */
  readonly exported: number;
  /** Spans that were lost because the collector was unreachable, too slow, or rejected them. */
  readonly dropped: number;
}
