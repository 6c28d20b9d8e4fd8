import { expect, it } from 'vitest';
import { checkSaga, STEPS } from './saga.js';
import { info, judge, type Step, seen } from './testing/script.js';

const start = (abortsAt: string | null = null): Step => seen('start', 0, { saga: 's', abortsAt });
const final = (state: string, ...effects: string[]): Step =>
  seen('final', 9, { sagas: [{ saga: 's', state, effects }] });
const none = seen('final', 9, { sagas: [] });
const UNDONE = ['reserve', 'charge', 'undo charge', 'undo reserve'];
const WRONG = ['wrong-effects'];

it.each<[shows: string, steps: Step[], anomalies: string[]]>([
  ['a completed saga', [start(), final('completed', ...STEPS)], []],
  ['a compensated saga', [start('confirm'), final('compensated', ...UNDONE)], []],
  ['a first step without attempts left', [start(), final('compensated')], []],
  ['an unknown start without effect', [info('start', 0, 1, { saga: 's', abortsAt: null }), none], []],
  ['a repeated step', [start(), final('completed', 'reserve', ...STEPS)], WRONG],
  ['an ignored abort', [start('charge'), final('completed', ...STEPS)], WRONG],
  ['an effect of the aborted step', [start('charge'), final('compensated', ...UNDONE)], WRONG],
  ['a missing compensation', [start(), final('compensated', 'reserve')], WRONG],
  ['the wrong order', [start(), final('compensated', 'reserve', 'charge', 'undo reserve', 'undo charge')], WRONG],
  ['a saga that does not end', [start(), final('running')], ['unfinished-saga']],
  ['a saga that disappears', [start(), none], ['lost-saga']],
  ['a saga that nobody started', [final('compensated')], ['phantom-saga']],
  ['no final read', [start()], ['no-final-read']],
])('judges %s', (_, steps, anomalies) => {
  expect(judge(checkSaga, steps).found.map(([name]) => name)).toEqual(anomalies);
});
