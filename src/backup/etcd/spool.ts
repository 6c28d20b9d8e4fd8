// Temporary storage for a file in etcd's format, which cannot be written in order.

import { crc32 } from '../../checksum.js';
import { CorruptionError } from '../../errors.js';
import type { TemporaryFile } from '../../runtime/ports.js';

/** A sequence of byte strings. */
export interface ExportSpool {
  add(block: Uint8Array): Promise<void>;
  /** Yields the added blocks in order. Throws CorruptionError. */
  blocks(): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

/** Closing the spool closes the file. */
export function fileSpool(file: TemporaryFile): ExportSpool {
  const added: { readonly bytes: number; readonly checksum: number }[] = [];
  return {
    add: (block) => {
      added.push({ bytes: block.length, checksum: crc32(block) });
      return file.append(block);
    },
    async *blocks() {
      let position = 0;
      for (const { bytes, checksum } of added) {
        const block = await file.read(position, bytes);
        if (crc32(block) !== checksum)
          throw new CorruptionError(file.path, position, 'a part of a snapshot is damaged', 'Take the snapshot again.');
        yield block;
        position += bytes;
      }
    },
    close: () => file.close(),
  };
}

export function memorySpool(): ExportSpool {
  const added: Uint8Array[] = [];
  return {
    add: async (block) => void added.push(block),
    async *blocks() {
      yield* added;
    },
    close: async () => {},
  };
}
