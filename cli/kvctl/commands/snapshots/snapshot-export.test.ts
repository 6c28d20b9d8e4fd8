// Node.js ends the process when it collects a file handle that was not closed.

import fs, { type FileHandle } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SnapshotBlock, SnapshotHead } from '../../../../proto/gen/snapshot.js';
import { encodeEtcdSnapshot } from '../../../../src/backup/etcd/export.js';
import { fileSpool } from '../../../../src/backup/etcd/spool.js';
import { RandomAccessFile } from '../../../../src/disk/random-access-file.js';
import type { Context } from '../../context.js';
import { exportSnapshot } from './snapshot-export.js';

vi.mock('../../process/signals.js', () => ({ untilInterrupted: () => new AbortController().signal }));
vi.mock('../../text.js', async (original) => ({ ...(await original<object>()), write: () => {} }));

const context = {
  global: { writeOut: 'json' },
  options: () => ({ encryptionKeyFile: '', rootPasswordFile: '', disableAuth: false }),
} as unknown as Context;

async function writeEtcdSnapshot(folder: string): Promise<string> {
  async function* blocks(): AsyncGenerator<SnapshotBlock> {
    yield { ...SnapshotBlock.empty(), head: { ...SnapshotHead.empty(), revision: 1 } };
  }
  const openSpool = async () => fileSpool(await RandomAccessFile.temporary(folder, 'spool'));
  const path = join(folder, 'etcd.db');
  await fs.writeFile(path, encodeEtcdSnapshot(blocks(), { openSpool }));
  return path;
}

/** Fails the file operation with this number. Returns the number of operations, and the files that were opened. */
function failOperation(failing: number): { count: number; handles: FileHandle[] } {
  const seen = { count: 0, handles: [] as FileHandle[] };
  function intercept(owner: object, name: string, onResult?: (result: FileHandle) => void): void {
    const original = Reflect.get(owner, name).bind(owner);
    vi.spyOn(owner as Record<string, (...args: unknown[]) => unknown>, name).mockImplementation(async (...args) => {
      if (++seen.count === failing) throw Object.assign(new Error('i/o error'), { code: 'EIO', syscall: name });
      const result = await original(...args);
      onResult?.(result);
      return result;
    });
  }
  for (const name of ['stat', 'unlink', 'rename']) intercept(fs, name);
  intercept(fs, 'open', (handle) => {
    seen.handles.push(handle);
    for (const name of ['stat', 'read', 'write', 'writeFile', 'sync']) intercept(handle, name);
  });
  syncBuiltinESMExports();
  return seen;
}

it('closes its files, whichever file operation fails', async () => {
  const folder = await fs.mkdtemp(join(tmpdir(), 'hexkeep-export-'));
  onTestFinished(() => fs.rm(folder, { recursive: true }));
  const input = await writeEtcdSnapshot(folder);
  const errors: unknown[] = [];
  for (let failing = 1; ; failing++) {
    const output = join(folder, `${failing}.db`);
    const seen = failOperation(failing);
    try {
      await exportSnapshot(context, [input, output]);
    } catch (error) {
      errors.push(error);
    } finally {
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    }
    const open = seen.handles.filter(({ fd }) => fd !== -1);
    await Promise.all(open.map((handle) => handle.close()));
    expect(open, `after operation ${failing} has failed`).toHaveLength(0);
    if (seen.count >= failing) continue;
    expect((await fs.readFile(output)).equals(await fs.readFile(input))).toBe(true);
    break;
  }
  expect(errors.length).toBeGreaterThan(10);
});
