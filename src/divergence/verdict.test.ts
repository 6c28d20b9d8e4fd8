import { expect, it } from 'vitest';
import { NO_HASHES } from './state-hash.js';
import { judge, type Verdict } from './verdict.js';

/** One word per member, from ID 1: its hashes of keys, history and tables, with `-` for a missing one. */
function verdictOf(voters: number, words: string): Verdict {
  const hash = (letter = '-'): Uint8Array => (letter === '-' ? NO_HASHES.keys : Buffer.from(letter));
  const responses = words
    .split(' ')
    .map(
      (word, i) =>
        [BigInt(i + 1), { ...NO_HASHES, keys: hash(word[0]), history: hash(word[1]), tables: hash(word[2]) }] as const,
    );
  const ids = responses.slice(0, voters).map(([id]) => id);
  return judge(ids, new Map(responses));
}

it.each<[number, string, Verdict]>([
  [3, 'aaa aaa aaa', { kind: 'match' }],
  [3, 'aaa a-- ---', { kind: 'match' }],
  [3, 'aaa --- ---', { kind: 'inconclusive' }],
  [5, 'a a - - -', { kind: 'inconclusive' }],
  [3, 'b a a', { kind: 'minority', members: [1n] }],
  [3, 'aa ab aa', { kind: 'minority', members: [2n] }],
  [3, 'aaa aaa aab', { kind: 'minority', members: [3n] }],
  [5, 'a b a c a', { kind: 'minority', members: [2n, 4n] }],
  [1, 'a b b', { kind: 'minority', members: [2n, 3n] }],
  [3, 'a - - b', { kind: 'inconclusive' }],
  [3, 'a b -', { kind: 'noMajority', isFinal: false }],
  [5, 'a a b - -', { kind: 'noMajority', isFinal: false }],
  [3, 'a b c', { kind: 'noMajority', isFinal: true }],
  [2, 'a b a', { kind: 'noMajority', isFinal: true }],
  [4, 'a a b b', { kind: 'noMajority', isFinal: true }],
])('%i voters with the hashes %s', (voters, words, verdict) => {
  expect(verdictOf(voters, words)).toEqual(verdict);
});
