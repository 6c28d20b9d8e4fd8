import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { objectStoreCompliance } from '../../test/support/compliance/object-store.js';
import { LONG_WAIT } from '../../test/support/harness/wait.js';
import { DirectoryStore } from './directory-store.js';

const { signal } = new AbortController();

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'directory-store-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

describe('the directory store', () => {
  objectStoreCompliance(() => new DirectoryStore(join(folder(), 'new/backup')));

  it('removes the temporary file of a failed write', async () => {
    const path = folder();
    await expect(new DirectoryStore(path).put('a', [Buffer.alloc(1)], AbortSignal.abort())).rejects.toThrow('abort');
    expect(readdirSync(path)).toEqual([]);
  });

  it('removes only old temporary files of crashed writers', async () => {
    const path = folder();
    const [old, recent] = ['a.0123456789abcdef.part', 'b.0123456789abcdef.part'];
    for (const name of [old, recent, 'c']) writeFileSync(join(path, name), '');
    for (const name of [old, 'c']) utimesSync(join(path, name), 1, 1);
    await new DirectoryStore(path).removeUnfinished('', 5_000, signal);
    expect(readdirSync(path).sort()).toEqual([recent, 'c']);
  });

  it('leaves threads for the Raft log while the file system hangs, reports that, and recovers', async () => {
    const path = folder();
    // Opening a named pipe blocks a thread until its other end is opened.
    execFileSync('mkfifo', [join(path, 'pipe')]);
    const store = new DirectoryStore(path, 500);
    const reads = Array.from({ length: 32 }, () => store.get('pipe', signal).next().catch(String));
    for (const outcome of await Promise.all(reads)) expect(outcome).toContain('has not responded for 0.5 s');
    await stat(path);
    await expect(store.put('a', [], signal)).rejects.toThrow('has not responded');
    const otherEnd = openSync(join(path, 'pipe'), 'r+');
    onTestFinished(() => closeSync(otherEnd));
    await vi.waitFor(() => store.put('a', [], signal), LONG_WAIT);
  });

  it('names the directory if it cannot be written', async () => {
    const path = join(folder(), 'file');
    writeFileSync(path, '');
    await expect(new DirectoryStore(path).put('a/b', [], signal)).rejects.toThrow(
      `cannot write to the backup directory ${path}: ENOTDIR`,
    );
  });
});
