// A tracer that checks how the members use it.

import type { Span, TraceContext, Tracer } from '../../../src/rpc/tracer.js';
import type { Dice } from '../model/profile.js';

const SAMPLED_SHARE = 0.5;

export class CheckingTracer implements Tracer {
  exported = 0;
  readonly dropped = 0;
  readonly #dice: Dice;
  readonly #anomalies: string[];
  /** The name of each span, by its `traceparent`. */
  readonly #names = new Map<string, string>();

  constructor(dice: Dice, anomalies: string[]) {
    this.#dice = dice;
    this.#anomalies = anomalies;
  }

  start(name: string, parent: TraceContext | undefined, startMs: number): Span | undefined {
    if (parent === undefined && !this.#dice.chance(SAMPLED_SHARE)) return undefined;
    const check = (holds: boolean, problem: string): void => {
      if (!holds && this.#anomalies.length === 0) this.#anomalies.push(`the span ${name} ${problem}`);
    };
    const parentName = parent && this.#names.get(parent.traceparent);
    check(parent === undefined || parentName !== undefined, 'has an unknown parent');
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
