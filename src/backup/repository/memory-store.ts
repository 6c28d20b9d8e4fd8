// A backup target in memory, for tests and the simulator.

import { type Chunks, MissingObjectError, type ObjectStore, type StoredObject } from '../../runtime/object-store.js';

export class MemoryStore implements ObjectStore {
  readonly location = 'memory';
  concurrency = 16;
  readonly objects = new Map<string, Buffer>();
  /** Runs before each operation takes effect. It can delay the operation, or make it fail. */
  before: (operation: 'put' | 'get' | 'list' | 'remove', key: string) => void | Promise<void> = () => {};

  async put(key: string, chunks: Chunks, signal: AbortSignal): Promise<void> {
    const all: Buffer[] = [];
    for await (const chunk of chunks) all.push(Buffer.from(chunk));
    await this.before('put', key);
    signal.throwIfAborted();
    this.objects.set(key, Buffer.concat(all));
  }

  async *get(key: string, signal: AbortSignal): AsyncGenerator<Uint8Array, void, void> {
    await this.before('get', key);
    signal.throwIfAborted();
    const object = this.objects.get(key);
    if (object === undefined) throw new MissingObjectError(`${this.location}/${key} does not exist`);
    yield Buffer.from(object);
  }

  async list(folder: string, signal: AbortSignal): Promise<StoredObject[]> {
    await this.before('list', folder);
    signal.throwIfAborted();
    return [...this.objects].flatMap(([key, { length }]) => (key.startsWith(folder) ? [{ key, bytes: length }] : []));
  }

  async remove(key: string, signal: AbortSignal): Promise<void> {
    await this.before('remove', key);
    signal.throwIfAborted();
    this.objects.delete(key);
  }

  /** An upload to memory leaves nothing behind. */
  async removeUnfinished(): Promise<void> {}
}
