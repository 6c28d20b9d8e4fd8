// Paths of the programs under test.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

function findRoot(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, 'package.json'))) {
    const parent = dirname(folder);
    if (parent === folder) return process.cwd();
    folder = parent;
  }
  return folder;
}

/** The project's root folder, whether this file runs from the source tree or from the build output. */
export const ROOT = findRoot();

/** The program that the package installs as `kvd`; HEXKEEP_KVD selects another build. */
export const KVD = process.env['HEXKEEP_KVD'] ?? join(ROOT, 'dist', 'cli', 'kvd.cjs');

/** The etcd server that clusters run; HEXKEEP_ETCD selects another than the one on the PATH. */
export const ETCD_PROGRAM = process.env['HEXKEEP_ETCD'] ?? 'etcd';

/** The etcdctl that tests compare with; HEXKEEP_ETCDCTL selects another than the one on the PATH. */
export const ETCDCTL_PROGRAM = process.env['HEXKEEP_ETCDCTL'] ?? 'etcdctl';
