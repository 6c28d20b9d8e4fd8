// A tracer that checks how the members use it.

import type { Span, TraceContext, Tracer } from '../../../src/rpc/tracer.js';

/** The context of every traced request. */
export const CALLER_TRACE = { traceparent: 'caller' };

export class CheckingTracer implements Tracer {
  exported = 0;
  readonly dropped = 0;
  readonly #anomalies: string[];
  /** The name of each span, by its `traceparent`. */
  readonly #names = new Map([[CALLER_TRACE.traceparent, 'caller']]);

  constructor(anomalies: string[]) {
    this.#anomalies = anomalies;
  }

  start(name: string, parent: TraceContext | undefined, startMs: number): Span | undefined {
    if (parent === undefined) return undefined;
    const check = (holds: boolean, problem: string): void => {
      if (!holds && this.#anomalies.length === 0) this.#anomalies.push(`the span ${name} ${problem}`);
    };
    const parentName = this.#names.get(parent.traceparent);
    check(parentName !== undefined, 'has an unknown parent');
    check(name !== 'raft.follower' || parentName === 'raft.leader', `has the parent ${parentName}`);
    const traceparent = `${this.#names.size}`;
    this.#names.set(traceparent, name);
    let hasEnded = false;
    return {
      traceId: traceparent,
      context: { traceparent, tracestate: '' },
      child: (stage, fromMs, toMs) =>
        check(!hasEnded && startMs <= fromMs && fromMs <= toMs, `has a misplaced stage ${stage}`),
      end: (endMs) => {
        check(!hasEnded && startMs <= endMs, 'ends twice, or before it starts');
        hasEnded = true;
        this.exported++;
      },
    };
  }
}
