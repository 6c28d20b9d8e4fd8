// What operators can observe of key moves between partitions, in real processes.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { type KeyMove, PartitionsService, RoutingService } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import type { Caller } from '../support/harness/rpc.js';
import { LONG_WAIT, until } from '../support/harness/wait.js';

/** Enough keys that moving them to another partition takes dozens of batches, with pauses between them. */
const KEYS = 2_000;
const PUTS_PER_TXN = 100;

let cluster: Cluster;
let caller: Caller;

beforeAll(async () => {
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  caller = cluster.caller(cluster.members[0] as Member);
  for (let first = 0; first < KEYS; first += PUTS_PER_TXN) {
    const keys = Array.from({ length: PUTS_PER_TXN }, (_, i) => Buffer.from(`k${first + i}/at`));
    await caller.unary(KVService.txn, { success: keys.map((key) => ({ requestPut: { key } })) }, LONG_WAIT.timeout);
  }
}, 60_000);

afterAll(() => cluster.close());

/** The nonzero metrics of slots and key moves, without the `hexkeep_` prefix. */
async function metrics(): Promise<Record<string, number>> {
  const text = await (await fetch(`http://${cluster.endpoints[0]}/metrics`)).text();
  const lines = [...text.matchAll(/^hexkeep_((?:key_move|group_slots)\S*) ([1-9]\d*)$/gm)];
  return Object.fromEntries(lines.map(([, name, value]) => [name, Number(value)]));
}

const listed = async (): Promise<KeyMove | undefined> => (await caller.unary(PartitionsService.list, {})).keyMove;

async function follow(kind: string, move: Omit<KeyMove, 'keysMoved'>): Promise<void> {
  await until('the first keys', async () => ((await listed())?.keysMoved ?? 0) > 0, LONG_WAIT.timeout, 5);
  const [list, ring, figures] = await Promise.all([listed(), caller.unary(PartitionsService.ring, {}), metrics()]);
  expect([list, ring.keyMove]).toMatchObject([move, move]);
  expect(Object.keys(figures).filter((name) => name.startsWith('key_move_'))).toEqual([
    `key_move_under_way{kind="${kind}"}`,
    'key_move_keys',
  ]);
  await until('the last keys', async () => (await listed()) === undefined);
}

it('splits, merges and rule changes appear in the partition list, the ring and the metrics', {
  timeout: 120_000,
}, async () => {
  expect([await listed(), await metrics()]).toEqual([undefined, { 'group_slots{group="1"}': 16_384 }]);

  await caller.unary(PartitionsService.split, { from: 1, to: 2, noWait: true }, LONG_WAIT.timeout);
  await follow('split', { from: 1, to: 2, all: false });
  expect(await metrics()).toEqual({
    'group_slots{group="1"}': 8_192,
    'group_slots{group="2"}': 8_192,
    'key_moves_seen_total{kind="split"}': 1,
  });

  await caller.unary(RoutingService.add, { rule: { prefix: Buffer.from('cells/'), segments: 1 } }, LONG_WAIT.timeout);
  await caller.unary(PartitionsService.merge, { from: 2, into: 1, noWait: true }, LONG_WAIT.timeout);
  await follow('merge', { from: 2, to: 1, all: true });
  expect(await metrics()).toEqual({
    'group_slots{group="1"}': 16_384,
    'key_moves_seen_total{kind="split"}': 1,
    'key_moves_seen_total{kind="merge"}': 1,
    'key_moves_seen_total{kind="rule"}': 1,
  });
});
