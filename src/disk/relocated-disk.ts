// A Disk wrapper that maps some folders to other locations. The layers above keep using the usual paths, which
// encryption authenticates, so data can be moved between the two locations without being rewritten.

import type { Disk } from '../runtime/ports.js';

/** `places` maps a folder's usual path to its actual location. */
export function relocatedDisk(disk: Disk, places: ReadonlyMap<string, string>): Disk {
  const at = (path: string): string => {
    for (const [folder, place] of places) {
      if (path === folder || path.startsWith(`${folder}/`)) return place + path.slice(folder.length);
    }
    return path;
  };
  return {
    lock: (path, stores) => disk.lock(at(path), stores.map(at)),
    openStore: (path, options) => disk.openStore(at(path), options),
    hasStore: (path) => disk.hasStore(at(path)),
    removeStore: (path) => disk.removeStore(at(path)),
    openLog: (path, replay) => disk.openLog(at(path), replay),
    hasLog: (path) => disk.hasLog(at(path)),
    clear: (path) => disk.clear(at(path)),
    exists: (path) => disk.exists(at(path)),
    writeFile: (path, data) => disk.writeFile(at(path), data),
    readFile: (path) => disk.readFile(at(path)),
    remove: (path) => disk.remove(at(path)),
    usedBytes: (path) => disk.usedBytes(at(path)),
    temporaryFile: disk.temporaryFile?.bind(disk),
  };
}
