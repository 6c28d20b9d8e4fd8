// Checks sagas: each one runs all its steps once, or runs some and undoes exactly those in reverse order.

import { pair } from '../history/pair.js';
import type { History, Json } from '../history/types.js';
import { Fields, Findings, inputOf, outputOf } from './findings.js';
import type { Verdict } from './types.js';

export const STEPS: readonly string[] = ['reserve', 'charge', 'confirm'];

/** A saga may fail at any step up to the one that aborts it, because faults use up attempts. */
function isPossible(state: string, effects: readonly Json[], abortsAt: string | null): boolean {
  if (state === 'completed') return abortsAt === null && effects.join() === STEPS.join();
  const done = STEPS.slice(0, effects.length / 2);
  const expected = [...done, ...done.toReversed().map((name) => `undo ${name}`)];
  return !done.includes(abortsAt ?? (STEPS.at(-1) as string)) && effects.join() === expected.join();
}

/**
 * Operations: `start` {saga, abortsAt}, and `final` {sagas}, each with its `state` and its `effects` in commit order.
 * Anomalies: `lost-saga`, `phantom-saga`, `unfinished-saga`, `wrong-effects`, `no-final-read`.
 */
export function checkSaga(history: History): Verdict {
  const operations = pair(history);
  const findings = new Findings();
  const final = operations.find(({ f, type }) => f === 'final' && type === 'ok');
  if (final === undefined) {
    findings.add('no-final-read', 'the sagas were not read at the end', []);
    return findings.verdict('saga', {});
  }
  const started = operations.filter(({ f, type }) => f === 'start' && type !== 'fail');
  const starts = new Map(started.map((start) => [inputOf(start).text('saga'), start]));
  const sagas = outputOf(final)
    .list('sagas')
    .map((one) => new Fields(one, 'a saga'));
  for (const saga of sagas) {
    const [id, state, effects] = [saga.text('saga'), saga.text('state'), saga.list('effects')];
    const start = starts.get(id);
    starts.delete(id);
    if (start === undefined) findings.add('phantom-saga', `saga ${id} was never started`, [final]);
    else if (state !== 'completed' && state !== 'compensated')
      findings.add('unfinished-saga', `saga ${id} is still ${state} after the cluster has healed`, [start, final]);
    else if (!isPossible(state, effects, inputOf(start).textOrNull('abortsAt')))
      findings.add('wrong-effects', `saga ${id} is ${state} with the effects [${effects.join(', ')}]`, [start, final]);
  }
  for (const [id, start] of starts) {
    if (start.type === 'ok') findings.add('lost-saga', `saga ${id} has disappeared`, [start, final]);
  }
  const completed = sagas.filter((saga) => saga.text('state') === 'completed').length;
  return findings.verdict('saga', { sagas: sagas.length, completed });
}
