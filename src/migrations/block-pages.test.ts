import { expect, it } from 'vitest';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { FramedFiles, type RawFiles } from '../disk/blocks/framed-files.js';
import { StoreWrites } from '../disk/leveldb/write-order.js';
import { CorruptionError } from '../errors.js';
import { LockedDirectory } from '../storage/locked-directory.js';
import { hasBlockPages, migrateBlockPages } from './block-pages.js';

const PLAIN = '/a/member/state';
const ENCRYPTED = `${PLAIN}.encrypted`;
const PAGE_BYTES = 16 * 1024;
const START = { number: 0, offset: 0 };
const STEP_MS = 0.25;
const FILES = {
  '1-0-1': [Buffer.alloc(40_000, 1), Buffer.alloc(7, 2), Buffer.alloc(600_000, 3)],
  '1-0-10': [Buffer.alloc(PAGE_BYTES - 8, 4)],
  '2-1-1': [Buffer.alloc(100, 5)],
};
const digest = (blocks: readonly Buffer[]): string => blocks.map((block) => `${block.length} of ${block[0]}`).join();
const EXPECTED = Object.entries(FILES).map(([file, blocks]) => `${file}: ${digest(blocks)}`);

class Machine {
  readonly world: SimWorld;
  readonly disk: SimDisk;

  constructor(seed = 1) {
    this.world = new SimWorld(seed);
    this.disk = new SimDisk(this.world);
  }

  wait<T>(work: Promise<T>): Promise<T> {
    return this.world.wait(work, 10_000);
  }

  /** Each file ends with the torn frame of an interrupted append. */
  async writePages(state: string): Promise<void> {
    const store = await this.wait(this.disk.openStore(`${state}/segment-pages`));
    const batch = store.batch();
    const append: RawFiles['append'] = async (file, _, frames) => {
      const data = Buffer.concat([frames, Buffer.alloc(5, 9)]);
      batch.put(Buffer.from(`n${file}`), Buffer.from(`n${file}`));
      for (let page = 0; page * PAGE_BYTES < data.length; page++)
        batch.put(Buffer.from(`p${file} ${page}`), data.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES));
    };
    const files = new FramedFiles({ append } as RawFiles, new StoreWrites(async () => {}));
    for (const [file, blocks] of Object.entries(FILES)) await files.append(file, START, blocks);
    await this.wait(batch.write({ sync: true }));
    await this.wait(store.close());
  }

  /** Resolves to whether pages remain. */
  async migrate(isEncrypted = false): Promise<boolean> {
    const directory = await LockedDirectory.lock({ dataDir: '/a' }, this.disk);
    try {
      await migrateBlockPages(directory, isEncrypted);
      return await hasBlockPages(directory);
    } finally {
      await directory.release();
    }
  }

  async files(state: string): Promise<string[]> {
    const store = await this.disk.openStore(state);
    const found: string[] = [];
    for (const file of await store.files.list()) found.push(`${file}: ${digest(await store.files.intactBlocks(file))}`);
    await store.close();
    return found.sort((a, b) => EXPECTED.indexOf(a) - EXPECTED.indexOf(b));
  }
}

it.each([PLAIN, ENCRYPTED])('the pages in %s become block files despite a power failure at any step', async (state) => {
  let steps = 0;
  for (let isOver = false; !isOver; steps++) {
    const machine = new Machine(steps);
    await machine.writePages(state);
    void machine.migrate(state === ENCRYPTED).then(() => {
      isOver = true;
    });
    await machine.world.advance(steps * STEP_MS);
    machine.disk.crash(true);
    expect(await machine.wait(machine.migrate(state === ENCRYPTED))).toBe(false);
    expect(await machine.wait(machine.files(state)), `after ${steps} steps`).toEqual(EXPECTED);
  }
  expect(steps).toBeGreaterThan(3);
});

it('pages whose removal was interrupted are not copied again', async () => {
  const machine = new Machine();
  await machine.writePages(PLAIN);
  const clear = machine.disk.clear.bind(machine.disk);
  machine.disk.clear = async (path) => {
    const store = await machine.disk.openStore(path);
    await store.clear(Buffer.from('p'), Buffer.from('q')).finally(() => store.close());
    throw new Error('interrupted');
  };
  await expect(machine.wait(machine.migrate())).rejects.toThrow('interrupted');
  machine.disk.clear = clear;
  expect([await machine.wait(machine.migrate()), await machine.wait(machine.files(PLAIN))]).toEqual([false, EXPECTED]);
});

it('the pages of the unused form and of a replaced state are only removed', async () => {
  const machine = new Machine();
  for (const state of [PLAIN, ENCRYPTED, `${ENCRYPTED}/damaged`]) await machine.writePages(state);
  expect(await machine.wait(machine.migrate(true))).toBe(false);
  expect([await machine.disk.exists(PLAIN), await machine.wait(machine.files(ENCRYPTED))]).toEqual([false, EXPECTED]);
});

it('a block file with other contents is not overwritten', async () => {
  const machine = new Machine();
  await machine.writePages(PLAIN);
  const store = await machine.wait(machine.disk.openStore(PLAIN));
  await machine.wait(store.files.append('1-0-1', START, [Buffer.of(6)]).finally(() => store.close()));
  await expect(machine.wait(machine.migrate())).rejects.toThrow('two versions of the block file 1-0-1');
  expect(await machine.wait(machine.files(PLAIN))).toEqual(['1-0-1: 1 of 6']);
});

it('the pages of an interrupted repair count as damage, so that the repair is repeated', async () => {
  const machine = new Machine();
  for (const state of [PLAIN, `${PLAIN}/repair`]) await machine.writePages(state);
  await expect(machine.wait(machine.migrate())).rejects.toThrow(CorruptionError);
});
