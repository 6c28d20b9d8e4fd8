// Identifies the etcd that the benchmarks compare with.

import { spawnSync } from 'node:child_process';
import { ETCD_PROGRAM } from '../../test/support/harness/paths.js';
import { note } from '../note.js';

/** Returns a version such as `3.6.14`. Exits if the program cannot be run or is not etcd. */
export function etcdVersion(): string {
  const { error, stdout } = spawnSync(ETCD_PROGRAM, ['--version'], { encoding: 'utf8' });
  const version = error === undefined ? /^etcd Version: (\S+)/m.exec(stdout)?.[1] : undefined;
  if (version !== undefined) return version;
  note(`error: ${error?.message ?? `${ETCD_PROGRAM} --version does not print a version of etcd`}`);
  note('Put etcd on the PATH, or set HEXKEEP_ETCD to the path of its binary.');
  return process.exit(2);
}

/** The paragraph that precedes a table with figures of etcd. */
export const etcdCaption = (): string => `Compared with etcd ${etcdVersion()}.\n\n`;
