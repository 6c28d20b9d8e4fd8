import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { RealDisk } from '../real-disk.js';

const disk = new RealDisk();
const IN_USE = 'is in use by another process';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-lock-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** Another process tries to open the LevelDB in `path`, and keeps it open until it is killed. */
async function openElsewhere(path: string): Promise<{ isOpen: boolean; kill(): Promise<unknown> }> {
  const script = `const db = new (require('classic-level').ClassicLevel)(process.argv[1]);
    db.open().catch(() => {}).then(() => process.stdout.write(db.status));
    process.stdin.on('end', () => db.close()).resume();`;
  const child = spawn(process.execPath, ['-e', script, path], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(child, 'close');
  const kill = (): Promise<unknown> => {
    child.kill('SIGKILL');
    return ended;
  };
  onTestFinished(async () => void (await kill()));
  const [status] = await once(child.stdout, 'data');
  return { isOpen: String(status) === 'open', kill };
}

it.each(['lock', 'state'])(
  'the lock is refused while another process has %s open, and is free once that process is killed',
  async (name) => {
    const lock = () => disk.lock(join(folder, 'lock'), [join(folder, 'state')]);
    const other = await openElsewhere(join(folder, name));
    expect(other.isOpen).toBe(true);
    await expect(lock()).rejects.toThrow(IN_USE);
    await other.kill();
    await (await lock()).release();
  },
);

it('the lock still excludes other processes after this process has tried to take it again, even through a symlink', async () => {
  const lock = await disk.lock(join(folder, 'a/lock'), []);
  symlinkSync(join(folder, 'a'), join(folder, 'b'));
  for (const name of ['a/lock', 'b/lock']) await expect(disk.lock(join(folder, name), [])).rejects.toThrow(IN_USE);
  expect((await openElsewhere(join(folder, 'a/lock'))).isOpen).toBe(false);
  await lock.release();
});

it('the lock can be taken after a power failure has torn its files', async () => {
  await (await disk.lock(folder, [])).release();
  writeFileSync(join(folder, 'CURRENT'), '');
  const lock = await disk.lock(folder, []);
  expect((await openElsewhere(folder)).isOpen).toBe(false);
  await lock.release();
});
