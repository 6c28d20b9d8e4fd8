import { expect, it } from 'vitest';
import { collectHashes } from './collect.js';
import { HASH_FORMAT, NO_HASHES } from './state-hash.js';
import { judge, type Verdict } from './verdict.js';

const REQUEST = { format: HASH_FORMAT, index: 20, revision: 5, compactRevision: 0, urgent: false };

/** One word per voter: its hash of the keys, its revision, and its hash in a repeat, if any. */
it.each<[string, string, Verdict]>([
  ['only the revision of the requester is wrong', 'a5 a4b b5b', { kind: 'minority', members: [1n] }],
  ['a minority does not respond again', 'a5 a5 a5 b4 c5', { kind: 'minority', members: [4n, 5n] }],
])('the verdict is right if %s', async (_, text, verdict) => {
  const words = text.split(' ');
  const ids = words.map((_, i) => BigInt(i + 1));
  const responses = await collectHashes(ids, REQUEST, async (id, at) => {
    const [first = '', digit, repeated = ''] = words[Number(id) - 1] ?? '';
    const revision = Number(digit);
    if (at !== REQUEST) return { ...NO_HASHES, keys: Buffer.from(repeated) };
    return { ...NO_HASHES, keys: Buffer.from(first), index: at.index, revision };
  });
  expect(judge(ids, responses)).toEqual(verdict);
});
