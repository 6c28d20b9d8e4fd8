// Installs the programs before the tests start, because the tests have no network. A program on PATH is used as it is.

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { ROOT } from '../support/harness/paths.js';
import { ISOLATION } from './isolated-worker.js';

/** The conda-forge package of each program, in the version that docs/guide/etcd.md names. */
const PACKAGES: Readonly<Record<string, string>> = {
  traefik: 'traefik=3.7.1',
  vault: 'vault=2.0.1',
  coredns: 'coredns=1.8.4',
  weed: 'seaweedfs=4.18',
  // Debian's package would start a database on this machine.
  postgres: 'postgresql=15',
};

const prefixOf = (spec: string): string => join(ROOT, 'node_modules', '.cache', 'conda-forge', spec.replace('=', '-'));

function find(program: string): string | undefined {
  const spec = PACKAGES[program];
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  if (spec !== undefined) folders.push(join(prefixOf(spec), 'bin'));
  return folders.map((folder) => join(folder, program)).find((path) => existsSync(path));
}

/** Throws with installation instructions if the program is missing. */
export function pathOf(program: string): string {
  const path = find(program);
  if (path !== undefined) return path;
  const spec = PACKAGES[program];
  const remedy = spec === undefined ? "install Debian's package" : `install micromamba to get ${spec} from conda-forge`;
  throw new Error(`${program} is needed for this test: put it on PATH, or ${remedy}`);
}

export function setup(): void {
  const { status, stderr, error } = spawnSync('unshare', [...ISOLATION, 'true'], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`this suite needs Linux, root, unshare and ip: ${error?.message ?? stderr}`);
  if (find('micromamba') === undefined) return;
  for (const [program, spec] of Object.entries(PACKAGES)) {
    if (find(program) !== undefined) continue;
    const source = ['--override-channels', '--channel', 'conda-forge'];
    execFileSync('micromamba', ['create', '--yes', '--quiet', '--prefix', prefixOf(spec), ...source, spec]);
  }
}
