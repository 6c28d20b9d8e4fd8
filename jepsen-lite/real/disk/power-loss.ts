// Simulates a power failure on a directory: each file keeps its synced data and part of its unsynced data.

import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import type { ShimState, Undo } from './shim-state.js';

/** Disks write each sector atomically, but in any order. */
const SECTOR_BYTES = 512;

/** LevelDB's info logs and lock file, which are never read back. */
const UNTRACKED = new Set(['LOG', 'LOG.old', 'LOCK']);

/**
 * Truncates each file under `folder` to a random length between its synced and its current length, and reverts random
 * overwritten sectors. In a third of the cases the whole unsynced tail is lost, which a uniform choice of length would
 * rarely do. Throws for a file that the shim has not seen, because its synced length is unknown. `logs` overrides the
 * choice for some files: true drops the whole tail, false keeps it.
 */
export function loseUnsynced(
  folder: string,
  state: ShimState,
  random: () => number,
  logs: ReadonlyMap<string, boolean> = new Map(),
): string {
  if (!existsSync(folder)) return 'nothing was there';
  if (!state.isLoaded) throw new Error(`the shim was not loaded into the server of ${folder}`);
  const names = undoNames(folder, state.namesPath, random);
  const synced = state.synced();
  const undos = state.takeUndos();
  let lost = 0;
  let unsynced = 0;
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || UNTRACKED.has(basename(entry.name))) continue;
    const path = join(entry.parentPath, entry.name);
    const { ino, size } = statSync(path, { bigint: true });
    const present = Number(size);
    // The server may have been killed after open(2), before the shim recorded the file.
    if (present === 0) continue;
    const safe = synced.get(ino);
    if (safe === undefined) throw new Error(`the shim did not see ${path} being opened`);
    for (const undo of undos) {
      if (undo.inode !== ino) continue;
      unsynced += undo.bytes.length;
      lost += putBack(path, undo, random);
    }
    if (safe >= present) continue;
    const goes = logs.get(path);
    const dice = random();
    const some = dice < 1 / 3 ? safe : Math.floor(safe + ((present - safe) * (dice - 1 / 3) * 3) / 2);
    const kept = goes === undefined ? some : goes ? safe : present;
    truncateSync(path, kept);
    unsynced += present - safe;
    lost += present - kept;
  }
  return `${lost} of ${unsynced} unsynced bytes lost${names > 0 ? `, ${names} creations and removals undone` : ''}`;
}

/** Undoes a random half of the unsynced creations and removals that `names` records (see shim.c), and counts them. */
function undoNames(folder: string, names: string, random: () => number): number {
  const folders = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ parentPath, name }) => join(parentPath, name));
  const byInode = new Map(folders.map((path) => [String(statSync(path, { bigint: true }).ino), path]));
  let undone = 0;
  // Creations sort first, so a file that was removed and created again can come back.
  for (const entry of readdirSync(names).sort()) {
    const [kind, inode = '', ...name] = entry.split('.');
    const parent = byInode.get(inode);
    const path = parent && join(parent, name.join('.'));
    if (path !== undefined && existsSync(path) === (kind === 'c') && random() < 0.5) {
      if (kind === 'c') rmSync(path);
      else renameSync(join(names, entry), path);
      undone++;
    }
    rmSync(join(names, entry), { force: true });
  }
  return undone;
}

/** Reverts a random subset of the overwritten sectors. Returns the number of bytes reverted. */
function putBack(path: string, { at, bytes }: Undo, random: () => number): number {
  const file = openSync(path, 'r+');
  let lost = 0;
  for (let from = 0, to = 0; from < bytes.length; from = to) {
    to = Math.min(bytes.length, (Math.floor((at + from) / SECTOR_BYTES) + 1) * SECTOR_BYTES - at);
    if (random() < 0.5) lost += writeSync(file, bytes, from, to - from, at + from);
  }
  closeSync(file);
  return lost;
}

/** Maps each LevelDB log under `folder` to whether its store has a newer log. */
export function olderLogsOf(folder: string): Map<string, boolean> {
  const logs = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.name.endsWith('.log'),
  );
  const number = (name: string): number => Number.parseInt(name, 10);
  return new Map(
    logs.map(({ parentPath, name }) => {
      const isOlder = logs.some((other) => other.parentPath === parentPath && number(other.name) > number(name));
      return [join(parentPath, name), isOlder];
    }),
  );
}
