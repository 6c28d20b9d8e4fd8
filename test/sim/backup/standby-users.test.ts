// A standby enforces a change of users before it has the keys that were written after that change.

import { expect, it } from 'vitest';
import { sourceAt } from '../../../jepsen-lite/sim/node-deps.js';
import type { ChangeSource } from '../../../src/backup/changes/source.js';
import { textOf } from '../../../src/client/index.js';
import { startNode } from '../../../src/node/node.js';
import { RejoinScene } from './rejoin-scene.js';

/** Like etcd's stream, the result has its users only once it has caught up. */
const withoutUsersAhead = (source: ChangeSource): ChangeSource => ({
  base: (signal) => source.base(signal),
  status: (signal, skips) => source.status(signal, skips),
  close: () => source.close(),
  async *follow(after, signal) {
    for await (const batch of source.follow(after, signal)) yield { ...batch, usersAhead: undefined };
  },
});

it.each([
  ['catches up', false],
  ['catches up with a source that sends its users last', true],
])('gives a deleted user no later value while it %s', async (_, isOld) => {
  const scene = new RejoinScene(1, 1, { partitions: 1 });
  const { serving, other, world } = scene;
  if (isOld)
    other.cluster.startNode = (config, runtime, deps) => {
      const plain = sourceAt(serving.cluster, runtime);
      const standbyOf = { ...plain, open: (signal: AbortSignal) => plain.open(signal).then(withoutUsersAhead) };
      return startNode(config, runtime, { ...deps, standbyOf, counterpartAt: () => standbyOf });
    };
  await scene.start();
  const { kv, users } = serving.client;
  await scene.wait(users.add('anna', 'hers'));
  await scene.wait(users.grantRole('anna', 'root'));
  await scene.expectEqual();
  const seen: string[] = [];
  const anna = other.cluster.client('anna', { credentials: { username: 'anna', password: 'hers' } });
  const watching = (async () => {
    for await (const { events } of anna.watch.prefix('rides/'))
      seen.push(...events.map(({ kv }) => textOf(kv?.value ?? Buffer.of())));
  })().catch(() => {});
  await world.advance(1_000);
  await scene.wait(kv.put('rides/0', 'before'));
  await world.until('anna has seen a ride', 5_000, () => seen.length > 0);

  const { network } = serving.cluster;
  network.cut(serving.cluster.names[0] ?? '', other.cluster.names[0] ?? '');
  await scene.wait(users.delete('anna'));
  for (let i = 1; i <= 10; i++) {
    await world.advance(2_000);
    await scene.wait(kv.put(`rides/${i}`, 'after'));
  }
  network.healAll();
  await scene.wait(watching);
  await scene.expectEqual();
  expect(seen).toEqual(['before']);
});
