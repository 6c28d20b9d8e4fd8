// A small ext4 file system in a file, which a test can fill up or freeze. It needs root and a loop device.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const canMountVolumes = process.getuid?.() === 0 && existsSync('/dev/loop-control');

export class Volume {
  readonly path: string;
  /** Ends the process that keeps the volume frozen. */
  #thaw: (() => Promise<unknown>) | undefined;

  /** `path` is created. The caller must call `unmount`, and remove the parent folder. */
  constructor(path: string, size = '256M', mkfsOptions: readonly string[] = []) {
    this.path = path;
    mkdirSync(path, { recursive: true });
    execFileSync('truncate', ['-s', size, `${path}.img`]);
    execFileSync('mkfs.ext4', ['-q', '-m', '0', '-b', '4096', ...mkfsOptions, `${path}.img`]);
    execFileSync('mount', ['-o', 'loop', `${path}.img`, path]);
    // Freezing or filling a mere folder would hit the file system of the whole machine.
    if (statSync(path).dev === statSync(dirname(path)).dev) throw new Error(`${path} is not mounted`);
  }

  /** Blocks every write until `resume`, or until this process ends. A blocked process cannot even be killed. */
  hang(): void {
    execFileSync('fsfreeze', ['-f', this.path]);
    const guard = spawn('sh', ['-c', 'cat; fsfreeze -u "$0"', this.path], { detached: true, stdio: 'pipe' });
    const ended = new Promise((resolve) => guard.once('exit', resolve));
    this.#thaw = () => {
      guard.stdin.end();
      return ended;
    };
  }

  async resume(): Promise<void> {
    await this.#thaw?.();
    this.#thaw = undefined;
  }

  /** Takes all free space, as another program would. */
  fill(): void {
    const script = 'fallocate -l $(($(stat -f -c "%a * %S" .) - 1048576)) other; cat /dev/zero >>rest; sync -f .';
    spawnSync('sh', ['-c', script], { cwd: this.path });
  }

  /** Takes all free inodes. */
  useUpInodes(): void {
    mkdirSync(join(this.path, 'files'), { recursive: true });
    try {
      for (let i = 0; ; i++) writeFileSync(join(this.path, 'files', `${i}`), '');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    }
  }

  /** Removes what `fill` and `useUpInodes` have created. */
  free(): void {
    for (const name of ['other', 'rest', 'files']) rmSync(join(this.path, name), { force: true, recursive: true });
    execFileSync('sync', ['-f', this.path]);
  }

  async unmount(): Promise<void> {
    await this.resume();
    execFileSync('umount', ['-l', this.path]);
  }
}
