// Rescues the data of stopped members whose states have lost records and blocks, and restores the cluster from it. Each key
// of the model must be restored exactly or be listed as a loss, and no other key may appear.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import type { Loss, Rescue } from '../../../src/backup/rescue/rescue.js';
import { toName } from '../../../src/bytes.js';
import { batches } from '../../../src/mvcc/format/feed.js';
import type { Disk, OrderedStore, Runtime, Salvage } from '../../../src/runtime/ports.js';
import { combined } from '../../runtime/sim-disk.js';
import { peerUrlOf } from '../../sim/cluster.js';
import { restoreInPlace } from '../../sim/restore-in-place.js';
import type { Dice } from '../model/profile.js';
import type { Scene } from './scene.js';

const NEW_ROOT = { username: 'root', password: 'rescued' };

interface Damage {
  /** The runs of adjacent records that each member loses, as with a bad block of a LevelDB table. */
  readonly runs: number;
  readonly blockChance: number;
}

/** Makes the store look as the real disk presents a damaged one after salvaging it. */
async function inflict(
  { runs, blockChance }: Damage,
  store: OrderedStore,
  { lost }: Salvage,
  dice: Dice,
): Promise<void> {
  const keys: Uint8Array[] = [];
  for await (const records of batches(store.iterate({ gte: Buffer.of(), lt: Buffer.alloc(16, 0xff) })))
    keys.push(...records.map(([key]) => key));
  for (let run = 0; run < runs && keys.length > 1; run++) {
    const first = dice.below(keys.length - 1);
    const [start, end] = [keys[first], keys[first + dice.scale(1, 100)] ?? keys.at(-1)] as [Uint8Array, Uint8Array];
    await store.clear(start, end);
    lost.push({ start: toName(start), end: toName(end) });
  }
  const salvaged = new Map<string, (Buffer | undefined)[]>();
  for (const file of await store.files.list()) {
    const blocks = await store.files.intactBlocks(file);
    salvaged.set(
      file,
      blocks.map((block) => (dice.chance(blockChance) ? undefined : block)),
    );
  }
  store.files.salvageBlocks = async (file) => salvaged.get(file) ?? [];
}

/**
 * Copies the data of each member to the folder with its name on one machine. On the members' own disks, the rescue would
 * get another member's limits with each response.
 */
function copyDisks({ cluster, dice }: Scene, damage: Damage): Runtime {
  const machine = cluster.machine('rescuer');
  machine.disk.restore(combined(cluster.names.map((name) => cluster.machine(name).disk.snapshot())));
  const runtime = machine.runtime();
  const { disk } = runtime;
  const openStore: Disk['openStore'] = async (path, options) => {
    const store = await disk.openStore(path, options);
    if (options?.salvage !== undefined) await inflict(damage, store, options.salvage, dice);
    return store;
  };
  const get = (_: Disk, method: string | symbol): unknown =>
    method === 'openStore' ? openStore : Reflect.get(disk, method)?.bind(disk);
  return { ...runtime, disk: new Proxy(disk, { get }) };
}

function covers(loss: Loss, name: string): boolean {
  if (loss.kind === 'other') return false;
  return loss.kind === 'range' ? loss.key <= name && name < loss.end : loss.key === name;
}

export async function rescue(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  const { names } = cluster;
  const damage = { runs: dice.pick([0, 1, 3, 10]), blockChance: dice.pick([0, 0, 0.05, 0.5]) };
  if (dice.chance(0.5)) await Promise.all(names.map((name) => scene.stop(name)));
  for (const name of names) cluster.crash(name);
  const copies = names.map((name) => ({ dataDir: `/${name}`, original: name, damage: 'found' as const }));
  const runtime = copyDisks(scene, damage);
  const saved: SnapshotBlock[] = [];
  const losses = await withStoppedMembers(copies, undefined, runtime, async (_, rescued) => {
    for await (const block of (rescued as Rescue).blocks()) saved.push(block);
    return (rescued as Rescue).losses;
  });
  scene.trace?.(`rescue: ${losses.length} losses of ${scene.keysAt().length} keys after ${JSON.stringify(damage)}`);
  if (damage.runs === 0 && damage.blockChance === 0) scene.expect('the losses without damage', losses, []);
  const lacksLogin = losses.some((loss) => loss.kind === 'other' && loss.note.includes('--root-password-file'));
  if (cluster.credentials !== undefined)
    scene.expect('the login after the rescue', saved[0]?.head?.users?.enabled, true);
  if (lacksLogin) cluster.credentials = NEW_ROOT;

  async function* blocks(): AsyncGenerator<SnapshotBlock, void, void> {
    yield* saved;
  }
  cluster.reconfigure({ initialCluster: names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] })) });
  await restoreInPlace(cluster, () => ({ blocks }), lacksLogin ? { rootPassword: NEW_ROOT.password } : {});
  await scene.until('the members are ready after the rescue', () => names.every((name) => cluster.isReady(name)));
  const client = scene.client();
  const restored = await scene.read(client);
  const found = new Set(restored.map(({ key }) => toName(key)));
  const isDue = ({ key }: KeyValue): boolean =>
    found.has(toName(key)) || !losses.some((loss) => covers(loss, toName(key)));
  scene.expect('after the rescue: keys', restored, scene.keysAt().filter(isDue));
  await scene.expectRevocations('after the rescue', client, restored);
}
