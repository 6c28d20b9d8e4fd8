// Whether a cluster's snapshot fits in a folder.

import { statfs } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { SnapshotBlock } from '../../proto/gen/snapshot.js';
import { encodeSnapshot } from '../../src/backup/snapshot-file.js';
import { withHead } from '../../src/backup/snapshot-source.js';
import { bytesText } from '../../src/bytes.js';

/** A folder needs no closer look if it has this many times the counted size of the data, and SPARE_BYTES more. */
const AMPLE_FACTOR = 2;
/** For what the counted size leaves out, such as users and leases. */
const SPARE_BYTES = 64 * 1024 * 1024;
/** The types that Linux reports for Btrfs, ZFS and bcachefs. */
const COMPRESSING_TYPES: readonly number[] = [0x9123683e, 0x2fc12fc1, 0xca451a4e];

export interface Room {
  readonly freeBytes: number;
  /** If set, a file may need less space than its size. */
  readonly mayCompress: boolean;
}

export interface Shortage {
  /** False if the snapshot may still fit. */
  readonly isCertain: boolean;
  readonly message: string;
}

/** Resolves to undefined if the free space is unknown. Unlike `spaceAt`, it counts the blocks reserved for root if it runs as root. */
export async function roomIn(folder: string): Promise<Room | undefined> {
  const stats = await statfs(folder).catch(() => undefined);
  // Some network file systems report no size.
  if (!stats?.blocks) return undefined;
  const freeBlocks = process.geteuid?.() === 0 ? stats.bfree : stats.bavail;
  return { freeBytes: freeBlocks * stats.bsize, mayCompress: COMPRESSING_TYPES.includes(stats.type) };
}

/**
 * Resolves to undefined if the snapshot fits. The counted size in its head may be far above the size of the file, so it
 * can only show that there is ample space. Otherwise the snapshot is read and measured, without being stored.
 */
export async function shortageIn(
  folder: string,
  room: Room | undefined,
  blocks: () => AsyncGenerator<SnapshotBlock, void, void>,
): Promise<Shortage | undefined> {
  const path = resolve(folder);
  if (room === undefined)
    return { isCertain: false, message: `the free space in ${path} is unknown, so the snapshot may not fit` };
  const fileBytes = await withHead({ blocks }, async (head, rest) => {
    const countedBytes = head.sizes.reduce((sum, { bytes }) => sum + bytes, 0);
    if (head.sizes.length > 0 && room.freeBytes >= AMPLE_FACTOR * countedBytes + SPARE_BYTES) return undefined;
    async function* all(): AsyncGenerator<SnapshotBlock> {
      yield { head, leases: [], events: [] };
      yield* rest;
    }
    let bytes = 0;
    for await (const piece of encodeSnapshot(all())) bytes += piece.length;
    return bytes;
  });
  if (fileBytes === undefined || fileBytes <= room.freeBytes) return undefined;
  const message = `the snapshot needs ${bytesText(fileBytes)}, but ${path} has ${bytesText(room.freeBytes)} free. Free some space, or name another folder with --snapshot-dir`;
  return { isCertain: !room.mayCompress, message };
}
