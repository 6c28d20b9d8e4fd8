// Loads the bundled server with V8's code cache, which saves parsing it at every start. The build writes the cache, and a
// member only reads it. Node's own compile cache would need a folder in which the member may write code.

import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

const CHECKSUM_BYTES = 4;

export interface Bundle {
  readonly exports: object;
  /** False if the cache is missing, damaged or outdated, or if Node has other V8 flags than it had in the build. */
  readonly isCached: boolean;
  /** Saves the code that has been compiled so far. */
  writeCache(): void;
}

/** V8 verifies only the length of the source, and would run a damaged cache. So one checksum covers both. */
const checksumOf = (source: Buffer, code: Buffer): number => crc32(code, crc32(source));

function readCache(file: string, source: Buffer): Buffer | undefined {
  try {
    const bytes = readFileSync(file);
    const code = bytes.subarray(0, -CHECKSUM_BYTES);
    return bytes.readUInt32LE(code.length) === checksumOf(source, code) ? code : undefined;
  } catch {
    return undefined;
  }
}

function writeCache(cacheFile: string, file: string, script: Script): void {
  const [code, checksum] = [script.createCachedData(), Buffer.alloc(CHECKSUM_BYTES)];
  checksum.writeUInt32LE(checksumOf(readFileSync(file), code));
  writeFileSync(cacheFile, Buffer.concat([code, checksum]));
}

/**
 * Runs `file`, an ASCII script whose value is a function that wraps a CommonJS module (scripts/bundle-kvd.mjs). Cached code
 * cannot use `import()`, so it gets a function for that, which resolves paths from this folder.
 */
export function loadBundle(file: string): Bundle {
  const cacheFile = `${file}.${process.version}-${process.platform}-${process.arch}.cache`;
  const source = readFileSync(file);
  const cachedData = readCache(cacheFile, source);
  const script = new Script(source.toString('latin1'), { filename: pathToFileURL(file).href, cachedData });
  const exports = {};
  const importModule = (name: string): Promise<unknown> => import(name);
  script.runInThisContext()(exports, createRequire(file), file, dirname(file), importModule);
  return {
    exports,
    isCached: script.cachedDataRejected === false,
    writeCache: () => writeCache(cacheFile, file, script),
  };
}
