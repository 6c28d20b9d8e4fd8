// Tests the checks of the procedure suite.

import { describe, expect, it } from 'vitest';
import { subsetsOf } from './membership.js';
import { leaderChanges } from './network/elections.js';
import { divergences, lostWrites, type View } from './safety.js';

type Keys = Record<string, number>;

const view = (member: string, revision: number, keys: Keys, required: Keys = {}): View => ({
  member,
  revision,
  keys: new Map(Object.entries(keys)),
  required: new Map(Object.entries(required)),
});

describe('procedure safety checks', () => {
  it('detect an acknowledged write that is missing or has a different revision', () => {
    const views = [view('n1', 4, { a: 2, b: 3, c: 4 }, { a: 2, b: 3 }), view('n2', 4, { b: 4 }, { a: 2, b: 3 })];
    expect(lostWrites(views)).toEqual(['n2 lacks 2 of 2 acknowledged writes']);
  });

  it('distinguish a member with a divergent history from one that was read earlier', () => {
    const [earlier, later] = [view('n1', 2, { a: 2 }), view('n2', 3, { a: 2, b: 3 })];
    expect(divergences([earlier, later])).toEqual([]);
    expect(divergences([later, view('n3', 2, { x: 2 })])).toEqual(['n2 and n3 serve different data']);
    expect(divergences([view('n3', 3, { a: 2 }), later])).toEqual(['n3 and n2 serve different data']);
  });

  it('cover every minority', () => {
    expect(subsetsOf([1, 2, 3, 4], 2).map((set) => set.join(''))).toEqual(['12', '13', '14', '23', '24', '34']);
  });
});

it('counts each new term as either a transfer or an election', () => {
  const transfer = (group: number, term: number): string =>
    JSON.stringify({ group, term, msg: 'received a leadership transfer' });
  const terms = (...all: number[]) => new Map(all.entries());
  // Group 1 has an earlier transfer, a repeated request, and a request that has not begun a term.
  const logs = [transfer(0, 3), transfer(1, 1), transfer(1, 2), transfer(1, 2), transfer(1, 5)].join('\n');
  expect(leaderChanges(terms(3, 2), terms(4, 5), logs)).toEqual({ elections: 2, transfers: 1 });
  expect(leaderChanges(terms(3, 2), terms(4, 3), logs)).toEqual({ elections: 0, transfers: 1 });
});
