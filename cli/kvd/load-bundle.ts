// Loads the bundled server with V8's code cache, which saves compiling it at every start.
//
// A cache is code, so it lies beside the bundle: only a user who could replace the bundle can replace its cache. The
// build writes one for its version of Node.js. A member that cannot use that one, as in the npm package, writes its own
// if the folder is writable. Node's compile cache would need a folder that nothing else protects.

import { closeSync, fchmodSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { cachedDataVersionTag } from 'node:v8';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

const CHECKSUM_BYTES = 4;
const OWNER_WRITES = 0o644;
const OTHERS_WRITE = 0o022;

export interface Bundle {
  readonly exports: object;
  /** False if each cache is missing, damaged or outdated, or was written with other V8 flags. */
  readonly isCached: boolean;
  /** Saves the code that has been compiled so far as the build's cache, unless V8's flags have changed since the load. */
  writeCache(): void;
}

interface CacheFile {
  readonly path: string;
  /** The checksum of what the code depends on. V8 verifies only the length of the source, and would run damaged code. */
  readonly seed: number;
}

/** Whether only this process's user or the owner of the bundle can have written the file. Windows has no such modes. */
function isTrusted(path: string, bundle: string): boolean {
  if (process.geteuid === undefined) return true;
  const [cache, code] = [statSync(path), statSync(bundle)];
  const isOwnerKnown = cache.uid === process.geteuid() || cache.uid === code.uid;
  return cache.isFile() && isOwnerKnown && (cache.mode & ~code.mode & OTHERS_WRITE) === 0;
}

function read({ path, seed }: CacheFile, bundle: string): Buffer | undefined {
  try {
    if (!isTrusted(path, bundle)) return undefined;
    const bytes = readFileSync(path);
    const code = bytes.subarray(0, -CHECKSUM_BYTES);
    return bytes.readUInt32LE(code.length) === crc32(code, seed) ? code : undefined;
  } catch {
    return undefined;
  }
}

/** A reader of a partly written file finds a wrong checksum, so members that start together need no lock. */
function write({ path, seed }: CacheFile, script: Script): void {
  rmSync(path, { force: true });
  // This fails before the expensive step if the folder is read-only. It never follows a link.
  const file = openSync(path, 'wx', OWNER_WRITES);
  try {
    // Root's umask must not hide the cache from the service's user.
    fchmodSync(file, OWNER_WRITES);
    const [code, checksum] = [script.createCachedData(), Buffer.alloc(CHECKSUM_BYTES)];
    checksum.writeUInt32LE(crc32(code, seed));
    writeFileSync(file, Buffer.concat([code, checksum]));
  } finally {
    closeSync(file);
  }
}

/**
 * Runs `file`, an ASCII script whose value is a function that wraps a CommonJS module (scripts/bundle-kvd.mjs). Cached code
 * cannot use `import()`, so it gets a function for that, which resolves paths from this folder. Call this before
 * changing V8's flags, because a cache is valid only with those of the process that wrote it.
 */
export function loadBundle(file: string): Bundle {
  const source = readFileSync(file);
  const [seed, tag] = [crc32(source), cachedDataVersionTag()];
  const built = { path: `${file}.${process.version}-${process.platform}-${process.arch}.cache`, seed };
  // One file serves all versions and flags in turn, so caches do not accumulate.
  const own = { path: `${file}.cache`, seed: crc32(`${process.version} ${tag}`, seed) };
  const cachedData = read(own, file) ?? read(built, file);
  const script = new Script(source.toString('latin1'), { filename: pathToFileURL(file).href, cachedData });
  const exports = {};
  const importModule = (name: string): Promise<unknown> => import(name);
  script.runInThisContext()(exports, createRequire(file), file, dirname(file), importModule);
  const isCached = script.cachedDataRejected === false;
  try {
    if (!isCached) write(own, script);
  } catch {
    // The next start compiles the bundle again.
  }
  const writeCache = (): void => {
    if (cachedDataVersionTag() !== tag) return;
    write(built, script);
    rmSync(own.path, { force: true });
  };
  return { exports, isCached, writeCache };
}
