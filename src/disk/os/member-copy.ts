// Copies the files of a stopped member without changing them. Opening a store recovers and rewrites it, so tools that
// must leave a data directory as it is work on a copy.

import {
  access,
  chmod,
  constants,
  copyFile,
  mkdir,
  open,
  readdir,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { ConfigError } from '../../errors.js';
import { systemCodeOf } from '../../runtime/io-errors.js';
import { type DiskLock, STAMP_FILE } from '../../runtime/ports.js';
import { lockFolder } from './file-lock.js';

const LOCK_FILE = 'LOCK';
/** The folders that a member creates in `member`, in a store and in a WAL directory. Others belong to other programs. */
const OWN_FOLDER = /^(?:lock|wal\.lock|encrypted|segments|segment-pages|(?:log|state)(?:\.encrypted)?)$/;

/** Zeros in these files fail a checksum. In a log they could pass for its end. */
const TABLE_OR_SEGMENT = /(?:\.ldb|segments[/\\][\d-]+)$/;
const PAGE_BYTES = 4096;

/** Yields the content of a file, with zeros for the pages that the disk cannot read. */
async function* readablePages(path: string): AsyncGenerator<Buffer> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    for (let at = 0; at < size; at += PAGE_BYTES) {
      const page = Buffer.alloc(Math.min(PAGE_BYTES, size - at));
      await file.read(page, 0, page.length, at).catch((error: unknown) => {
        if (systemCodeOf(error) !== 'EIO') throw error;
      });
      yield page;
    }
  } finally {
    await file.close();
  }
}

/** The size and modification time of each file, by relative path. Follows links, because any folder may be one. */
async function filesIn(root: string, folder = '', found = new Map<string, string>()): Promise<Map<string, string>> {
  for (const name of (await readdir(join(root, folder))).sort()) {
    const path = join(folder, name);
    const info = await stat(join(root, path));
    if (info.isFile()) found.set(path, `${info.size} ${info.mtimeMs}`);
    else if (info.isDirectory() && OWN_FOLDER.test(name)) await filesIn(root, path, found);
  }
  return found;
}

const running = (folder: string): ConfigError =>
  new ConfigError(`${folder} is in use: stop the member, or save a snapshot through --endpoints`);

/** Locks the original file through a link in `holder`, so that LevelDB writes its own files there. */
async function lockThroughLink(file: string, holder: string): Promise<DiskLock | undefined> {
  // A lock needs write access. Without it, only the comparison of the files detects a running member.
  if (
    !(await access(file, constants.W_OK).then(
      () => true,
      () => false,
    ))
  )
    return undefined;
  await mkdir(holder, { recursive: true, mode: 0o700 });
  await symlink(resolve(file), join(holder, LOCK_FILE));
  return lockFolder(holder);
}

/** Copies `member` or a WAL directory to the new folder `to`. Rejects with ConfigError if the member is running. */
export async function copyStoppedFolder(from: string, to: string, signal?: AbortSignal): Promise<void> {
  const locks: (DiskLock | undefined)[] = [];
  const isLock = (path: string): boolean => basename(path) === LOCK_FILE;
  try {
    for (const path of [...(await filesIn(from)).keys()].filter(isLock)) {
      const lock = lockThroughLink(join(from, path), `${to}.locks/${locks.length}`);
      locks.push(await lock.catch((error) => Promise.reject(/in use/.test(error.message) ? running(from) : error)));
    }
    const files = await filesIn(from);
    // Closing any descriptor of a lock file would release the lock, so those files are not read.
    for (const path of [...files.keys()].filter((one) => !isLock(one))) {
      signal?.throwIfAborted();
      await mkdir(dirname(join(to, path)), { recursive: true, mode: 0o700 });
      await copyFile(join(from, path), join(to, path), constants.COPYFILE_FICLONE).catch((error: unknown) => {
        if (systemCodeOf(error) !== 'EIO' || !TABLE_OR_SEGMENT.test(path)) throw error;
        return writeFile(join(to, path), readablePages(join(from, path)), { signal });
      });
      await chmod(join(to, path), 0o600);
    }
    if ([...(await filesIn(from))].join() !== [...files].join()) throw running(from);
  } finally {
    for (const lock of locks) await lock?.release();
  }
}

/** Replaces the store in the folder `to` of a copy by the one in `from`, which has no stamp. */
export async function replaceCopiedStore(from: string, to: string, signal?: AbortSignal): Promise<void> {
  for (const name of await readdir(to)) if (name !== STAMP_FILE) await rm(join(to, name), { recursive: true });
  await copyStoppedFolder(from, to, signal);
}
