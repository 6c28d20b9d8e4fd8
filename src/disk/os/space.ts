// The size and free space of a file system.

import { statfs } from 'node:fs/promises';

/** Resolves to undefined if the path cannot be examined. Blocks that are reserved for root are not available. */
export async function spaceAt(path: string): Promise<{ availableBytes: number; sizeBytes: number } | undefined> {
  const stats = await statfs(path).catch(() => undefined);
  return stats && { availableBytes: stats.bavail * stats.bsize, sizeBytes: stats.blocks * stats.bsize };
}
