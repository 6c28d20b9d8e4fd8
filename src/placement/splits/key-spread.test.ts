import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import type { RangeRequest } from '../../../proto/gen/rpc.js';
import { SlotMap } from '../../../proto/slots.js';
import { rangeContains } from '../../mvcc/format/key-range.js';
import { parseRule } from '../routing/routing-rules.js';
import { isDivisible } from './key-spread.js';

const many = (prefix: string): string[] => Array.from({ length: 50 }, (_, i) => `${prefix}${i}`);

function readerOf(names: readonly string[]) {
  const keys = names.map((name) => Buffer.from(name)).sort(Buffer.compare);
  return {
    range: async ({ key, rangeEnd, limit, countOnly }: RangeRequest) => {
      const found = keys.filter((one) => rangeContains(key, rangeEnd, one));
      const kvs = countOnly ? [] : found.slice(0, limit).map((one) => ({ ...KeyValue.empty(), key: one }));
      return { revision: 1, response: { header: undefined, kvs, more: false, count: found.length } };
    },
  };
}

it.each<[string, string[], string[], boolean]>([
  ['all under one prefix', ['compact_rev_key', ...many('/registry/pods/')], [], false],
  ['all under one prefix that a rule spreads', many('/registry/pods/'), ['/registry/ +1', '/registry/pods/ +1'], true],
  ['under many prefixes', many('cell').map((name) => `${name}/state`), [], true],
  ['without a prefix', many('key'), [], true],
  ['under two prefixes', [...many('a/'), ...many('b/')], [], true],
])('keys %s: %s', async (_, names, rules, expected) => {
  expect(
    await isDivisible(
      readerOf(names),
      new SlotMap(
        4,
        rules.map((rule) => parseRule(rule)),
      ),
    ),
  ).toBe(expected);
});
