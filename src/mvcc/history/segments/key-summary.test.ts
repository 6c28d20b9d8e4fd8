import { expect, it } from 'vitest';
import { seeded } from '../../../../test/support/fakes/scheduler.js';
import { fromName } from '../../../bytes.js';
import { limits } from '../../../limits.js';
import { KeySummary } from './key-summary.js';

it('covers every key of a span with exactly one of a few short prefixes', () => {
  const random = seeded(1);
  const summary = new KeySummary();
  const names = Array.from({ length: 1_000 }, () =>
    Array.from({ length: 1 + random.below(80) }, () => '\0ab\xff'[random.below(4)]).join(''),
  );
  for (const [block, name] of names.entries()) summary.add(block, fromName(name));
  for (const [block, name] of names.entries()) {
    const { prefixes } = summary.spanOf(block)!;
    expect(prefixes.filter((prefix) => name.startsWith(prefix))).toHaveLength(1);
    expect(prefixes.length).toBeLessThanOrEqual(limits.keySummaryPrefixes);
    expect(Math.max(...prefixes.map(({ length }) => length))).toBeLessThanOrEqual(limits.keySummaryPrefixBytes);
  }
});

it('keeps busy folders apart', () => {
  const summary = new KeySummary();
  for (let i = 0; i < 500; i++)
    for (const kind of ['events', 'leases', 'pods']) summary.add(0, fromName(`/registry/${kind}/${i * 7919}`));
  for (const prefix of summary.spanOf(0)!.prefixes) expect(prefix).toMatch(/^\/registry\/\w+\//);
});
