// A bounded cache of the descriptors of one folder's files.

import { close, constants, open, openSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const openFile = promisify(open);

/** Closed once it has left the cache and has no users. */
export interface Descriptor {
  readonly fd: number;
  /** The cache counts as one. */
  users: number;
}

export class Descriptors {
  readonly #folder: string;
  readonly #flags: number;
  readonly #countMax: number;
  /** Least recently used first. */
  readonly #cached = new Map<string, Descriptor>();
  /** Counts the calls of `forget`. A file that was being opened during one may be an unlinked one, and is not cached. */
  #forgotten = 0;

  constructor(folder: string, flags: number, countMax: number) {
    this.#folder = folder;
    this.#flags = flags;
    this.#countMax = countMax;
  }

  /** The caller must release the result. */
  acquireSync(file: string): Descriptor {
    return this.#find(file) ?? this.#cache(file, openSync(join(this.#folder, file), this.#flags));
  }

  /** The caller must release the result. With `creates`, the file is created or emptied. */
  async acquire(file: string, creates = false): Promise<Descriptor> {
    const found = creates ? undefined : this.#find(file);
    if (found !== undefined) return found;
    const forgotten = this.#forgotten;
    const flags = this.#flags | (creates ? constants.O_CREAT | constants.O_TRUNC : 0);
    const fd = await openFile(join(this.#folder, file), flags, 0o600);
    return forgotten === this.#forgotten ? this.#cache(file, fd) : { fd, users: 1 };
  }

  /** Like `acquire`, but neither uses nor changes the cache. */
  async acquireUncached(file: string): Promise<Descriptor> {
    return { fd: await openFile(join(this.#folder, file), constants.O_RDONLY), users: 1 };
  }

  /** Closes on the thread pool, because closing an unlinked file frees its blocks. All writes were synced before. */
  release(descriptor: Descriptor): void {
    if (--descriptor.users === 0) close(descriptor.fd, () => {});
  }

  /** Call it after a file is unlinked. */
  forget(file: string): void {
    this.#forgotten++;
    this.#evict(file);
  }

  forgetAll(): void {
    this.#forgotten++;
    for (const file of this.#cached.keys()) this.#evict(file);
  }

  #find(file: string): Descriptor | undefined {
    const found = this.#cached.get(file);
    if (found === undefined) return undefined;
    this.#cached.delete(file);
    this.#cached.set(file, found);
    found.users++;
    return found;
  }

  #cache(file: string, fd: number): Descriptor {
    this.#evict(file);
    if (this.#cached.size >= this.#countMax) this.#evict(this.#cached.keys().next().value as string);
    const descriptor = { fd, users: 2 };
    this.#cached.set(file, descriptor);
    return descriptor;
  }

  #evict(file: string): void {
    const found = this.#cached.get(file);
    this.#cached.delete(file);
    if (found !== undefined) this.release(found);
  }
}
