// A rescue that may have lost the login yields snapshots that restore only with one.

import { expect, it } from 'vitest';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import type { Rescue } from '../../../src/backup/rescue/rescue.js';
import { toName } from '../../../src/bytes.js';
import { errors } from '../../../src/errors.js';
import { batches } from '../../../src/mvcc/format/feed.js';
import { metaKey } from '../../../src/mvcc/format/state-records.js';
import type { Disk, OrderedStore, Salvage } from '../../../src/runtime/ports.js';
import { Scene } from './lost-quorum-scene.js';
import { rescueRuntime } from './rescue-runtime.js';

/** A rescue reads no state if the log is complete. */
const SHORT_LOG = { logCatchUpEntries: 2, flushBacklogEntries: 5 };

type Damage = 'none' | 'lost' | 'outdated';

async function listOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
}

/** Removes the user table, or only the newer versions that it may have had, as the loss of a LevelDB table can. */
async function inflict(damage: Damage, store: OrderedStore, { lost }: Salvage): Promise<void> {
  if (damage === 'none') return;
  const records = await listOf(batches(store.iterate({ gte: Buffer.of(), lt: Buffer.alloc(16, 0xff) })));
  for (const [key] of records.flat().filter(([key]) => toName(key).endsWith(toName(metaKey('users'))))) {
    const end = Buffer.concat([key, Buffer.of(0)]);
    if (damage === 'lost') await store.clear(key, end);
    lost.push({ start: toName(key), end: toName(end) });
  }
}

async function rescued(scene: Scene, damage: Damage) {
  const runtime = rescueRuntime(scene.cluster);
  const openStore: Disk['openStore'] = async (path, options) => {
    const store = await runtime.disk.openStore(path, options);
    if (options?.salvage !== undefined) await inflict(damage, store, options.salvage);
    return store;
  };
  const disk = new Proxy(runtime.disk, {
    get: (all, name) => (name === 'openStore' ? openStore : Reflect.get(all, name)),
  });
  const copies = [{ dataDir: '/n1', original: 'n1', damage: 'found' as const }];
  return withStoppedMembers(copies, undefined, { ...runtime, disk }, async (_, found) => {
    const rescue = found as Rescue;
    const files = [await listOf(rescue.blocks()), await listOf(rescue.unconfirmedBlocks())];
    const sources = files.map((saved) => ({
      async *blocks() {
        yield* saved;
      },
    }));
    return { sources, notes: rescue.losses.flatMap((loss) => (loss.kind === 'other' ? loss.note : [])) };
  });
}

it.for<Damage>(['none', 'lost', 'outdated'])('both snapshots of a rescue keep the login; damage: %s', (damage) =>
  withLimits(SHORT_LOG, async () => {
    const scene = await new Scene(1, { partitions: 1, snapshotCount: 5 }, 1).fill();
    const { cluster, client } = scene;
    const rootWith = (password: string) => cluster.client(password, { credentials: { username: 'root', password } });
    await scene.wait(client.users.add('root', 'old'));
    await scene.wait(client.users.grantRole('root', 'root'));
    await scene.wait(damage === 'outdated' ? client.users.add('anna', 'old') : client.users.enable());
    const root = rootWith('old');
    for (let i = 0; i < 40; i++) await scene.wait(root.kv.put('filler', `${i}`));
    await cluster.world.advance(10_000);
    scene.crashAll();

    const { sources, notes } = await scene.wait(rescued(scene, damage));
    const isLost = damage !== 'none';
    expect(notes.some((note) => note.includes('--root-password-file'))).toBe(isLost);
    for (const source of sources) {
      const restore = (rootPassword?: string) => scene.wait(restoreInPlace(cluster, () => source, { rootPassword }));
      if (isLost) await expect(restore()).rejects.toThrow('rescued without its login');
      await restore(isLost ? 'new' : undefined);
      await cluster.world.advance(5_000);
      await expect(scene.wait(cluster.client('anyone').kv.get('k0'))).rejects.toThrow(errors.userEmpty().message);
      const names = await scene.wait(rootWith(isLost ? 'new' : 'old').users.list());
      expect(names).toEqual(damage === 'outdated' ? ['anna', 'root'] : ['root']);
    }
    cluster.closeClients();
  }),
);
