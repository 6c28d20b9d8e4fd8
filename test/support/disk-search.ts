// Searches the files of a member for erased data. The needles must be random, so that compression leaves them whole.

import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';

/** Contents by the name of their place. */
export type Places = readonly (readonly [place: string, content: Buffer])[];

/** Every byte on a simulated disk, including that of free log files. */
export function placesOn(disk: SimDisk): Places {
  const { files, stores, logs } = disk.snapshot();
  return [
    ...[...files].map(([path, data]) => [path, Buffer.from(data)] as const),
    ...[...logs].flatMap(([path, all]) => [...all].map((file) => [path, file.read(0, file.length)] as const)),
    ...[...stores].flatMap(([path, store]) => {
      const records = [...store.contents()].flatMap(([key, value]) => [Buffer.from(key, 'latin1'), value]);
      const segments = [...store.blocks.files].map(([name, data]) => [`${path}/segments/${name}`, data] as const);
      return [[path, Buffer.concat(records)] as const, ...segments];
    }),
  ];
}

/** The files below a real folder, in which a store may be running. */
export function placesIn(folder: string): Places {
  // Closing LOCK would release the lock of a LevelDB in this process.
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.flatMap((entry) => {
    if (!entry.isFile() || entry.name === 'LOCK' || entry.parentPath.endsWith('/reserve')) return [];
    const file = join(entry.parentPath, entry.name);
    try {
      return [[relative(folder, file), readFileSync(file)] as const];
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  });
}

/** Describes each occurrence as `NEEDLE in PLACE`. */
export const occurrences = (places: Places, needles: Iterable<string>): string[] =>
  [...needles].flatMap((needle) =>
    places.filter(([, content]) => content.includes(needle)).map(([place]) => `${needle} in ${place}`),
  );
