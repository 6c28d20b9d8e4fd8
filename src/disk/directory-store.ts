// A backup target in a directory. An object is written under a temporary name, synced and then renamed.

import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  type Chunks,
  MissingObjectError,
  type ObjectStore,
  type StoredObject,
  StoreError,
} from '../runtime/object-store.js';

const UNFINISHED = /\.[0-9a-f]{16}\.part$/;
const READ_BYTES = 256 * 1024;
/** A large object is synced in steps, because one long flush would delay the Raft log's syncs on the same disk. */
const SYNC_BYTES = 4 * 1024 * 1024;

const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException | undefined)?.code;

function unlessMissing(error: unknown): undefined {
  if (codeOf(error) !== 'ENOENT') throw error;
  return undefined;
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  await folder.sync().finally(() => folder.close());
}

async function createFolder(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode: 0o700 });
  if (first === undefined) return;
  for (let created = path; created.length >= first.length; created = dirname(created)) {
    await syncFolder(dirname(created));
  }
}

export class DirectoryStore implements ObjectStore {
  readonly location: string;

  constructor(path: string) {
    this.location = resolve(path);
  }

  async put(key: string, chunks: Chunks, signal: AbortSignal): Promise<void> {
    const path = join(this.location, key);
    const part = `${path}.${randomBytes(8).toString('hex')}.part`;
    const io = <T>(work: Promise<T>): Promise<T> => this.#io('write to', work);
    await io(createFolder(dirname(path)));
    const file = await io(open(part, 'wx', 0o600));
    try {
      let unsyncedBytes = 0;
      for await (const chunk of chunks) {
        signal.throwIfAborted();
        for (let at = 0; at < chunk.length; ) at += (await io(file.write(chunk, at))).bytesWritten;
        unsyncedBytes += chunk.length;
        if (unsyncedBytes < SYNC_BYTES) continue;
        await io(file.datasync());
        unsyncedBytes = 0;
      }
      await io(file.sync());
      await io(file.close());
      signal.throwIfAborted();
      await io(rename(part, path));
      await io(syncFolder(dirname(path)));
    } catch (error) {
      // Report the first error. `removeUnfinished` removes the file later if that fails now.
      await file.close().catch(() => {});
      await rm(part, { force: true }).catch(() => {});
      throw error;
    }
  }

  async *get(key: string, signal: AbortSignal): AsyncGenerator<Uint8Array, void, void> {
    const path = join(this.location, key);
    try {
      for await (const chunk of createReadStream(path, { highWaterMark: READ_BYTES })) {
        signal.throwIfAborted();
        yield chunk;
      }
    } catch (error) {
      signal.throwIfAborted();
      throw codeOf(error) === 'ENOENT' ? new MissingObjectError(`${path} does not exist`) : this.#failed('read', error);
    }
  }

  async list(folder: string, signal: AbortSignal): Promise<StoredObject[]> {
    const files = await this.#io('list', this.#files(folder));
    signal.throwIfAborted();
    return files.filter(({ key }) => !UNFINISHED.test(key)).map(({ key, bytes }) => ({ key, bytes }));
  }

  async remove(key: string, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    await this.#io('remove from', rm(join(this.location, key), { force: true }));
  }

  async removeUnfinished(folder: string, beforeMs: number, signal: AbortSignal): Promise<void> {
    for (const { key, modifiedMs } of await this.#io('list', this.#files(folder))) {
      if (UNFINISHED.test(key) && modifiedMs < beforeMs) await this.remove(key, signal);
    }
  }

  /** Another writer may remove or rename files meanwhile. */
  async #files(folder: string): Promise<(StoredObject & { readonly modifiedMs: number })[]> {
    const files = [];
    for (const name of (await readdir(join(this.location, folder)).catch(unlessMissing)) ?? []) {
      // The root of a volume has this folder, which only root can read.
      if (name === 'lost+found') continue;
      const key = folder + name;
      const found = await stat(join(this.location, key)).catch(unlessMissing);
      if (found?.isFile() === true) files.push({ key, bytes: found.size, modifiedMs: found.mtimeMs });
      if (found?.isDirectory() === true) for (const file of await this.#files(`${key}/`)) files.push(file);
    }
    return files;
  }

  #io<T>(verb: string, work: Promise<T>): Promise<T> {
    return work.catch((error: unknown) => Promise.reject(this.#failed(verb, error)));
  }

  #failed(verb: string, cause: unknown): StoreError {
    return new StoreError(`cannot ${verb} the backup directory ${this.location}: ${(cause as Error).message}`, {
      cause,
    });
  }
}
