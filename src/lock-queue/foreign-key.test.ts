import { expect, it } from 'vitest';
import { isForeignKey, quoteKey } from './foreign-key.js';

it.each([
  ['ff', 255n, false],
  ['rff', 255n, false],
  ['-ff', -255n, false],
  ['255', 255n, false],
  ['694d77aa9e38260f', 255n, false],
  ['ff', 0n, true],
  ['7', 255n, true],
  ['state', 255n, true],
  ['nested/694d77aa9e38260f', 0x694d77aa9e38260fn, true],
])('job/%s with lease %s: foreign is %s', (suffix, lease, expected) => {
  expect(isForeignKey(Buffer.from('job/'), { key: Buffer.from(`job/${suffix}`), lease })).toBe(expected);
});

it('escapes and truncates keys in messages', () => {
  expect(quoteKey(Buffer.from('a\n\u001b'))).toBe('"a\\n\\u001b"');
  expect(quoteKey(Buffer.alloc(1_000, 'a'))).toBe(`"${'a'.repeat(200)}…"`);
});
