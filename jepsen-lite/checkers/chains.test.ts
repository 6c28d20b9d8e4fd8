import { describe, expect, it } from 'vitest';
import type { Json } from '../history/types.js';
import { checkChains } from './chains.js';
import { fail, info, judge, ok, type Step } from './testing/script.js';

const replace = (atMs: number, value: string, replaced: string | null, revision: number, chain = 0): Step =>
  ok('replace', atMs, atMs + 5, { chain, value }, { chain, value, replaced, revision });
const unsure = (atMs: number, value: string): Step => info('replace', atMs, atMs + 5, { chain: 0, value });
const refused = (atMs: number, value: string): Step => fail('replace', atMs, atMs + 5, { chain: 0, value }, 'x');
const last = (value: Json, count: number): Step => ok('last', 900, 905, { chain: 0 }, { chain: 0, last: value, count });

const GOOD: readonly [shows: string, steps: readonly Step[]][] = [
  ['nothing happens', []],
  ['no write at all', [last(null, 0)]],
  ['one write', [replace(0, 'a', null, 2), last('a', 1)]],
  ['sequential writes', [replace(0, 'a', null, 2), replace(10, 'b', 'a', 3), last('b', 2)]],
  ['responses out of order', [replace(10, 'b', 'a', 3), replace(12, 'a', null, 2), last('b', 2)]],
  ['two chains', [replace(0, 'a', null, 2), replace(10, 'b', null, 3, 1), last('a', 1)]],
  ['a refusal', [replace(0, 'a', null, 2), refused(10, 'b'), replace(20, 'c', 'a', 3), last('c', 2)]],
  ['an open write that was replaced', [unsure(0, 'a'), replace(10, 'b', 'a', 3), last('b', 2)]],
  ['an open write that came last', [replace(0, 'a', null, 2), unsure(10, 'b'), last('b', 2)]],
  ['an open write that was never applied', [replace(0, 'a', null, 2), unsure(10, 'b'), last('a', 1)]],
  [
    'an open write that another open one replaced',
    [unsure(0, 'a'), unsure(2, 'b'), replace(10, 'c', 'b', 4), last('c', 3)],
  ],
];

const BAD: readonly [shows: string, steps: readonly Step[], found: string[]][] = [
  [
    'a write takes effect again, and is replaced again',
    [replace(0, 'a', null, 2), replace(10, 'b', 'a', 3), replace(20, 'c', 'a', 5), last('c', 4)],
    ['replaced-twice', 'out-of-order', 'wrong-count'],
  ],
  [
    'a write takes effect again in the end',
    [replace(0, 'a', null, 2), replace(10, 'b', 'a', 3), last('a', 3)],
    ['wrong-count'],
  ],
  ['a write takes effect twice in a row', [replace(0, 'a', null, 2), last('a', 2)], ['wrong-count']],
  [
    'two writes that both claim to be first',
    [replace(0, 'a', null, 2), replace(10, 'b', null, 3), last('b', 2)],
    ['replaced-twice', 'out-of-order'],
  ],
  [
    'the value of a rejected write appears',
    [refused(0, 'a'), replace(10, 'b', 'a', 3), last('b', 2)],
    ['unknown-value'],
  ],
  ['a value from nowhere', [replace(0, 'a', 'z', 2), last('a', 2)], ['unknown-value']],
  [
    'a value from another chain',
    [replace(0, 'a', null, 2, 1), replace(10, 'b', 'a', 3), last('b', 2)],
    ['unknown-value'],
  ],
  [
    'a write is lost',
    [replace(0, 'a', null, 2), replace(10, 'b', null, 3), last('b', 1)],
    ['replaced-twice', 'out-of-order', 'wrong-count'],
  ],
  [
    'a write with a wrong revision',
    [replace(0, 'a', null, 2), replace(10, 'b', 'a', 9), replace(20, 'c', 'b', 4), last('c', 3)],
    ['out-of-order'],
  ],
  ['the count is too small', [replace(0, 'a', null, 2), replace(10, 'b', 'a', 3), last('b', 1)], ['wrong-count']],
  [
    'a count higher than the open writes explain',
    [unsure(0, 'a'), unsure(2, 'b'), replace(10, 'c', 'b', 5), last('c', 4)],
    ['wrong-count'],
  ],
];

describe('chains', () => {
  it.each(GOOD)('are valid: %s', (_, steps) => {
    expect(judge(checkChains, steps).found).toEqual([]);
  });

  it.each(BAD)('are invalid: %s', (_, steps, found) => {
    const names = judge(checkChains, steps).found.map(([name]) => name);
    expect([...new Set(names)].sort()).toEqual([...found].sort());
  });
});
