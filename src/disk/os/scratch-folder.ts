// A temporary folder that the next run removes if its process was killed.

import { lstat, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { lockFolder } from './file-lock.js';

/** The owner holds this lock while it lives. It also tells our folders from others with a similar name. */
const LOCK_FOLDER = 'scratch.lock';

export interface ScratchFolder {
  readonly path: string;
  remove(): Promise<void>;
}

/** Removes the lock folder last, so that an interrupted removal is repeated by the next run. */
async function removeFolder(path: string): Promise<void> {
  for (const name of await readdir(path)) if (name !== LOCK_FOLDER) await rm(join(path, name), { recursive: true });
  await rm(path, { recursive: true });
}

async function removeIfAbandoned(path: string): Promise<void> {
  const info = await lstat(path);
  if (!info.isDirectory() || info.uid !== (process.getuid?.() ?? info.uid)) return;
  await (await lockFolder(join(path, LOCK_FOLDER))).release();
  await removeFolder(path);
}

/** Creates a folder whose path starts with `prefix`, after removing those that killed processes left there. */
export async function createScratchFolder(prefix: string): Promise<ScratchFolder> {
  const parent = dirname(prefix);
  for (const name of await readdir(parent)) {
    // A failure means that the folder is in use or is not ours.
    if (name.startsWith(basename(prefix))) await removeIfAbandoned(join(parent, name)).catch(() => {});
  }
  const path = await mkdtemp(prefix);
  try {
    await mkdir(join(path, LOCK_FOLDER));
    const lock = await lockFolder(join(path, LOCK_FOLDER));
    return { path, remove: () => lock.release().finally(() => removeFolder(path)) };
  } catch (error) {
    await removeFolder(path);
    throw error;
  }
}
