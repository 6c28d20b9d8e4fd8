// A file that is written as `NAME.part`, as by etcdctl, and gets its name only when it is complete and durable.

import { type FileHandle, open, rename, stat, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncFolder } from '../../../../src/disk/os/sync.js';

export class PartFile {
  readonly #path: string;
  readonly #part: string;
  readonly #file: FileHandle;

  private constructor(path: string, file: FileHandle) {
    this.#path = path;
    this.#part = `${path}.part`;
    this.#file = file;
  }

  /** An existing part is replaced, not truncated: if its writer is still running, the two would write into one file. */
  static async create(path: string): Promise<PartFile> {
    await unlink(`${path}.part`).catch(() => {});
    return new PartFile(path, await open(`${path}.part`, 'wx', 0o600));
  }

  /** Where the file can be read until it is complete. */
  get partPath(): string {
    return this.#part;
  }

  async append(piece: Uint8Array): Promise<void> {
    await this.#file.writeFile(piece);
  }

  /** Gives the file its name, or another one in the same folder. Rejects if another command has replaced the part. */
  async complete(path = this.#path): Promise<void> {
    await this.#file.sync();
    if (!(await this.#isOwn()))
      throw new Error(`another command is writing ${this.#path}, so this one has saved nothing`);
    await rename(this.#part, path);
    await syncFolder(dirname(this.#path));
  }

  /** Closes the file, and removes it unless it is complete. */
  async close(): Promise<void> {
    try {
      if (await this.#isOwn()) await unlink(this.#part);
    } finally {
      await this.#file.close();
    }
  }

  async #isOwn(): Promise<boolean> {
    const found = await stat(this.#part, { bigint: true }).catch(() => undefined);
    return found?.ino === (await this.#file.stat({ bigint: true })).ino;
  }
}
