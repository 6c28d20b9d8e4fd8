// Whether a cluster's snapshot fits in a folder.

import { resolve } from 'node:path';
import type { SnapshotBlock } from '../../../../proto/gen/snapshot.js';
import { encodeSnapshot } from '../../../../src/backup/snapshot-file.js';
import { withHead } from '../../../../src/backup/snapshot-source.js';
import { bytesText } from '../../../../src/bytes.js';
import { spaceAt } from '../../../../src/disk/os/space.js';

/** A folder needs no closer look if it has this many times the counted size of the data, and SPARE_BYTES more. */
const AMPLE_FACTOR = 2;
/** For what the counted size leaves out, such as users and leases. */
const SPARE_BYTES = 64 * 1024 * 1024;
/** The types that Linux reports for Btrfs, ZFS and bcachefs, where a file may need less space than its size. */
const COMPRESSING_TYPES: readonly number[] = [0x9123683e, 0x2fc12fc1, 0xca451a4e];

export interface Shortage {
  /** False if the snapshot may still fit. */
  readonly isCertain: boolean;
  readonly message: string;
}

/**
 * Resolves to undefined if the snapshot fits. The counted size in its head may be far above the size of the file, so it
 * can only show that there is ample space. Otherwise the snapshot is read and measured, without being stored.
 */
export async function shortageIn(
  folder: string,
  blocks: () => AsyncGenerator<SnapshotBlock, void, void>,
): Promise<Shortage | undefined> {
  const path = resolve(folder);
  const space = await spaceAt(folder);
  // Some network file systems report no size.
  if (!space?.sizeBytes)
    return { isCertain: false, message: `the free space in ${path} is unknown, so the snapshot may not fit` };
  const freeBytes = process.geteuid?.() === 0 ? space.freeBytes : space.availableBytes;
  const fileBytes = await withHead({ blocks }, async (head, rest) => {
    const countedBytes = head.sizes.reduce((sum, { bytes }) => sum + bytes, 0);
    if (head.sizes.length > 0 && freeBytes >= AMPLE_FACTOR * countedBytes + SPARE_BYTES) return undefined;
    async function* all(): AsyncGenerator<SnapshotBlock> {
      yield { head, leases: [], events: [] };
      yield* rest;
    }
    let bytes = 0;
    for await (const piece of encodeSnapshot(all())) bytes += piece.length;
    return bytes;
  });
  if (fileBytes === undefined || fileBytes <= freeBytes) return undefined;
  const message = `the snapshot needs ${bytesText(fileBytes)}, but ${path} has ${bytesText(freeBytes)} free. Free some space, or name another folder with --snapshot-dir`;
  return { isCertain: !COMPRESSING_TYPES.includes(space.type), message };
}
