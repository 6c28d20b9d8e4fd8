// Generates valid register histories.

import type { History, Operation } from '../../history/types.js';
import type { SimRandom } from '../../runtime/random.js';
import type { Model } from '../linearizable.js';
import type { Value } from '../register.js';
import { type Answer, type Call, concurrent } from './concurrent.js';

interface RegisterRun {
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  /** Fraction of operations that are reads. */
  readonly reads?: number;
  readonly failed?: number;
  readonly unknown?: number;
}

/** Generates a history in which all written values are unique. */
export function registerRun(random: SimRandom, run: RegisterRun): History {
  const state = new Map<string, Value>();
  let next = 1;
  return concurrent(random, {
    ...run,
    next: () => call(random, run, () => next++),
    apply: (request) => apply(state, request),
  });
}

function call(random: SimRandom, { keys, reads = 0.4 }: RegisterRun, value: () => number): Call {
  const key = `k${random.below(keys)}`;
  if (random.float() < reads) return { f: 'read', input: [key, null] };
  const dice = random.float();
  if (dice < 0.5) return { f: 'write', input: [key, value()] };
  if (dice < 0.9) {
    const written = value();
    return { f: 'cas', input: [key, [Math.max(1, written - 1 - random.below(4)), written]] };
  }
  return { f: 'delete', input: [key, null] };
}

function apply(state: Map<string, Value>, { f, input }: Call): Answer {
  const [key, argument] = input as [string, Value | [Value, Value]];
  const found = state.get(key) ?? null;
  if (f === 'read') return { type: 'ok', output: [key, found] };
  if (f === 'cas') {
    const [expected, value] = argument as [Value, Value];
    if (expected !== found) return { type: 'fail', output: input };
    state.set(key, value);
  } else state.set(key, argument as Value);
  return { type: 'ok', output: input };
}

// Brute-force linearizability check: slow but obviously correct. Used as an oracle for the search.

/** Whether some order explains all results. Feasible only for a handful of operations. */
export function hasOrder<State>(model: Model<State>, operations: readonly Operation[], state = model.init): boolean {
  const ended = operations.filter((o) => o.type === 'ok');
  if (ended.length === 0) return true;
  const firstEnd = Math.min(...ended.map((o) => o.endIndex));
  return operations.some((next) => {
    if (next.index > firstEnd) return false;
    const after = model.step(state, next);
    return (
      after !== undefined &&
      hasOrder(
        model,
        operations.filter((o) => o !== next),
        after,
      )
    );
  });
}
