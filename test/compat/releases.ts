// The release of the etcd that Hexkeep is compared with. Where releases differ, Hexkeep follows the newer one.

import { spawnSync } from 'node:child_process';
import { ETCD_PROGRAM, ETCDCTL_PROGRAM } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';

function minorOf(program: string, argument: string): number {
  const { stdout } = spawnSync(program, [argument], { encoding: 'utf8', env: cleanEnvironment() });
  return Number(/version: 3\.(\d+)/i.exec(stdout ?? '')?.[1]);
}

/** 6 for etcd 3.6. */
export const ETCD_MINOR: number = minorOf(ETCD_PROGRAM, '--version');
export const ETCDCTL_MINOR: number = minorOf(ETCDCTL_PROGRAM, 'version');
