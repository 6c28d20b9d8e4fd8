import { describe, expect, it } from 'vitest';
import { EncryptedDisk } from '../../src/disk/encryption/encrypted-disk.js';
import { CorruptionError } from '../../src/errors.js';
import { placeAfter, runOf, START } from '../../test/support/compliance/block-cases.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { SimDisk } from './sim-disk.js';
import { SimWorld } from './sim-world.js';

const BLOCKS = ['a', 'b', 'c', 'd'].map((letter) => Buffer.alloc(100, letter));
const keyOf = (id: number) => ({ id, secret: Buffer.alloc(32, id) });

describe.each([false, true])('block files (encrypted: %s)', (isEncrypted) => {
  function machine(seed = 1) {
    const world = new SimWorld(seed);
    const sim = new SimDisk(world);
    const keys = { current: keyOf(1), find: keyOf };
    const disk = isEncrypted ? new EncryptedDisk({ disk: sim, keys, random: world.randomOf('test'), folder: '' }) : sim;
    const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, 60_000);
    return { sim, keys, wait, open: () => wait(disk.openStore('/state')) };
  }

  it.each([true, false])('keep acknowledged blocks in a crash (power fails: %s)', async (powerFails) => {
    const outcomes = new Set<string>();
    for (const seed of seeds(60)) {
      const { sim, wait, open } = machine(seed);
      const before = (await open()).files;
      for (const file of ['1', '2']) await wait(before.append(file, START, BLOCKS.slice(0, 2)));
      await wait(before.remove(['2']));
      void before.append('1', placeAfter(BLOCKS, 2), BLOCKS.slice(2));
      sim.crash(powerFails);
      const { files } = await open();
      expect(files.readSync(runOf('1', BLOCKS, 0, 2))).toEqual(BLOCKS.slice(0, 2));
      const intact = await wait(files.intactBlocks('1'));
      expect(intact).toEqual(BLOCKS.slice(0, intact.length));
      if (intact.length < 4) expect(() => files.readSync(runOf('1', BLOCKS))).toThrow(CorruptionError);
      outcomes.add(`${intact.length} blocks`).add(`files ${(await files.list()).sort()}`);
    }
    if (!ALL_SEEDS) return;
    const files = powerFails ? ['files 1', 'files 1,2'] : ['files 1'];
    expect([...outcomes].sort()).toEqual(['2 blocks', '3 blocks', '4 blocks', ...files]);
  });

  it('make the store reject all writes after a failed append', async () => {
    const { sim, wait, open } = machine();
    const store = await open();
    const failure = new Error('no space left on device');
    sim.failure = failure;
    await expect(wait(store.files.append('1', START, BLOCKS))).rejects.toBe(failure);
    sim.failure = undefined;
    await expect(wait(store.files.append('2', START, BLOCKS))).rejects.toBe(failure);
    await expect(wait(store.batch().write({ sync: true }))).rejects.toBe(failure);
  });

  it('get the flipped bits of the disk, which can be repaired', async () => {
    const { sim, wait, open } = machine();
    const store = await open();
    await wait(store.files.append('1', START, BLOCKS));
    for (let flip = 0; flip < 50; flip++) {
      const damage = sim.flipBit();
      expect(() => store.files.readSync(runOf('1', BLOCKS))).toThrow(CorruptionError);
      damage?.repair();
      expect(store.files.readSync(runOf('1', BLOCKS))).toEqual(BLOCKS);
    }
  });

  it('report an older data key, and stay readable across a rotation', async () => {
    const { keys, wait, open } = machine();
    const { files } = await open();
    await wait(files.append('1', START, BLOCKS.slice(0, 2)));
    keys.current = keyOf(2);
    await wait(files.append('1', placeAfter(BLOCKS, 2), BLOCKS.slice(2)));
    await wait(files.append('2', START, BLOCKS));
    expect(['1', '2'].map((file) => files.hasOldKey(runOf(file, BLOCKS, 0, 1)))).toEqual([isEncrypted, false]);
    expect(files.readSync(runOf('1', BLOCKS))).toEqual(BLOCKS);
  });
});
