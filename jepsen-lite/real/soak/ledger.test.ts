import { describe, expect, it } from 'vitest';
import type { KeyValue } from '../../../src/client/index.js';
import { bytesOf, Ledger } from './ledger.js';

const [FIRST, SECOND] = [
  { seed: 1, size: 600 },
  { seed: 2, size: 600 },
];
const key = Buffer.from('a/1');
const first: KeyValue = { key, value: bytesOf(FIRST), createRevision: 2, modRevision: 2, version: 1, lease: 0n };
const second: KeyValue = { ...first, value: bytesOf(SECOND), modRevision: 4, version: 2 };
const again: KeyValue = { ...first, createRevision: 8, modRevision: 8 };

function written(): Ledger {
  const ledger = new Ledger();
  ledger.put('a/1', FIRST, 2);
  ledger.put('b/1', FIRST, 2);
  ledger.put('a/1', SECOND, 4);
  ledger.deletePrefix('a/', 6);
  ledger.put('a/1', FIRST, 8);
  return ledger;
}

describe('a ledger', () => {
  it.each([
    [1, []],
    [3, [first]],
    [4, [second]],
    [6, []],
    [0, [again]],
  ])('accepts the correct read at revision %i', (revision, found) => {
    expect(written().differing('a/', revision, found)).toEqual([]);
  });

  it.each([
    ['a missing key', 4, []],
    ['a deleted key', 6, [second]],
    ['a repeated key', 4, [second, second]],
    ['another value', 4, [{ ...second, value: first.value }]],
    ['another version', 4, [{ ...second, version: 1 }]],
    ['another modification revision', 4, [{ ...second, modRevision: 3 }]],
    ['the creation revision of a deleted key', 8, [{ ...again, createRevision: 2 }]],
  ])('finds %s', (_, revision, found) => {
    expect(written().differing('a/', revision, found)).toEqual(['a/1']);
  });

  it('still knows the current state after it has forgotten the history', () => {
    const ledger = written();
    ledger.forgetHistory();
    expect(ledger.revisions).toEqual([8]);
    expect(ledger.differing('', 0, [again])).toEqual(['b/1']);
  });
});
