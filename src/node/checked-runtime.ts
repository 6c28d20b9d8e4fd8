// Checks a runtime that a program has written itself, so that a missing operation is named when the member starts and not
// when it is first needed.

import { relocatedDisk } from '../disk/relocated-disk.js';
import type { Disk, DiskLog, OrderedStore, Runtime } from '../runtime/ports.js';

const RUNTIME = [
  'scrypt',
  'clock',
  'random',
  'timers',
  'disk',
  'network',
  'logger',
  'workload',
] as const satisfies (keyof Runtime)[];
const DISK = [
  'lock',
  'openStore',
  'hasStore',
  'removeStore',
  'openLog',
  'hasLog',
  'clear',
  'exists',
  'writeFile',
  'readFile',
  'remove',
  'usedBytes',
] as const satisfies (keyof Disk)[];

function requireMembers<T extends object>(what: string, given: T, names: readonly (keyof T & string)[]): void {
  const missing = names.filter((name) => given[name] === undefined);
  if (missing.length === 0) return;
  throw new TypeError(
    `startNode: ${what} lacks ${missing.join(', ')}: implement the whole Runtime interface, or pass on the members of the runtime that openRuntime returns`,
  );
}

async function closedUnlessComplete<T extends OrderedStore | DiskLog>(
  what: string,
  opened: T,
  name: keyof T & string,
): Promise<T> {
  if (opened[name] === undefined) await opened.close();
  requireMembers(what, opened, [name]);
  return opened;
}

/**
 * Throws TypeError if the runtime or its disk is incomplete. Stores and logs exist only once they are opened, so the disk of
 * the result checks each of them then.
 */
export function checkedRuntime(runtime: Runtime): Runtime {
  requireMembers('the runtime', runtime, RUNTIME);
  const given = runtime.disk;
  requireMembers('runtime.disk', given, DISK);
  // Each call is forwarded, because the given disk may be an instance of a class with private fields.
  const disk: Disk = {
    ...relocatedDisk(given, new Map()),
    ...(given.openReserve && { openReserve: given.openReserve.bind(given) }),
    ...(given.folderInfo && { folderInfo: given.folderInfo.bind(given) }),
    ...(given.moveStore && { moveStore: given.moveStore.bind(given) }),
    openStore: async (path, options) =>
      closedUnlessComplete('the result of runtime.disk.openStore', await given.openStore(path, options), 'files'),
    openLog: async (path, replay) =>
      closedUnlessComplete('the result of runtime.disk.openLog', await given.openLog(path, replay), 'retire'),
  };
  return { ...runtime, disk };
}
