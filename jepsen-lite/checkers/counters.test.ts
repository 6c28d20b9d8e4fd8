// The checkers of the counter recipes and of the service registry.

import { describe, expect, it } from 'vitest';
import { checkCounter, checkSequence } from './counter.js';
import { checkMergeableCounter } from './mergeable-counter.js';
import { checkRateLimiter } from './rate-limiter.js';
import { checkRegistry } from './registry.js';
import { history } from './testing/history.js';
import type { Checker } from './types.js';

type Row = readonly [shows: string, anomalies: readonly string[], lines: readonly string[]];

function table(name: string, checker: Checker, rows: readonly Row[]): void {
  describe(`the ${name} checker`, () => {
    it.each(rows)('judges %s', (_, expected, lines) => {
      const { valid, anomalies } = checker(history(...lines));
      expect([valid, anomalies.map((anomaly) => anomaly.name)]).toEqual([expected.length === 0, expected]);
    });
  });
}

const add = (delta: number, sum: number): string => `0 add {"delta":${delta}} -> {"sum":${sum}}`;
const read = (sum: number): string => `0 read null -> {"sum":${sum}}`;

table('counter', checkCounter, [
  ['adds in order', [], [read(0), add(2, 2), read(2), add(1, 3)]],
  ['concurrent adds', [], ['1 invoke add {"delta":1}', add(2, 3), '1 ok {"sum":1}']],
  ['an unknown add that happens late', [], ['1 add {"delta":5} !info', add(1, 1), add(1, 7)]],
  ['an add that is applied twice', ['duplicate'], [add(1, 1), add(2, 5), read(5)]],
  ['an unknown add that is applied twice', ['duplicate'], ['1 add {"delta":5} !info', read(10)]],
  ['a failed add that is applied', ['duplicate'], ['1 add {"delta":5} !fail', read(5)]],
  ['a read from the future', ['duplicate'], [read(5), '1 add {"delta":5} !info']],
  ['a stale read', ['stale'], [add(1, 1), read(0)]],
  ['a lost update', ['lost'], ['1 invoke add {"delta":1}', add(1, 1), '1 ok {"sum":1}']],
]);

const next = (holder: number, number: number): string => `0 next {"holder":${holder}} -> {"number":${number}}`;

table('sequence', checkSequence, [
  ['blocks with gaps', [], [next(0, 1), next(1, 11), next(0, 2), next(0, 31)]],
  ['a number that is used twice', ['duplicate'], [next(0, 1), next(1, 1)]],
  ['numbers that go back', ['decreasing'], [next(0, 2), next(0, 1)]],
]);

const flush = (process: number, value: number): string => `${process} flush null -> {"value":${value}}`;
const [UP, DOWN] = ['0 add {"delta":5}', '1 add {"delta":-2}'];

table('mergeable counter', checkMergeableCounter, [
  ['processes that converge', [], [UP, DOWN, flush(0, 5), flush(1, 3), flush(0, 3)]],
  ['an addition that was stored in the background', [], [UP, DOWN, flush(0, 3)]],
  ['an addition whose flush failed', [], [UP, '0 flush null !fail', flush(1, 0)]],
  ['a lost addition of its own', ['miscounted'], [UP, flush(0, 0)]],
  ['a lost addition of another process', ['miscounted'], [DOWN, flush(1, -2), flush(0, 0)]],
  ['an addition that counts twice', ['miscounted'], [UP, flush(1, 10)]],
]);

const [GRANT, REFUSAL] = ['0 try null -> {"granted":true}', '0 try null -> {"granted":false}'];
/** Each operation takes 2 ms. */
const idle = (ms: number): string[] => Array(ms / 2).fill('1 try null !fail');

table('rate limiter', checkRateLimiter({ limit: 2, windowMs: 20 }), [
  ['a full window', [], [GRANT, GRANT, REFUSAL, ...idle(20), GRANT, '0 wait null -> {"granted":true}']],
  ['two full windows in a row', [], [...idle(60), GRANT, GRANT, GRANT, GRANT]],
  ['a refusal after unknown outcomes', [], ['1 try null !info', '2 try null !info', REFUSAL]],
  ['too many permits in the first window', ['over-limit'], [GRANT, GRANT, GRANT]],
  ['too many permits later', ['over-limit'], [...idle(60), GRANT, GRANT, GRANT, GRANT, GRANT]],
  ['an early refusal', ['refused'], [GRANT, REFUSAL]],
  ['a window that never ends', ['stuck'], [GRANT, GRANT, '0 wait null !fail']],
]);

const [REGISTER, UPDATE, CLOSE] = [
  '0 register {"id":"a","version":1}',
  '0 update {"id":"a","version":2}',
  '0 close {"id":"a"}',
];
const shows = (f: string, version?: number): string =>
  `1 ${f} null -> {"instances":[${version === undefined ? '' : `{"id":"a","version":${version}}`}]}`;

table('registry', checkRegistry, [
  ['an instance that returns', [], [REGISTER, shows('list'), UPDATE, shows('final', 2)]],
  ['an instance that is closed', [], [REGISTER, CLOSE, shows('list', 1), shows('final')]],
  ['a failed registration', [], [`${REGISTER} !fail`, shows('list', 1), shows('final')]],
  ['an instance that stays away', ['missing'], [REGISTER, shows('final')]],
  ['a failed update that is not retried', ['missing'], [REGISTER, `${UPDATE} !fail`, shows('final', 1)]],
  ['an old version', ['stale'], [REGISTER, UPDATE, shows('list', 1)]],
  ['an unknown instance', ['phantom'], [shows('list', 1)]],
  ['a closed instance that stays', ['leaked'], [REGISTER, `${CLOSE} !fail`, shows('final', 1)]],
  ['a closed instance that returns', ['resurrected'], [REGISTER, CLOSE, shows('list'), shows('list', 1)]],
]);
