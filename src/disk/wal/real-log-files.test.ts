import fs, {
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { type FileHandle, open as openFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import type { DiskLog } from '../../runtime/ports.js';
import { RealDisk } from '../real-disk.js';
import { openFileLog } from './file-log.js';
import type { LogFolder, UsedFile } from './log-files.js';
import { RealLogFolder } from './real-log-files.js';

const SECTOR = 512;
const BATCH = 300_000;
/** Sectors that one batch occupies in a log file, including the last word of each sector, which identifies the batch. */
const BATCH_SECTORS = Math.ceil((BATCH + 48) / 4 / 127);
const MiB = 1024 * 1024;

const PLATFORM = process.platform;
const runOn = (value: NodeJS.Platform): void => void Object.defineProperty(process, 'platform', { value });

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-log-files-'));
});
afterEach(() => {
  vi.restoreAllMocks();
  runOn(PLATFORM);
  syncBuiltinESMExports();
  rmSync(folder, { recursive: true, force: true });
});

const logFile = (number: number): string => join(folder, `00000${number}.segment`);

async function open(): Promise<{ log: DiskLog; found: number[] }> {
  const found: number[] = [];
  const log = await new RealDisk().openLog(folder, (_, batch) => found.push(batch));
  return { log, found };
}

const append = (log: DiskLog, data: Buffer, sync = true): Promise<void> =>
  new Promise((resolve, reject) => log.append(data, sync, (error) => (error ? reject(error) : resolve())));

/** Writes three batches to each of the first two log files, and one to the third. */
async function fill(): Promise<void> {
  const { log } = await open();
  for (let i = 1; i <= 7; i++) await append(log, Buffer.alloc(BATCH, i));
  await log.close();
}

function write(file: string, at: number, bytes: Uint8Array): void {
  const opened = openSync(file, 'r+');
  writeSync(opened, bytes, 0, bytes.length, at);
  closeSync(opened);
}

/** The offset of the batch at position `place` in its log file. */
const begin = (place: number): number => place * BATCH_SECTORS * SECTOR;
const zeros = Buffer.alloc(SECTOR);

/** Returns a live set of the files that have unsynced data. O_DSYNC counts as a sync only on Linux. */
function watchSyncs(): ReadonlySet<string> {
  const behind = new Set<string>();
  const opened = new Map<number, { readonly path: string; readonly syncs: boolean }>();
  const real = { openSync: fs.openSync, write: fs.write, fdatasync: fs.fdatasync };
  vi.spyOn(fs, 'openSync').mockImplementation((path, flags, mode) => {
    const file = real.openSync(path, flags, mode);
    opened.set(file, {
      path: String(path),
      syncs: process.platform === 'linux' && (Number(flags) & constants.O_DSYNC) !== 0,
    });
    return file;
  });
  vi.spyOn(fs, 'write').mockImplementation(((file: number, ...rest: unknown[]) => {
    const { path = '', syncs = false } = opened.get(file) ?? {};
    if (!syncs) behind.add(path);
    (real.write as (...all: unknown[]) => void)(file, ...rest);
  }) as never);
  vi.spyOn(fs, 'fdatasync').mockImplementation((file, done) =>
    real.fdatasync(file, (error) => {
      behind.delete(opened.get(file)?.path ?? '');
      done(error);
    }),
  );
  // Apply the mocks to named imports too.
  syncBuiltinESMExports();
  return behind;
}

describe('a log in files', () => {
  it.each(['linux', 'darwin', 'win32'] as const)(
    'makes a synced batch and all earlier ones durable: %s',
    async (platform) => {
      runOn(platform);
      const behind = watchSyncs();
      const { log } = await open();
      for (const sync of [false, true, false, true, true]) {
        await append(log, Buffer.alloc(BATCH), sync);
        expect([...behind]).toEqual(sync ? [] : [logFile(1)]);
      }
      expect(log.segments.length).toBe(2);
      await log.close();
    },
  );

  it('makes the name of a new log file durable before a batch in it is acknowledged', async () => {
    const any = await openFile(folder, 'r');
    const handles: FileHandle = Object.getPrototypeOf(any);
    await any.close();
    const { sync } = handles;
    let durable: string[] = [];
    vi.spyOn(handles, 'sync').mockImplementation(async function (this: FileHandle) {
      const names = (await this.stat()).isDirectory() ? readdirSync(folder) : undefined;
      await sync.call(this);
      durable = names?.map((name) => join(folder, name)) ?? durable;
    });
    const { log } = await open();
    while (log.segments.length < 3) {
      await append(log, Buffer.alloc(BATCH));
      expect(durable).toContain(logFile(log.segments.length));
    }
    await log.close();
  });

  it('keeps few files open, however many log files it reads and writes', async () => {
    const opened = new Set<number>();
    let most = 0;
    const real = { openSync: fs.openSync, closeSync: fs.closeSync };
    vi.spyOn(fs, 'openSync').mockImplementation((...args) => {
      const file = real.openSync(...args);
      most = Math.max(most, opened.add(file).size);
      return file;
    });
    vi.spyOn(fs, 'closeSync').mockImplementation((file) => {
      opened.delete(file);
      real.closeSync(file);
    });
    syncBuiltinESMExports();
    const small = (): LogFolder =>
      Object.defineProperties(new RealLogFolder(folder, true), {
        lengthMin: { value: 2 * SECTOR },
        lengthMax: { value: 2 * SECTOR },
      });
    const batches = Array.from({ length: 40 }, (_, i) => i + 1);
    const log = await openFileLog(small(), 1, () => {});
    for (const batch of batches) {
      const written = append(log, Buffer.alloc(SECTOR + 100, batch), batch % 3 > 0);
      for (let old = 1; old < batch; old++) expect(log.read(old)[0]).toBe(old);
      await written;
    }
    expect(log.segments).toHaveLength(batches.length);
    await log.close();
    const found: number[] = [];
    await (await openFileLog(small(), 2, (_, batch) => found.push(batch))).close();
    expect([found, opened.size]).toEqual([batches, 0]);
    expect(most).toBeLessThanOrEqual(16);
  });

  it('writes its last batch again when it is opened, because a failed sync may have left that only in the cache', async () => {
    const { log } = await open();
    for (const text of ['first', 'second']) await append(log, Buffer.from(text));
    await log.close();
    const write = vi.spyOn(fs, 'write');
    syncBuiltinESMExports();
    await (await open()).log.close();
    expect(write.mock.calls.map((args: unknown[]) => args.slice(3, 5))).toEqual([[SECTOR, SECTOR]]);
  });

  it('rejects all appends after a failed write, by the event loop or by a thread', async () => {
    // Make the disk look fast: after a slow write, threads would write small batches too.
    vi.spyOn(performance, 'now').mockReturnValue(1);
    for (const [by, bytes] of [['writeSync', 10] as const, ['write', BATCH] as const]) {
      const { log } = await open();
      vi.spyOn(fs, by).mockImplementationOnce(((...args: unknown[]) => {
        const error = new Error('no space');
        if (by === 'writeSync') throw error;
        (args.at(-1) as (error: Error) => void)(error);
      }) as never);
      syncBuiltinESMExports();
      await expect(append(log, Buffer.alloc(bytes))).rejects.toThrow('no space');
      await expect(append(log, Buffer.from('more'))).rejects.toThrow('no space');
      await log.close();
    }
  });

  it('writes a small batch after the current tick, and completes a partial write', async () => {
    // Make the disk look fast.
    vi.spyOn(performance, 'now').mockReturnValue(1);
    const { log } = await open();
    await append(log, Buffer.from('first'));
    const real = fs.writeSync;
    const half = (file: number, data: Uint8Array, from: number, bytes: number, at: number): number =>
      real(file, data, from, bytes >> 1, at);
    const written = vi.spyOn(fs, 'writeSync').mockImplementationOnce(half as never);
    syncBuiltinESMExports();
    const done = append(log, Buffer.alloc(1_000, 'x'));
    expect(written).not.toHaveBeenCalled();
    await done;
    expect(written).toHaveBeenCalledTimes(2);
    await log.close();
    const again = await open();
    expect(again.found).toEqual([1, 2]);
    await again.log.close();
  });

  it('ends before a batch that a power failure has torn', async () => {
    await fill();
    write(logFile(3), begin(0) + 5 * SECTOR, zeros);
    const { log, found } = await open();
    expect([found, log.next]).toEqual([[1, 2, 3, 4, 5, 6], 7]);
    await append(log, Buffer.from('again'));
    await log.close();
    const again = await open();
    expect(again.found).toEqual([1, 2, 3, 4, 5, 6, 7]);
    await again.log.close();
  });

  it('finds its end among stale bytes in a reused log file', async () => {
    const { log } = await open();
    for (let i = 1; i <= 40; i++) {
      await append(log, Buffer.alloc(BATCH, i));
      log.release(i - 1);
    }
    await log.close();
    expect(readdirSync(folder).length).toBeLessThan(6);
    const { log: again, found } = await open();
    expect([found.includes(39), found.at(-1), again.next]).toEqual([true, 40, 41]);
    await again.close();
  });

  it('removes surplus log files one at a time, stops when it is closed, and resumes after the next start', async () => {
    const { log } = await open();
    while (log.segments.length < 7) await append(log, Buffer.alloc(3 * BATCH));
    const removals: (() => void)[] = [];
    for (const { file } of (log as unknown as { segments: UsedFile[] }).segments) {
      const remove = file.remove.bind(file);
      vi.spyOn(file, 'remove').mockImplementation(() => remove().then(() => new Promise((go) => removals.push(go))));
    }
    const files = (): number => readdirSync(folder).filter((name) => name.endsWith('.segment')).length;
    const before = files();
    log.release(log.next);
    await append(log, Buffer.from('more'));
    for (const count of [1, 2]) {
      await vi.waitFor(() => expect(removals).toHaveLength(count), LONG_WAIT);
      expect(files()).toBe(before - count);
      if (count === 2) await log.close();
      removals.at(-1)?.();
    }
    const { log: again } = await open();
    expect([files(), again.next]).toEqual([before - 2, log.next]);
    await append(again, Buffer.from('more'));
    // The active log file and two free ones.
    await vi.waitFor(() => expect(files()).toBe(3), LONG_WAIT);
    await again.close();
  });

  it('syncs a new log file once if a batch waits for it, and in pieces otherwise', async () => {
    const { log } = await open();
    const any = await openFile(folder, 'r');
    const handles: FileHandle = Object.getPrototypeOf(any);
    await any.close();
    const { sync } = handles;
    const syncedMiB: number[] = [];
    vi.spyOn(handles, 'sync').mockImplementation(async function (this: FileHandle) {
      const stats = await this.stat();
      if (stats.isFile()) syncedMiB.push(Math.floor(stats.size / MiB));
      return sync.call(this);
    });
    // This batch fills its log file, so the next log file is prepared with the same size.
    await append(log, Buffer.alloc(3 * MiB));
    await log.close();
    expect(syncedMiB).toEqual([3, 1, 2, 3, 3]);
  });

  it('leaves no partial file if a log file cannot be created', async () => {
    const taken = logFile(1);
    mkdirSync(taken);
    await expect(new RealLogFolder(folder, false).create(MiB)).rejects.toThrow();
    expect(readdirSync(folder).map((name) => join(folder, name))).toEqual([taken]);
  });

  it.each<[what: string, damage: () => void, file: number, at: number]>([
    ['a bit of the last batch', () => write(logFile(3), 1_000, Buffer.from([9])), 3, 0],
    ['the header of the last batch', () => write(logFile(3), 14, Buffer.from([0])), 3, 0],
    ['a bit in the middle', () => write(logFile(1), begin(1) + 1_000, Buffer.from([9])), 1, begin(1)],
    ['a sector in the middle', () => write(logFile(2), begin(1), zeros), 2, begin(1)],
    ['a sector of the second-to-last batch', () => write(logFile(2), begin(2), zeros), 2, begin(2)],
    ['the first sector of a log file', () => write(logFile(2), 0, zeros), 1, begin(3)],
    ['a missing log file', () => rmSync(logFile(2)), 1, begin(3)],
    ['a missing first log file', () => rmSync(logFile(1)), 0, -1],
    ['an emptied last log file', () => truncateSync(logFile(3), 0), 3, 0],
    ['a last log file that ends within a header', () => truncateSync(logFile(3), 10), 3, 10],
    ['a last log file that ends within a sector', () => truncateSync(logFile(3), MiB + 10), 3, MiB + 10],
    ['a truncated log file', () => truncateSync(logFile(1), MiB / 2), 1, begin(1)],
  ])('reports the location of corruption: %s', async (_, damage, file, at) => {
    await fill();
    damage();
    const contents = (): number[] => readdirSync(folder).map((name) => crc32(readFileSync(join(folder, name))));
    const before = contents();
    await expect(open()).rejects.toMatchObject({
      name: 'CorruptionError',
      file: file === 0 ? folder : logFile(file),
      offset: at,
    });
    expect(contents()).toEqual(before);
  });
});

it('does not open a log whose last batch changes between its replay and its rewrite', async () => {
  await fill();
  const evict = (_: Uint8Array, batch: number): void => {
    if (batch === 7) write(logFile(3), 8 * SECTOR, Buffer.alloc(8 * SECTOR));
  };
  await expect(new RealDisk().openLog(folder, evict)).rejects.toThrow('changed while it was being opened');
  const { log, found } = await open();
  await log.close();
  expect(found).toEqual([1, 2, 3, 4, 5, 6]);
});
