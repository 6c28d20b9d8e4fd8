// Checks a counter that only grows, and a sequence.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Findings, groupBy, inputOf, Latest, outputOf } from './findings.js';
import type { Verdict } from './types.js';

const deltaOf = (operation: Operation): number => (operation.f === 'add' ? inputOf(operation).number('delta') : 0);
const sumOf = (operation: Operation): number => outputOf(operation).number('sum');

/**
 * Operations: `add` with a positive `delta`, and `read`; both return the `sum`. An add that returns S has moved the
 * counter from S - delta to S. These steps must not overlap, must follow real time, and may leave only gaps that adds
 * with an unknown outcome can fill.
 */
export function checkCounter(history: History): Verdict {
  const operations = pair(history).filter(({ f }) => f === 'add' || f === 'read');
  // An add comes before the reads that return its sum.
  const done = operations
    .filter(({ type }) => type === 'ok')
    .sort((a, b) => sumOf(a) - sumOf(b) || deltaOf(b) - deltaOf(a));
  const unknown = operations.filter(({ type }) => type === 'info');
  const findings = new Findings();
  const latest = new Latest(done, ({ endIndex }) => endIndex, sumOf);
  let acknowledged = 0;
  let previous: Operation | undefined;
  for (const operation of done) {
    const [sum, delta] = [sumOf(operation), deltaOf(operation)];
    const earlier = latest.upTo(operation.index);
    if (earlier !== undefined && sum - delta < sumOf(earlier)) {
      findings.add('stale', `the counter was ${sumOf(earlier)}, and a later operation found ${sum - delta}`, [
        earlier,
        operation,
      ]);
    } else if (sum - delta < (previous === undefined ? 0 : sumOf(previous))) {
      const shownBy = previous === undefined ? [operation] : [previous, operation];
      findings.add('lost', `an add of ${delta} returned ${sum}, which overlaps another result`, shownBy);
    }
    acknowledged += delta;
    const possible = unknown.reduce(
      (all, add) => all + (add.index < operation.endIndex ? deltaOf(add) : 0),
      acknowledged,
    );
    if (sum > possible) {
      findings.add('duplicate', `the counter is ${sum}, but the adds up to then amount to at most ${possible}`, [
        operation,
      ]);
      acknowledged += sum - possible;
    }
    previous = operation;
  }
  return findings.verdict('counter', { operations: done.length, unknown: unknown.length });
}

/** Operation: `next` with the name of the `holder` of the sequence; it returns a `number`. */
export function checkSequence(history: History): Verdict {
  const taken = pair(history).filter(({ f, type }) => f === 'next' && type === 'ok');
  const numberOf = (operation: Operation): number => outputOf(operation).number('number');
  const findings = new Findings();
  for (const [number, all] of groupBy(taken, numberOf)) {
    if (all.length > 1) findings.add('duplicate', `${number} was handed out more than once`, all);
  }
  for (const own of groupBy(taken, (operation) => inputOf(operation).name('holder')).values()) {
    const latest = new Latest(own, ({ endIndex }) => endIndex, numberOf);
    for (const operation of own) {
      const earlier = latest.upTo(operation.index);
      if (earlier === undefined || numberOf(earlier) <= numberOf(operation)) continue;
      findings.add('decreasing', `one holder got ${numberOf(operation)} after ${numberOf(earlier)}`, [
        earlier,
        operation,
      ]);
    }
  }
  return findings.verdict('sequence', { numbers: taken.length });
}
