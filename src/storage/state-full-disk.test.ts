// Tests the state store on a disk that is briefly full.

import { expect, it } from 'vitest';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimNetwork } from '../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { openDisk } from '../disk/encryption/open-disk.js';
import { openStateStore } from './shared-state.js';
import type { GroupState } from './storage-types.js';

const KEY = Buffer.from('a');

it.each([false, true])('after a failed state write, no group can write (encrypted: %s)', async (isEncrypted) => {
  const world = new SimWorld(1);
  const disk = new SimDisk(world);
  const runtime = new SimNode('n1', world, new SimNetwork(world)).runtime();
  const encryption = isEncrypted ? { keys: async () => [Buffer.alloc(32, 1)] } : undefined;
  const options = { encryption, dataDir: '', stores: ['state'], declareFiles: async () => {}, logs: [], files: [] };
  const opened = await world.wait(openDisk({ ...runtime, disk }, options), 1_000);
  const store = await world.wait(openStateStore(opened, 'state'), 1_000);
  const failures: Error[] = [];
  store.onFailure((error) => failures.push(error));
  const [one, other] = [await store.openGroup(1), await store.openGroup(2)];
  const outcome = (work: Promise<unknown>): Promise<unknown> =>
    world.wait(
      work.then(
        () => 'written',
        (error: Error) => error.message,
      ),
      1_000,
    );
  const put = (state: GroupState, index: number): Promise<unknown> => {
    const batch = state.batch();
    batch.put(KEY, Buffer.from(`${index}`));
    return outcome(state.commit(batch, { index, term: 1 }));
  };
  expect([await put(one, 1), await put(other, 1)]).toEqual(['written', 'written']);
  disk.failure = new Error('no space left on device');
  expect(await put(one, 2)).toBe('no space left on device');
  disk.failure = undefined;
  const replacement = other.replace();
  const later = [
    await put(other, 2),
    await outcome(other.sync()),
    await outcome(replacement.put([[KEY, KEY]])),
    await outcome(replacement.finish({ index: 9, term: 1 })),
  ];
  expect(later).toEqual(later.map(() => 'no space left on device'));
  expect(failures.map(({ message }) => message)).toEqual(['no space left on device']);
  // After a restart, the state contains only writes from before the failure.
  disk.crash();
  const again = await world.wait(openStateStore(opened, 'state'), 1_000);
  for (const group of [1, 2]) expect((await again.openGroup(group)).appliedIndex).toBeLessThanOrEqual(1);
});
