// The RPCs that a quota or a lease can refuse. The long test compares all of them.

import { describe, expect, it } from 'vitest';
import { compareAnswers, NAMES } from './same-answers.js';
import { CASES } from './same-answers-cases.js';

it('every row of the method table has a case', () => expect(Object.keys(CASES).sort()).toEqual([...NAMES].sort()));

describe('members with and without a replica', () =>
  compareAnswers(1, 3, ['KV.range', 'KV.put', 'KV.txn', 'Lock.lock', 'Limits.get']));
