import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { placeAfter, runOf, START } from '../../../test/support/compliance/block-cases.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { limits } from '../../limits.js';
import type { OrderedStore } from '../../runtime/ports.js';
import { StoreWrites } from '../leveldb/write-order.js';
import { copyStoppedFolder } from '../os/member-copy.js';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { RealDisk } from '../real-disk.js';
import { BlockScrub } from './block-scrub.js';
import { Descriptors } from './descriptors.js';
import { FramedFiles } from './framed-files.js';
import { LoopReads } from './inline-reads.js';
import { RealFiles } from './real-files.js';

const MiB = 1024 * 1024;
const BLOCKS = [Buffer.from('first'), Buffer.from('second')];
const disk = new RealDisk(false);
let root: string;
let folder: string;
let cleanups: (() => Promise<unknown>)[];

beforeEach(async () => {
  root = await temporaryFolder('blocks-');
  folder = join(root, 'state');
  cleanups = [];
});
afterEach(async () => {
  vi.useRealTimers();
  for (const cleanup of cleanups) await cleanup();
  await removeFolder(root);
});

const pathOf = (file: string): string => join(folder, 'segments', file);

async function open(onDamage?: (error: Error) => void): Promise<OrderedStore> {
  const store = await disk.openStore(folder, onDamage && { onDamage });
  cleanups.push(() => store.close());
  return store;
}

function framed(sync = false, loop?: LoopReads): { raw: RealFiles; files: FramedFiles } {
  const raw = new RealFiles(folder, sync, undefined, loop);
  cleanups.push(() => raw.close());
  return { raw, files: new FramedFiles(raw, new StoreWrites(async () => {})) };
}

describe('a store', () => {
  it('has no folder for block files before the first append', async () => {
    const { files } = await open();
    await files.remove(['1']);
    expect([await files.list(), existsSync(pathOf(''))]).toEqual([[], false]);
  });

  it('writes frames in a stable format', async () => {
    await (await open()).files.append('3-1-42', START, BLOCKS);
    expect(readFileSync(pathOf('3-1-42')).toString('hex')).toBe(
      '050000002a89587a6669727374060000002147d71e7365636f6e64',
    );
  });

  it('rejects all writes after a failed append', async () => {
    const store = await open();
    writeFileSync(join(folder, 'segments'), '');
    const error = await store.files.append('1', START, BLOCKS).catch((reason: Error) => reason);
    expect(error).toBeInstanceOf(Error);
    rmSync(join(folder, 'segments'));
    await expect(store.files.append('2', START, BLOCKS)).rejects.toBe(error);
    await expect(store.batch().write({ sync: true })).rejects.toBe(error);
  });

  it('follows its block files in the used bytes', async () => {
    const { files } = await open();
    const used = (): Promise<number> => disk.usedBytes(join(folder, 'segments'));
    await files.append('1', START, BLOCKS.slice(0, 1));
    writeFileSync(pathOf('2'), 'earlier');
    expect(await used()).toBe(13 + 7);
    await files.append('1', placeAfter(BLOCKS, 1), BLOCKS.slice(1));
    await files.remove(['2']);
    expect(await used()).toBe(13 + 14);
  });

  it('is not created anew if only its block files are left', async () => {
    await framed().files.append('1', START, BLOCKS);
    expect(await disk.hasStore(folder)).toBe(true);
    await expect(open()).rejects.toMatchObject({ name: 'CorruptionError', file: join(folder, 'CURRENT') });
  });

  it('is copied with its block files', async () => {
    await framed().files.append('1', START, BLOCKS);
    await copyStoppedFolder(root, join(root, 'copy'));
    expect(readFileSync(join(root, 'copy/state/segments/1'))).toEqual(readFileSync(pathOf('1')));
  });
});

describe('the scrub', () => {
  it.each([
    ['a flipped bit', (file: string) => writeFileSync(file, readFileSync(file).fill(0x72, 22, 23))],
    ['a truncation between two blocks', (file: string) => truncateSync(file, 13)],
    ['a missing file', (file: string) => rmSync(file)],
  ])('reports %s, and so does every start until the file is restored', async (_, damage) => {
    const first = await open();
    await first.files.append('1', START, BLOCKS);
    await first.close();
    const intact = readFileSync(pathOf('1'));
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const reported: Error[] = [];
    const store = await open((error) => reported.push(error));
    store.files.declare('1', placeAfter(BLOCKS));
    // The read leaves a descriptor in the cache.
    store.files.readSync(runOf('1', BLOCKS));
    damage(pathOf('1'));
    // The report is repeated for a listener that was not ready.
    while (reported.length < 2) {
      vi.advanceTimersToNextTimer();
      await new Promise(setImmediate);
    }
    const error = { name: 'CorruptionError', file: pathOf('1') };
    expect(reported).toMatchObject([error, error]);
    await store.close();
    await expect(open()).rejects.toMatchObject(error);
    writeFileSync(pathOf('1'), intact);
    await open();
    expect(readdirSync(pathOf(''))).toEqual(['1']);
  });

  it('accepts a torn tail, and a file that is removed or replaced while it is verified', async () => {
    const { files } = framed();
    for (const file of ['1', '2', '3']) await files.append(file, START, BLOCKS);
    writeFileSync(pathOf('1'), 'torn', { flag: 'a' });
    const verified = Promise.all(['1', '2', '3'].map((file) => files.verify(file)));
    const changed = Promise.all([files.remove(['2']), files.append('3', START, [])]);
    rmSync(pathOf('2'));
    truncateSync(pathOf('3'));
    await expect(verified).resolves.toHaveLength(3);
    await changed;
  });

  it('reads a bounded amount in each round, and rests between passes', async () => {
    const { files } = framed();
    for (const file of ['1', '2', '3']) await files.append(file, START, [Buffer.alloc(4 * MiB)]);
    const verify = vi.spyOn(files, 'verify');
    const scrub = new BlockScrub(files);
    const counts: number[] = [];
    for (const round of [1, 2, limits.scrubRestRounds, 1 + limits.scrubRestRounds]) {
      expect(await scrub.round(round, () => false)).toBeUndefined();
      counts.push(verify.mock.calls.length);
    }
    expect(counts).toEqual([2, 3, 3, 5]);
  });
});

describe('an asynchronous read', () => {
  /** Reads 12 runs. An inline read takes the time that `msOf` gives for it. Returns the inline reads of each tick. */
  async function inlineReads(msOf: (count: number) => number): Promise<number[]> {
    let [nowMs, count] = [0, 0];
    const loop = new LoopReads(() => nowMs);
    const { raw, files } = framed(false, loop);
    await files.append('1', START, BLOCKS);
    const ticks = [0];
    const [readSync, nextTick] = [raw.readSync.bind(raw), loop.nextTick.bind(loop)];
    loop.nextTick = () => nextTick().then(() => void ticks.push(0));
    raw.readSync = (span) => {
      nowMs += msOf(count++);
      ticks.push((ticks.pop() as number) + 1);
      return readSync(span);
    };
    const runs = Array.from({ length: 12 }, (_, i) => runOf('1', BLOCKS, i % 2, 1 + (i % 2)));
    expect(await files.read(runs)).toEqual(runs.map(({ number }) => [BLOCKS[number]]));
    return ticks;
  }

  it('yields first, and again whenever it has used a millisecond', async () => {
    expect(await inlineReads(() => 0.25)).toEqual([0, 4, 4, 4]);
  });

  it('moves to the thread pool after a slow read', async () => {
    expect(await inlineReads((count) => (count === 1 ? 5 : 0))).toEqual([0, 2]);
  });

  it.each([
    [[5], true],
    [[5, 0, 5], false],
    [[25], false],
  ])('after many fast reads and reads of %j ms, stays on the event loop: %s', (durations, stays) => {
    let nowMs = 0;
    const loop = new LoopReads(() => nowMs);
    for (const ms of [...Array<number>(16).fill(0), ...durations]) loop.run(100, () => (nowMs += ms));
    expect(loop.shouldReadOnLoop(100)).toBe(stays);
  });

  it('returns to the event loop after a multiple of the slow read', () => {
    let nowMs = 0;
    const loop = new LoopReads(() => nowMs);
    loop.run(100, () => (nowMs += 5));
    nowMs = 104;
    expect(loop.shouldReadOnLoop(100)).toBe(false);
    nowMs = 105;
    expect([loop.shouldReadOnLoop(100), loop.shouldReadOnLoop(2 * MiB)]).toEqual([true, false]);
  });
});

it('a removal that fails for one file removes the others, and names that file', async () => {
  const { files } = framed();
  for (const file of ['1', '3']) await files.append(file, START, BLOCKS);
  // Not even root can unlink a folder.
  mkdirSync(pathOf('2'));
  await expect(files.remove(['1', '2', '3'])).rejects.toThrow(pathOf('2'));
  expect(readdirSync(pathOf(''))).toEqual(['2']);
});

it('removals rest after each 8 MiB, and end when the store is closed', async () => {
  const { raw, files } = framed(true);
  const names = ['1', '2', '3', '4', '5'];
  await files.append('0', START, []);
  for (const file of names) {
    writeFileSync(pathOf(file), '');
    truncateSync(pathOf(file), 4 * MiB);
  }
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const removed = files.remove(names);
  while (vi.getTimerCount() === 0) await new Promise(setImmediate);
  await raw.close();
  vi.advanceTimersToNextTimer();
  await removed;
  expect((await files.list()).sort()).toEqual(['0', '3', '4', '5']);
});

it.runIf(process.platform === 'linux')('the least recently used descriptor is closed once it has no user', async () => {
  for (const file of ['1', '2', '3', '4']) writeFileSync(join(root, file), file);
  const targetOf = (fd: string): string => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`);
    } catch {
      return '';
    }
  };
  const opened = (): string[] =>
    readdirSync('/proc/self/fd')
      .map(targetOf)
      .flatMap((path) => (path.startsWith(root) ? path.slice(-1) : []))
      .sort();
  const descriptors = new Descriptors(root, 0, 2);
  const used = await descriptors.acquire('1');
  for (const file of ['2', '3', '2', '4']) descriptors.release(descriptors.acquireSync(file));
  await expect.poll(opened, LONG_WAIT).toEqual(['1', '2', '4']);
  expect(readFileSync(used.fd, 'utf8')).toBe('1');
  descriptors.release(used);
  descriptors.forgetAll();
  await expect.poll(opened, LONG_WAIT).toEqual([]);
});
