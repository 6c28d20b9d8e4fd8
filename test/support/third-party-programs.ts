// The third-party programs of the slow suites. They come from PATH, or are installed from conda-forge.

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The conda-forge package of each program. The versions are those that docs/guide/etcd.md names. */
const PACKAGES = {
  traefik: 'traefik=3.7.1',
  vault: 'vault=2.0.1',
  coredns: 'coredns=1.8.4',
  weed: 'seaweedfs=4.18',
  // Debian's package would start a database on this machine.
  postgres: 'postgresql=15',
  'kube-apiserver': 'kubernetes-server',
  'kube-controller-manager': 'kubernetes-server',
  'kube-scheduler': 'kubernetes-server',
  kubeadm: 'kubernetes-server',
  kubectl: 'kubernetes-client',
  helm: 'kubernetes-helm',
  bwrap: 'bubblewrap',
  actionlint: 'actionlint',
} as const;

type ProgramName = keyof typeof PACKAGES;

const CACHE = fileURLToPath(new URL('../../node_modules/.cache/conda-forge', import.meta.url));

const prefixOf = (program: ProgramName): string => join(CACHE, PACKAGES[program].replace('=', '-'));

function find(program: ProgramName): string | undefined {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), join(prefixOf(program), 'bin')];
  return folders.map((folder) => join(folder, program)).find((path) => existsSync(path));
}

/** Does nothing without micromamba. */
export function installIfMissing(program: ProgramName): void {
  if (find(program) !== undefined || spawnSync('micromamba', ['--version']).error !== undefined) return;
  const source = ['--override-channels', '--channel', 'conda-forge', PACKAGES[program]];
  execFileSync('micromamba', ['create', '--yes', '--quiet', '--prefix', prefixOf(program), ...source]);
}

/** Returns the path of a program. Throws with installation instructions if it is missing and cannot be installed. */
export function programPath(program: ProgramName): string {
  installIfMissing(program);
  const path = find(program);
  if (path !== undefined) return path;
  const remedy = `put it on PATH, or install micromamba to get ${PACKAGES[program]}`;
  throw new Error(`${program} is needed for this test: ${remedy}`);
}
