// Damages random blocks on a real disk, and compares the replica with an intact one that applies the same commands.

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { checkStore } from '../../../../jepsen-lite/checking/store.js';
import { SimRandom } from '../../../../jepsen-lite/runtime/random.js';
import { DeleteRangeRequest, PutRequest } from '../../../../proto/gen/rpc.js';
import { MemoryState } from '../../../../test/support/fakes/memory-state.js';
import { Replica } from '../../../../test/support/fakes/replica.js';
import { seeds } from '../../../../test/support/seeds.js';
import { findKeys } from '../../../backup/rescue/find-keys.js';
import { SalvagedGroup } from '../../../backup/rescue/salvaged-group.js';
import type { FramedFiles } from '../../../disk/blocks/framed-files.js';
import { openLevel } from '../../../disk/leveldb/level-store.js';
import { removeFolder, temporaryFolder } from '../../../disk/os/temporary-folder.js';
import { CorruptionError } from '../../../errors.js';
import { StateStore } from '../../../storage/shared-state.js';
import { Tag } from '../../format/state-records.js';
import type { StateView } from '../../state/state-view.js';
import { CommandKind } from '../../state-machine-types.js';
import { copyState, stateAt } from '../../state-transfer.js';

async function changesIn(view: StateView, revision: number): Promise<string[]> {
  const all: string[] = [];
  for await (const { events } of stateAt(view, revision))
    for (const { kv } of events)
      all.push(`${kv?.modRevision} ${kv?.key} ${Buffer.from(kv?.value ?? []).toString('hex')}`);
  return all;
}

const contentOf = async ({ store }: Replica) => [
  await store.hashKv(0),
  await changesIn(await store.frozen(), store.revision),
];

/** Each command is flushed, so each change has a block of its own. */
async function written(seed: number) {
  const random = new SimRandom(seed);
  const folder = await temporaryFolder('dead-blocks-');
  const level = await openLevel(folder, {}, false);
  const stores = new StateStore(level);
  onTestFinished(() => stores.close().finally(() => removeFolder(folder)));
  const failures: Error[] = [];
  stores.onFailure((error) => failures.push(error));
  const state = (await stores.openGroup(1)) as MemoryState;
  const [replica, intact] = [await Replica.on(state), await Replica.on()];
  const current = new Map<number, Buffer>();
  const dead: Buffer[] = [];
  for (let i = 0; i < 80; i++) {
    const number = random.below(12);
    const [key, value] = [Buffer.from(`k${number}`), Buffer.from(Array.from({ length: 600 }, () => random.below(256)))];
    const isPut = random.below(4) > 0;
    if (current.has(number)) dead.push(current.get(number) as Buffer);
    if (isPut) current.set(number, value);
    else current.delete(number);
    const payload = isPut ? PutRequest.encode({ key, value }) : DeleteRangeRequest.encode({ key });
    for (const one of [replica, intact]) await one.run(isPut ? CommandKind.put : CommandKind.deleteRange, payload);
  }
  const [file] = readdirSync(`${folder}/segments`) as [string];
  const damage = (value: Buffer): void => {
    const bytes = readFileSync(`${folder}/segments/${file}`);
    const at = bytes.indexOf(value) + random.below(value.length);
    bytes[at] = (bytes[at] as number) ^ 1;
    writeFileSync(`${folder}/segments/${file}`, bytes);
  };
  const scrub = (): Promise<void> => (level.files as FramedFiles).verify(file);
  return {
    path: `${folder}/segments/${file}`,
    random,
    level,
    stores,
    state,
    replica,
    intact,
    dead,
    live: [...current.values()],
    damage,
    scrub,
    failures,
  };
}

it.each(seeds(4))('damage in compacted changes has no effect (seed %i)', async (seed) => {
  const { random, state, replica, intact, dead, damage, scrub, failures } = await written(seed);
  for (const one of [replica, intact]) await one.compact();
  for (const value of dead) if (random.below(seed % 4 || 4) === 0) damage(value);
  await scrub();
  expect(await contentOf(replica)).toEqual(await contentOf(intact));
  await replica.store.close();

  const copy = new MemoryState();
  const replacement = copy.replace();
  await copyState(state, replacement);
  await replacement.finish({ index: state.appliedIndex, term: 1 });
  const others = [await Replica.on(state), await Replica.on(copy)] as const;
  expect((await checkStore(others[1].store)).problems).toEqual([]);
  await scrub();
  for (const one of others) expect(await contentOf(one)).toEqual(await contentOf(intact));
  for (const one of [intact, ...others]) {
    await one.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('k1') }));
    await one.compact();
    await one.store.defragment();
    expect(await contentOf(one)).toEqual(await contentOf(intact));
  }
  for (const { store } of others) await store.close();
  expect(failures).toEqual([]);
});

it('the rescue of a copy does not take a placeholder for a key', async () => {
  const { level, stores, state, replica, dead, damage } = await written(1);
  await replica.compact();
  await replica.store.close();
  const rescued = async (group: number): Promise<string[]> => {
    const salvaged = new SalvagedGroup(level, { lost: [], mayBeOutdated: true }, [], group);
    return (await findKeys(salvaged, Tag.current, true)).unconfirmed.map(({ name }) => name);
  };
  const expected = await rescued(1);
  expect(expected).not.toEqual([]);
  damage(dead[0] as Buffer);
  const replacement = (await stores.openGroup(2)).replace();
  await copyState(state, replacement);
  await replacement.finish({ index: state.appliedIndex, term: 1 });
  expect(await rescued(2)).toEqual(expected);
});

it('damage in a live change is found among dead ones', async () => {
  const { replica, dead, live, damage, scrub, failures } = await written(5);
  await replica.compact();
  for (const value of [...dead, live[0] as Buffer]) damage(value);
  await expect(scrub()).rejects.toThrow(CorruptionError);
  await expect(contentOf(replica)).rejects.toThrow(CorruptionError);
  expect(failures).toHaveLength(1);
});

it('a deleted segment with live changes is found although it is still open', async () => {
  const { path, scrub } = await written(7);
  rmSync(path);
  await expect(scrub()).rejects.toThrow(path);
});

it('a view from before the compaction does not skip the change', async () => {
  const { replica, dead, damage } = await written(6);
  const view = await replica.store.frozen();
  await replica.compact();
  damage(dead[0] as Buffer);
  await expect(changesIn(view, replica.store.revision)).rejects.toThrow(CorruptionError);
});
