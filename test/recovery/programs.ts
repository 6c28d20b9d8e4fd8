// The third-party programs of the slow suites. They come from PATH, or are installed from conda-forge.

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const PACKAGES = {
  weed: 'seaweedfs',
  'kube-apiserver': 'kubernetes-server',
  'kube-controller-manager': 'kubernetes-server',
  'kube-scheduler': 'kubernetes-server',
  kubeadm: 'kubernetes-server',
  kubectl: 'kubernetes-client',
  helm: 'kubernetes-helm',
  bwrap: 'bubblewrap',
  actionlint: 'actionlint',
} as const;

const CACHE = fileURLToPath(new URL('../../node_modules/.cache/conda-forge', import.meta.url));

/** Returns the path of a program. Throws with installation instructions if it is missing and cannot be installed. */
export function programPath(program: keyof typeof PACKAGES): string {
  const name = PACKAGES[program];
  const prefix = join(CACHE, name);
  const installed = join(prefix, 'bin', program);
  const onPath = (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, program));
  const found = [...onPath, installed].find((path) => existsSync(path));
  if (found !== undefined) return found;
  if (spawnSync('micromamba', ['--version']).error !== undefined) {
    throw new Error(`${program} is needed for this test: put it on PATH, or install micromamba to get ${name}`);
  }
  execFileSync('micromamba', ['create', '--yes', '--quiet', '--prefix', prefix, '--channel', 'conda-forge', name]);
  return installed;
}
