import { appendFileSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { removeFolder, temporaryFolder } from '../../../test/support/harness/cleanup.js';
import { backgroundWrites } from '../os/thread-pool.js';
import { LevelFiles } from './background-io.js';
import { openLevel } from './level-store.js';

const KiB = 1024;
const MANY = 65_536;

let folder: string;
let files: LevelFiles | undefined;

beforeEach(() => {
  folder = temporaryFolder('level-files');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
});

afterEach(async () => {
  await files?.close();
  vi.useRealTimers();
  vi.restoreAllMocks();
  removeFolder(folder);
});

function written(sync: boolean, openFiles: number): LevelFiles {
  files = new LevelFiles(folder, sync, openFiles);
  files.written();
  return files;
}

async function spyOnSyncs() {
  const any = await open(folder, 'r');
  await any.close();
  return vi.spyOn(Object.getPrototypeOf(any) as FileHandle, 'datasync');
}

/** Triggers the next poll, and waits until it has finished. */
async function nextPoll(): Promise<void> {
  const poll = vi.spyOn(LevelFiles.prototype, 'poll');
  poll.mockClear();
  await vi.advanceTimersByTimeAsync(1_000);
  await poll.mock.results[0]?.value;
  await new Promise(setImmediate);
}

const grow = (name: string, kib: number): void => appendFileSync(join(folder, name), Buffer.alloc(kib * KiB));

describe('the newest log', () => {
  it.each([
    ['is synced in pieces while it grows slowly', true, [100, 100, 100, 100, 300], [0, 0, 1, 1, 2]],
    ['is left alone once it has grown quickly', true, [300, 100, 3_000, 300], [0, 1, 1, 1]],
    ['is not synced when syncing is disabled', false, [300, 300], [0, 0]],
  ])('%s', async (_, sync, growths, syncs) => {
    const synced = await spyOnSyncs();
    grow('999999.log', 500);
    written(sync, MANY);
    const seen: number[] = [];
    for (const kib of growths) {
      grow('1000000.log', kib);
      await nextPoll();
      seen.push(synced.mock.calls.length);
    }
    expect(seen).toEqual(syncs);
  });

  it('fails the next synced write of its store if a background sync failed', async () => {
    const store = await openLevel(folder, { compression: false });
    (await spyOnSyncs()).mockRejectedValueOnce(new Error('EIO'));
    const put = (sync: boolean): Promise<void> => {
      const batch = store.batch();
      batch.put(Buffer.from('k'), Buffer.alloc(300 * KiB));
      return batch.write({ sync });
    };
    await put(false);
    await nextPoll();
    await nextPoll();
    await expect(put(true)).rejects.toThrow('EIO');
    await store.close();
  });

  it('does not count as synced after a failed sync, even if the next one would succeed', async () => {
    (await spyOnSyncs()).mockRejectedValueOnce(new Error('EIO'));
    const one = written(true, MANY);
    for (let i = 0; i < 3; i++) {
      grow('000003.log', 300);
      await nextPoll();
    }
    await expect(one.checkSyncs()).rejects.toThrow('EIO');
  });

  it('does not deadlock writes that occupy all the background write slots while a background sync waits for one', async () => {
    const synced = await spyOnSyncs();
    grow('000003.log', 300);
    const one = written(true, MANY);
    await nextPoll();
    let goOn = (): void => {};
    const isQueued = new Promise<void>((resolve) => {
      goOn = resolve;
    });
    const write = async (): Promise<string> => {
      await isQueued;
      // Time out, so that a test failure does not leave the background write slots occupied.
      const stuck = new Promise<string>((resolve) => setImmediate(resolve, 'stuck'));
      return Promise.race([one.checkSyncs().then(() => 'done'), stuck]);
    };
    const writes = [backgroundWrites.run(write), backgroundWrites.run(write)];
    const run = backgroundWrites.run.bind(backgroundWrites);
    vi.spyOn(backgroundWrites, 'run').mockImplementationOnce((work) => {
      goOn();
      return run(work);
    });
    await nextPoll();
    expect(await Promise.all(writes)).toEqual(['done', 'done']);
    expect(synced).toHaveBeenCalledOnce();
  });
});

describe.runIf(process.platform === 'linux')('open files', () => {
  function opened(): string[] {
    const paths = readdirSync('/proc/self/fd').map((fd) => {
      try {
        return readlinkSync(`/proc/self/fd/${fd}`);
      } catch {
        return '';
      }
    });
    return paths
      .filter((path) => path.includes(`${basename(folder)}/`))
      .map((path) => basename(path))
      .sort();
  }

  const make = (...names: string[]): void => {
    for (const name of names) writeFileSync(join(folder, name), '');
  };

  it('are logs and tables until the poll after their removal, and never LOCK, since closing it would release the lock', async () => {
    make('000003.log', '000004.ldb', '000005.ldb', 'LOCK', 'LOG', 'MANIFEST-000002');
    written(true, MANY);
    await nextPoll();
    rmSync(join(folder, '000004.ldb'));
    expect(opened()).toEqual(['000003.log', '000004.ldb (deleted)', '000005.ldb']);
    await nextPoll();
    expect(opened()).toEqual(['000003.log', '000005.ldb']);
  });

  it.each([
    [MANY, 129, '1073.ldb'],
    [4_096, 1, '9.log'],
  ])('are bounded: with an open-file limit of %d there are %d', async (limit, count, first) => {
    make('9.log', ...Array.from({ length: 200 }, (_, i) => `${1_001 + i}.ldb`));
    written(true, limit);
    await nextPoll();
    expect(opened()).toHaveLength(count);
    expect(opened()[0]).toBe(first);
  });

  it('are all closed, and no timer runs, while the store receives no writes', async () => {
    make('000004.ldb');
    const one = written(true, MANY);
    for (let i = 0; i < 10; i++) await nextPoll();
    expect([opened(), vi.getTimerCount()]).toEqual([[], 0]);
    one.written();
    await nextPoll();
    expect(opened()).toEqual(['000004.ldb']);
  });

  it('are all closed if the store is closed during a poll', async () => {
    const store = await openLevel(folder);
    store.batch();
    vi.advanceTimersByTime(1_000);
    await store.close();
    expect([opened(), vi.getTimerCount()]).toEqual([[], 0]);
  });
});
