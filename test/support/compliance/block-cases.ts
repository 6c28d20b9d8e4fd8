import { CorruptionError } from '../../../src/errors.js';
import type { BlockPlace, BlockRun, OrderedStore } from '../../../src/runtime/ports.js';
import { type Case, holds, same, type TestWorld } from './world.js';

export const START: BlockPlace = { number: 0, offset: 0 };

/** The place after the first `count` of `blocks`. */
export const placeAfter = (blocks: readonly Uint8Array[], count = blocks.length): BlockPlace => ({
  number: count,
  offset: blocks.slice(0, count).reduce((sum, { length }) => sum + length, 0),
});

/** The blocks [from, to) of a file that consists of `blocks`. */
export const runOf = (file: string, blocks: readonly Uint8Array[], from = 0, to = blocks.length): BlockRun => ({
  file,
  ...placeAfter(blocks, from),
  lengths: blocks.slice(from, to).map(({ length }) => length),
});

const blocksOf = (...texts: string[]): Buffer[] => texts.map((text) => Buffer.from(text));
const BLOCKS = blocksOf('first', '', 'the third', 'x'.repeat(40_000), 'last');
const OTHERS = BLOCKS.map((block) => Buffer.alloc(block.length, 'o'));

async function readsAs(world: TestWorld, { files }: OrderedStore, run: BlockRun, blocks: Buffer[]): Promise<void> {
  const [found = []] = await world.wait(files.read([run]));
  for (const read of [found, files.readSync(run)]) {
    same(read.map(String), blocks.map(String), `blocks of ${run.file} from ${run.number}`);
    // The buffers are the caller's.
    for (const block of read) block.fill(0);
  }
}

async function isRefused(world: TestWorld, { files }: OrderedStore, run: BlockRun, what: string): Promise<void> {
  for (const read of [async () => files.readSync(run), () => files.read([run])]) {
    const error = await world.wait(read().catch((reason: unknown) => reason));
    holds(error instanceof CorruptionError && error.file.endsWith(`/${run.file}`), `${what}: ${error}`);
  }
}

/** Writes two files of the same shape, and lets `damage` change their stored bytes while the store is closed. */
async function damaged(world: TestWorld, damage: (one: Buffer, other: Buffer) => Buffer): Promise<OrderedStore> {
  const { disk } = world.machine();
  const path = world.path();
  const store = await world.wait(disk.openStore(path));
  await world.wait(store.files.append('1', START, BLOCKS));
  await world.wait(store.files.append('2', START, OTHERS));
  await world.wait(store.close());
  const [one, other] = [world.blockFile(store.path, '1'), world.blockFile(store.path, '2')];
  one.write(damage(one.read(), other.read()));
  return world.wait(disk.openStore(path));
}

export const blockCases: readonly Case[] = [
  {
    name: 'every run of appended blocks can be read, also after the store is reopened',
    async run(world) {
      const { disk } = world.machine();
      const path = world.path();
      const store = await world.wait(disk.openStore(path));
      same(await world.wait(store.files.list()), [], 'files of a new store');
      await world.wait(store.files.append('3-1-42', START, BLOCKS.slice(0, 2)));
      await world.wait(store.files.append('3-1-43', START, OTHERS));
      await readsAs(world, store, runOf('3-1-42', BLOCKS, 0, 2), BLOCKS.slice(0, 2));
      await world.wait(store.files.append('3-1-42', placeAfter(BLOCKS, 2), BLOCKS.slice(2, 4)));
      await world.wait(store.files.append('3-1-42', placeAfter(BLOCKS, 4), BLOCKS.slice(4)));
      await world.wait(store.close());
      const again = await world.wait(disk.openStore(path));
      same((await world.wait(again.files.list())).sort(), ['3-1-42', '3-1-43'], 'files');
      for (let from = 0; from < BLOCKS.length; from++) {
        for (let to = from + 1; to <= BLOCKS.length; to++)
          await readsAs(world, again, runOf('3-1-42', BLOCKS, from, to), BLOCKS.slice(from, to));
      }
      const both = await world.wait(again.files.read([runOf('3-1-43', OTHERS, 4), runOf('3-1-42', BLOCKS, 4)]));
      same(both.map(String), ['oooo', 'last'], 'two runs');
      const many = Array.from({ length: 200 }, (_, i) => runOf('3-1-42', BLOCKS, i % 3, 1 + (i % 3)));
      const expected = many.map(({ number }) => String(BLOCKS[number]));
      same((await world.wait(again.files.read(many))).map(String), expected, 'many runs');
      same(again.files.hasOldKey(runOf('3-1-42', BLOCKS, 0, 1)), false, 'old key');
      await world.wait(again.close());
    },
  },
  {
    name: 'a block of several MiB is read, and is found by a walk over its file',
    async run(world) {
      const store = await world.wait(world.machine().disk.openStore(world.path()));
      const blocks = blocksOf('a', 'b'.repeat(3_000_000), 'c'.repeat(400_000), 'd'.repeat(400_000));
      await world.wait(store.files.append('1', START, blocks));
      await readsAs(world, store, runOf('1', blocks), blocks);
      same((await world.wait(store.files.intactBlocks('1'))).map(String), blocks.map(String), 'walk');
      await world.wait(store.close());
    },
  },
  {
    name: 'a block file can be replaced, removed, and created again while its removal is pending',
    async run(world) {
      const store = await world.wait(world.machine().disk.openStore(world.path()));
      const { files } = store;
      for (const file of ['1', '2', '3']) await world.wait(files.append(file, START, BLOCKS));
      await readsAs(world, store, runOf('1', BLOCKS), BLOCKS);
      await world.wait(files.append('1', START, OTHERS.slice(0, 1)));
      await readsAs(world, store, runOf('1', OTHERS, 0, 1), OTHERS.slice(0, 1));
      await isRefused(world, store, runOf('1', BLOCKS, 4), 'a block of the replaced file');
      await world.wait(Promise.all([files.remove(['9', '2', '3']), files.append('3', START, OTHERS)]));
      same((await world.wait(files.list())).sort(), ['1', '3'], 'files');
      await isRefused(world, store, runOf('2', BLOCKS), 'a removed file');
      await readsAs(world, store, runOf('3', OTHERS), OTHERS);
      await world.wait(store.close());
    },
  },
  {
    name: 'a read at a wrong place or with a wrong length is refused',
    async run(world) {
      const store = await world.wait(world.machine().disk.openStore(world.path()));
      await world.wait(store.files.append('1', START, blocksOf('12345678', '12345678')));
      await isRefused(world, store, { file: '1', number: 0, offset: 0, lengths: [9] }, 'too long');
      await isRefused(world, store, { file: '1', number: 0, offset: 0, lengths: [7] }, 'too short');
      await isRefused(world, store, { file: '1', number: 0, offset: 16, lengths: [8] }, 'wrong number');
      await isRefused(world, store, { file: '1', number: 2, offset: 16, lengths: [8] }, 'beyond the end');
      await world.wait(store.close());
    },
  },
  {
    name: 'block files count as used bytes, and are removed with their store',
    async run(world) {
      const { disk } = world.machine();
      for (const remove of [(path: string) => disk.removeStore(path), (path: string) => disk.clear(path)]) {
        const path = world.path();
        const store = await world.wait(disk.openStore(path));
        await world.wait(store.files.append('1', START, BLOCKS));
        await world.wait(store.close());
        holds((await world.wait(disk.usedBytes(path))) > 40_000, 'used bytes');
        await world.wait(remove(path));
        same(await world.wait(disk.exists(path)), false, 'the folder exists');
      }
    },
  },
];

/** Cases that change the stored bytes of a block file. */
export const blockDamageCases: readonly Case[] = [
  {
    name: 'a flipped bit in the length, checksum or content of a block is detected, and spares the other blocks',
    async run(world) {
      for (const at of [0, 3, 5, 10]) {
        const store = await damaged(world, (one) => one.fill((one[at] as number) ^ 4, at, at + 1));
        await isRefused(world, store, runOf('1', BLOCKS, 0, 1), `byte ${at}`);
        await readsAs(world, store, runOf('1', BLOCKS, 1), BLOCKS.slice(1));
        await world.wait(store.close());
      }
    },
  },
  {
    name: 'a truncated block file keeps its complete blocks',
    async run(world) {
      const store = await damaged(world, (one) => one.subarray(0, -1));
      await isRefused(world, store, runOf('1', BLOCKS, 4), 'the last block');
      await readsAs(world, store, runOf('1', BLOCKS, 0, 4), BLOCKS.slice(0, 4));
      same((await world.wait(store.files.intactBlocks('1'))).length, 4, 'intact blocks');
      await world.wait(store.close());
    },
  },
  {
    name: 'a block file with the content of another one is detected',
    async run(world) {
      const store = await damaged(world, (_, other) => other);
      for (let i = 0; i < BLOCKS.length; i++) await isRefused(world, store, runOf('1', BLOCKS, i, i + 1), `block ${i}`);
      await world.wait(store.close());
    },
  },
];
