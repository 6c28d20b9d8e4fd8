// A log whose batches are encrypted, each with its batch number as associated data.

import type { DiskLog } from '../../runtime/ports.js';
import type { Sealer } from './sealer.js';

function associatedDataOf(batch: number): Buffer {
  const place = Buffer.alloc(8);
  place.writeDoubleLE(batch);
  return place;
}

export const openBatch = (sealer: Sealer, data: Uint8Array, batch: number): Uint8Array =>
  sealer.open(associatedDataOf(batch), data, `batch ${batch}`);

export class EncryptedLog implements DiskLog {
  readonly #log: DiskLog;
  readonly #sealer: Sealer;

  constructor(log: DiskLog, sealer: Sealer) {
    this.#log = log;
    this.#sealer = sealer;
  }

  get path(): string {
    return this.#log.path;
  }

  get next(): number {
    return this.#log.next;
  }

  get segments(): DiskLog['segments'] {
    return this.#log.segments;
  }

  get keyId(): number {
    return this.#sealer.keyId;
  }

  append(data: Uint8Array, sync: boolean, done: (error: Error | undefined) => void, onStep?: () => void): void {
    this.#log.append(this.#sealer.seal(associatedDataOf(this.next), [data]), sync, done, onStep);
  }

  read(batch: number): Uint8Array {
    return openBatch(this.#sealer, this.#log.read(batch), batch);
  }

  release(batch: number): void {
    this.#log.release(batch);
  }

  retire(done: (error: Error | undefined) => void): void {
    this.#log.retire(done);
  }

  close(): Promise<void> {
    return this.#log.close();
  }
}
