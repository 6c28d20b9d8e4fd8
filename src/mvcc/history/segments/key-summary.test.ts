import { expect, it } from 'vitest';
import { checkStore } from '../../../../jepsen-lite/checking/store.js';
import { PutRequest } from '../../../../proto/gen/rpc.js';
import { Replica } from '../../../../test/support/fakes/replica.js';
import { seeded } from '../../../../test/support/fakes/scheduler.js';
import { fromName } from '../../../bytes.js';
import { limits } from '../../../limits.js';
import { CommandKind } from '../../state-machine-types.js';
import { KeySummary } from './key-summary.js';
import type { SegmentHistory } from './segment-history.js';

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

it('the checking mode reports a key that a summary lacks', async () => {
  const replica = await Replica.on();
  const { store } = replica;
  for (const key of ['a', 'b']) await replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from(key) }));
  expect((await checkStore(store)).problems).toEqual([]);
  (store['memory'].history as SegmentHistory).list.all[0]?.summary.spanOf(1)?.prefixes.pop();
  expect((await checkStore(store)).problems).toEqual(['the key summary of segment 1 lacks b in block 1']);
});
