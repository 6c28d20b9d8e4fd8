// The size and free space of a file system.

import { statfs } from 'node:fs/promises';

export interface Space {
  /** Without the blocks that are reserved for root. */
  readonly availableBytes: number;
  /** With those blocks. */
  readonly freeBytes: number;
  readonly sizeBytes: number;
  /** The operating system's number for the kind of file system. */
  readonly type: number;
}

/** Resolves to undefined if the path cannot be examined. */
export async function spaceAt(path: string): Promise<Space | undefined> {
  const stats = await statfs(path).catch(() => undefined);
  if (stats === undefined) return undefined;
  const { bavail, bfree, blocks, bsize, type } = stats;
  return { availableBytes: bavail * bsize, freeBytes: bfree * bsize, sizeBytes: blocks * bsize, type };
}
