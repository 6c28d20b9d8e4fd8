// Checks a PN-counter: every value counts each flushed addition once, and each other addition at most once.

import { pair } from '../history/pair.js';
import type { History } from '../history/types.js';
import { Findings, inputOf, outputOf } from './findings.js';
import type { Verdict } from './types.js';

/**
 * Operations: `add` with a `delta`, which is local to its process; and `flush`, which returns the `value`. A flush must
 * count its own process's earlier additions, and those that another process had flushed before it began.
 */
export function checkMergeableCounter(history: History): Verdict {
  const operations = pair(history);
  const flushes = operations.filter(({ f, type }) => f === 'flush' && type === 'ok');
  const adds = operations
    .filter(({ f }) => f === 'add')
    .map((add) => {
      const flush = flushes.find(({ process, index }) => process === add.process && index > add.index);
      const storedAt = flush?.endIndex ?? Number.POSITIVE_INFINITY;
      return { process: add.process, index: add.index, delta: inputOf(add).number('delta'), storedAt };
    });
  const findings = new Findings();
  for (const flush of flushes) {
    let [least, most] = [0, 0];
    for (const { process, index, delta, storedAt } of adds) {
      if (index > flush.endIndex) break;
      const isCertain = process === flush.process || storedAt < flush.index;
      least += isCertain ? delta : Math.min(0, delta);
      most += isCertain ? delta : Math.max(0, delta);
    }
    const value = outputOf(flush).number('value');
    if (value < least || value > most) {
      findings.add('miscounted', `the value is ${value}, but the additions allow only ${least} to ${most}`, [flush]);
    }
  }
  return findings.verdict('mergeable-counter', { adds: adds.length, flushes: flushes.length });
}
