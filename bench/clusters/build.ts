// Identifies the build of Hexkeep that the benchmarks measure.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { KVD } from '../../test/support/harness/paths.js';

const DIGEST_LENGTH = 8;

/** The server's version and the start of its bundle's SHA-256. The checkout's commit may be newer than the build. */
export function describeBuild(): string {
  const output = execFileSync(process.execPath, [KVD, '--version'], { encoding: 'utf8' });
  const version = /^kvd Version: (\S+)/m.exec(output)?.[1] ?? 'of an unknown version';
  const bundle = join(dirname(KVD), 'kvd', 'bundle.js');
  if (!existsSync(bundle)) return version;
  return `${version} (bundle ${createHash('sha256').update(readFileSync(bundle)).digest('hex').slice(0, DIGEST_LENGTH)})`;
}
