import { expect, it } from 'vitest';
import { FactorSource } from '../../../proto/gen/placement.js';
import { type FactorSettings, nextFactor, shownFactor } from './replication-factor.js';

const { UNRECORDED, MEMBERS, OPERATOR } = FactorSource;
const FOLLOWS = { replicationFactor: 5, factorSource: MEMBERS };
const fixed = (replicationFactor: number) => ({ replicationFactor, factorSource: OPERATOR });

it.each<[string, number, FactorSource, Partial<FactorSettings>, object | undefined]>([
  ['a new cluster follows its members', 0, UNRECORDED, {}, FOLLOWS],
  ['a new cluster takes the flag', 0, UNRECORDED, { configured: 3 }, fixed(3)],
  ["an earlier release's default follows the members", 3, UNRECORDED, {}, FOLLOWS],
  ['the default for four initial members also follows the members', 4, UNRECORDED, {}, FOLLOWS],
  ['4 was not a default with fixed partitions', 4, UNRECORDED, { grows: false }, fixed(4)],
  ['2 was never a default', 2, UNRECORDED, {}, fixed(2)],
  ['7 was never a default', 7, UNRECORDED, {}, fixed(7)],
  ['the flag keeps an earlier factor', 3, UNRECORDED, { configured: 3 }, fixed(3)],
  ['the flag does not undo an earlier "partition balance"', 5, UNRECORDED, { configured: 3 }, fixed(5)],
  ['a flag that is added later takes effect', 5, MEMBERS, { configured: 3 }, fixed(3)],
  ['a factor that follows the members keeps following them', 5, MEMBERS, {}, undefined],
  ["an operator's factor is kept without the flag", 3, OPERATOR, {}, undefined],
  ["an operator's factor is kept with a different flag value", 3, OPERATOR, { configured: 5 }, undefined],
])('%s', (_, replicationFactor, factorSource, settings, expected) => {
  const all = { configured: undefined, grows: true, ...settings };
  expect(nextFactor({ replicationFactor, factorSource }, all)).toEqual(expected);
});

it('operators see the member count where the factor follows it', () => {
  expect([1, 3, 5, 7].map((members) => shownFactor(FOLLOWS, members))).toEqual([1, 3, 5, 5]);
  expect(shownFactor(fixed(3), 2)).toBe(3);
});
