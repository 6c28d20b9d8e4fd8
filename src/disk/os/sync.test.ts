import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { afterEach, expect, it, vi } from 'vitest';
import { flushDriveCache, syncFolder } from './sync.js';

const PLATFORM = process.platform;
const setPlatform = (value: NodeJS.Platform): void => void Object.defineProperty(process, 'platform', { value });
afterEach(() => {
  setPlatform(PLATFORM);
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

/** Returns the modes of the handles that were synced. With `code`, every sync fails. */
function runOn(platform: NodeJS.Platform, code?: string): unknown[] {
  setPlatform(platform);
  const synced: unknown[] = [];
  vi.spyOn(fs, 'open').mockImplementation(async (_path, mode) => {
    const sync = async (): Promise<void> => {
      if (code !== undefined) throw Object.assign(new Error(code), { code });
      synced.push(mode);
    };
    return { sync, close: async () => {} } as never;
  });
  syncBuiltinESMExports();
  return synced;
}

it.each([
  ['linux', 'r'],
  ['darwin', 'r'],
  ['win32', 'r+'],
] as const)('%s syncs a folder through a handle of mode %s, and reports a failing disk', async (platform, mode) => {
  const synced = runOn(platform);
  await syncFolder('data');
  expect(synced).toEqual([mode]);
  runOn(platform, 'EIO');
  await expect(syncFolder('data')).rejects.toThrow('EIO');
});

it('only Windows may refuse to sync a folder', async () => {
  runOn('win32', 'EPERM');
  await expect(syncFolder('data')).resolves.toBeUndefined();
  runOn('linux', 'EPERM');
  await expect(syncFolder('data')).rejects.toThrow('EPERM');
});

it.each([
  ['linux', 0],
  ['darwin', 1],
  ['win32', 0],
] as const)('a synced write of LevelDB on %s takes %i more syncs', async (platform, count) => {
  const synced = runOn(platform);
  await flushDriveCache('data');
  expect(synced).toHaveLength(count);
});
