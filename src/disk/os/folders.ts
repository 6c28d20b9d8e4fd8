// Folders on real volumes. Any of them may be a symbolic link or a mount point, and may hold entries of other programs
// that this process cannot read, such as lost+found.

import { copyFile, lstat, mkdir, open, readdir, rename, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { ConfigError } from '../../errors.js';
import { isMissing, systemCodeOf } from '../../runtime/io-errors.js';
import { DAMAGED_FOLDER, type FolderInfo, REPAIR_FOLDER, STAMP_FILE } from '../../runtime/ports.js';
import { BLOCK_MARKER, BLOCKS_FOLDER, isBlockFile } from '../blocks/framed-files.js';
import { syncFolder } from './sync.js';

/** The files of a LevelDB and of a log. */
const DATA_FILE =
  /^(?:CURRENT|UNVERIFIED|LOCK|LOG|LOG\.old|MANIFEST-\d+|replay-\d+-\d+|\d+\.(?:log|ldb|sst|dbtmp|damaged|segment|segment\.new))$/;

/** Holds the space that a member sets aside, which is not data (volume-reserve.ts). */
export const RESERVE_FOLDER = 'reserve';

/** Whether `path` is `folder` or below it. It does not follow links. */
export const isWithin = (path: string, folder: string): boolean => join(path, sep).startsWith(join(folder, sep));

/** Avoids mkdir's `recursive` option, which loops forever on a file system that always returns ENOENT (/proc). */
export async function makeFolders(path: string): Promise<void> {
  if (await isFolder(path)) return;
  const parent = dirname(path);
  if (parent !== path) await makeFolders(parent);
  try {
    await mkdir(path, { mode: 0o700 });
    await syncFolder(parent);
  } catch (error) {
    if (systemCodeOf(error) !== 'EEXIST') throw error;
    if (await isFolder(path)) return;
    throw new ConfigError(
      (await lstat(path)).isSymbolicLink()
        ? `${path} is a symbolic link that does not point to a directory: mount or create its target`
        : `${path} is a file, not a folder: choose another --data-dir, or move the file away`,
    );
  }
}

async function isFolder(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (error) {
    if (isMissing(error)) return false;
    throw error;
  }
}

/** See `Disk.folderInfo`. */
export async function folderInfo(path: string): Promise<FolderInfo | undefined> {
  if (!(await isFolder(path))) return undefined;
  const { dev, ino } = await stat(path, { bigint: true });
  const parent = await stat(dirname(path), { bigint: true });
  return { id: `${dev}:${ino}`, isVolume: dev !== parent.dev || (await lstat(path)).isSymbolicLink() };
}

/** The names in a folder, or an empty array if the folder does not exist. */
export async function namesIn(path: string): Promise<string[]> {
  try {
    return await readdir(path);
  } catch (error) {
    if (isMissing(error)) return [];
    throw error;
  }
}

export const blockFilesIn = async (store: string): Promise<string[]> =>
  (await namesIn(join(store, BLOCKS_FOLDER))).filter(isBlockFile);

/** Durably removes the block files of the store in `store`, and their folder if nothing else is in it. */
export async function removeBlockFiles(store: string): Promise<void> {
  const folder = join(store, BLOCKS_FOLDER);
  if (!(await isFolder(folder))) return;
  for (const name of await namesIn(folder))
    if (isBlockFile(name) || BLOCK_MARKER.test(name)) await unlink(join(folder, name));
  await syncFolder(folder);
  await rmdir(folder).catch(() => {});
}

/** See `Disk.moveStore`. */
export async function moveStoreFiles(from: string, to: string): Promise<void> {
  await moveFiles(
    join(from, BLOCKS_FOLDER),
    join(to, BLOCKS_FOLDER),
    (name) => isBlockFile(name) || BLOCK_MARKER.test(name),
  );
  await moveFiles(from, to, (name) => DATA_FILE.test(name));
}

async function moveFiles(from: string, to: string, isMoved: (name: string) => boolean): Promise<void> {
  if (!(await isFolder(from))) return;
  await makeFolders(to);
  for (const name of (await namesIn(from)).filter(isMoved)) {
    const [source, target] = [join(from, name), join(to, name)];
    await rename(source, target).catch(async (error: unknown) => {
      if (systemCodeOf(error) !== 'EXDEV') throw error;
      await copyFile(source, target);
      const copy = await open(target, 'r+');
      await copy.sync().finally(() => copy.close());
      await syncFolder(to);
      await unlink(source);
    });
  }
  await syncFolder(to);
  await syncFolder(from);
}

/** See `Disk.clear`. */
export async function clearFolder(path: string): Promise<void> {
  for (const name of [REPAIR_FOLDER, DAMAGED_FOLDER])
    if (await isFolder(join(path, name))) await clearFolder(join(path, name));
  await removeBlockFiles(path);
  const isOurs = (name: string): boolean => DATA_FILE.test(name) || name === STAMP_FILE || name === `${STAMP_FILE}.new`;
  const names = (await namesIn(path)).filter(isOurs);
  for (const name of names) await unlink(join(path, name));
  if (names.length > 0) await syncFolder(path);
  // This fails for a link, a mount point and a folder with other entries, all of which are meant to stay.
  await rmdir(path).catch(() => {});
}

/** For each folder whose only writer keeps them up to date, the sizes of its files. It may have tens of thousands. */
export const knownSizes = new Map<string, Map<string, number>>();

/**
 * See `Disk.usedBytes`. Files also disappear during the walk, because LevelDB removes them. The walk ends once it has
 * found `enoughBytes`.
 */
export async function bytesUnder(path: string, enoughBytes = Number.POSITIVE_INFINITY): Promise<number> {
  const known = knownSizes.get(path);
  let bytes = 0;
  for (const entry of await readdir(path, { withFileTypes: true }).catch(() => [])) {
    if (bytes >= enoughBytes) break;
    const { name } = entry;
    if (entry.isFile()) {
      const size = known?.get(name) ?? (await stat(join(path, name)).catch(() => undefined))?.size;
      if (size !== undefined && known?.has(name) === false) known.set(name, size);
      bytes += size ?? 0;
    } else if (entry.isDirectory() && name !== RESERVE_FOLDER && name !== DAMAGED_FOLDER)
      bytes += await bytesUnder(join(path, name), enoughBytes - bytes);
  }
  return bytes;
}
