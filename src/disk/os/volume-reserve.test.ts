// The reserve on real files, with the free space of a small file system that another program shares.

import { existsSync, mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { MiB } from '../../constants/units.js';
import { limits } from '../../limits.js';
import { type Measure, VolumeReserve } from './volume-reserve.js';

const FILE_BYTES = MiB / 2;
const SIZE_BYTES = 64 * MiB;
/** A sixteenth of the file system. */
const FILES = 8;

let folder: string;
let other: { bytes: number; inodes: number };
let measurements: number;

const files = (): number => (existsSync(join(folder, 'reserve')) ? readdirSync(join(folder, 'reserve')).length : 0);
const measure: Measure = async () => {
  measurements++;
  const bavail = SIZE_BYTES - other.bytes - files() * FILE_BYTES;
  return { bsize: 1, blocks: SIZE_BYTES, bfree: bavail, bavail, files: 1_000, ffree: 1_000 - other.inodes - files() };
};
const fillUp = (): void => {
  other.bytes = SIZE_BYTES - files() * FILE_BYTES;
};

async function open(by = measure): Promise<VolumeReserve> {
  const volume = await VolumeReserve.open(folder, by);
  volume.waits = true;
  await volume.refill();
  return volume;
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-reserve-'));
  other = { bytes: 0, inodes: 0 };
  measurements = 0;
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(folder, { recursive: true });
});

it('releases only what a write needs, and takes it back when there is space again', async () => {
  const volume = await open();
  expect([files(), volume.shortage]).toEqual([FILES, undefined]);
  fillUp();
  await volume.refill();
  expect([files(), volume.shortage]).toEqual([FILES, `${folder}: the file system is out of space`]);
  await volume.admit(1_000, async () => expect(files()).toBe(FILES - 3));
  other.bytes = 0;
  await volume.refill();
  expect([files(), volume.shortage]).toEqual([FILES, undefined]);
});

it('syncs each file beyond the minimum, so that the kernel does not write a large reserve at once', async () => {
  writeFileSync(join(folder, 'data'), Buffer.alloc(6 * MiB));
  const writeFile = vi.spyOn(fs, 'writeFile');
  syncBuiltinESMExports();
  await open(async () => ({ bsize: MiB, blocks: 1_024, bfree: 900, bavail: 900, files: 0, ffree: 0 }));
  const synced = writeFile.mock.calls.map(([, , options]) => (options as { flush?: boolean }).flush);
  expect(synced).toEqual([...Array(16).fill(false), ...Array(8).fill(true)]);
});

it('stops growing when another program fills the disk meanwhile', async () => {
  const volume = await open((path) => {
    if (files() === 2) fillUp();
    return measure(path);
  });
  expect([files(), volume.shortage]).toEqual([2, expect.stringContaining('out of space')]);
});

it('reports a shortage before the disk is full, and ends it only with some more space', async () => {
  const volume = await open();
  const isShortWith = async (freeMiB: number): Promise<boolean> => {
    other.bytes = SIZE_BYTES - FILES * FILE_BYTES - freeMiB * MiB;
    await volume.refill();
    return volume.shortage !== undefined;
  };
  const found = [];
  for (const freeMiB of [4, 3.5, 4.5, 5]) found.push(await isShortWith(freeMiB));
  expect(found).toEqual([false, true, true, false]);
});

it('makes writes beyond the reserve wait, and starts them in order', async () => {
  const volume = await open();
  fillUp();
  await volume.refill();
  const started: number[] = [];
  const before = measurements;
  const writes = [10 * MiB, 1].map((bytes) => volume.admit(bytes, async () => void started.push(bytes)));
  await vi.waitUntil(() => measurements > before + 3, LONG_WAIT);
  expect([started, files()]).toEqual([[], 0]);
  other.bytes = 0;
  await Promise.all(writes);
  expect(started).toEqual([10 * MiB, 1]);
});

it("reports a shortage while there is still space for LevelDB's next flush", async () => {
  const volume = await open();
  await volume.admit(10 * MiB, async () => {});
  const found = [];
  for (const freeMiB of [14, 13.5]) {
    other.bytes = SIZE_BYTES - FILES * FILE_BYTES - freeMiB * MiB;
    await volume.refill();
    found.push(volume.shortage !== undefined);
  }
  expect(found).toEqual([false, true]);
});

it('creates a file again after ENOSPC, until it must not wait any more', async () => {
  const volume = await open();
  let attempts = 0;
  const create = async (): Promise<never> => {
    expect(volume.shortage !== undefined).toBe(attempts > 0);
    volume.waits = ++attempts < 2;
    throw Object.assign(new Error('full'), { code: 'ENOSPC' });
  };
  await expect(volume.retry(() => MiB, create)).rejects.toThrow('full');
  expect(attempts).toBe(2);
});

it('keeps space free for a flush of the earlier writes', async () => {
  const volume = await open();
  await volume.admit(10 * MiB, async () => {});
  fillUp();
  await volume.refill();
  await volume.admit(0, async () => expect(files()).toBe(FILES - 6));
});

it('releases no space for a flush from the second half, if another program takes whatever is released', async () => {
  // The reserve is 16 files on this larger file system.
  const volume = await open(async (path) => ({ ...(await measure(path)), blocks: 4 * SIZE_BYTES }));
  await volume.admit(10 * MiB, async () => {});
  const left = [files()];
  for (let i = 0; i < 3; i++) {
    fillUp();
    await volume.refill();
    await volume.admit(0, async () => void left.push(files()));
  }
  expect(left).toEqual([16, 6, 4, 2]);
});

it.each([
  ['the member', true],
  ['another program', false],
])('after %s took released space, covers a start: %s', async (_, isOwn) => {
  const volume = await open();
  fillUp();
  await volume.release(0);
  if (isOwn) writeFileSync(join(folder, 'table'), Buffer.alloc(MiB, 1));
  fillUp();
  await volume.refill();
  expect(volume.coversStart).toBe(isOwn);
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + limits.diskReleaseWatchedMs + 1);
  await volume.refill();
  expect(volume.coversStart).toBe(true);
});

it('sizes a new file by the volume, and by a shortage that has only just begun', async () => {
  const volume = await open();
  const create = () =>
    volume.retry(
      () => Math.max(MiB, volume.newFileBytesMax),
      async (bytes) => bytes,
    );
  expect(await create()).toBe(2 * MiB);
  fillUp();
  expect([await create(), volume.coversStart]).toEqual([MiB, true]);
});

it('counts the blocks that are kept for root only for root', async () => {
  const volume = await open(async () => ({ bsize: MiB, blocks: 10_000, bfree: 500, bavail: 0, files: 0, ffree: 0 }));
  expect(volume.shortage === undefined).toBe(process.geteuid?.() === 0);
});

it('names exhausted inodes, and releases its own', async () => {
  const volume = await open();
  other.inodes = 1_000 - FILES - 8;
  expect(await volume.release(0)).toBe(true);
  expect([files(), volume.shortage]).toEqual([FILES - 4, `${folder}: the file system is out of inodes`]);
});

it('finds the reserve of an earlier run, and replaces a file that a power failure cut short', async () => {
  await open();
  truncateSync(join(folder, 'reserve', '2'), 10);
  await open();
  fillUp();
  expect(await (await open()).release(3 * MiB)).toBe(true);
  expect(files()).toBe(0);
});

it('stays out of the way on a file system that reports no size', async () => {
  const volume = await open(async () => ({ bsize: 0, blocks: 0, bfree: 0, bavail: 0, files: 0, ffree: 0 }));
  expect([files(), volume.shortage, await volume.release(MiB)]).toEqual([0, undefined, true]);
});
