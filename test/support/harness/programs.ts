// The reference programs, etcd and etcdctl, that tests compare Hexkeep with.

import { spawnSync } from 'node:child_process';
import { ETCD_PROGRAM, ETCDCTL_PROGRAM } from './paths.js';

/** Throws with installation instructions if the program is missing, so that tests fail instead of being skipped. */
export function requireProgram(program: 'etcd' | 'etcdctl'): void {
  if (spawnSync(program === 'etcd' ? ETCD_PROGRAM : ETCDCTL_PROGRAM, ['--version']).error === undefined) return;
  const debianPackage = program === 'etcd' ? 'etcd-server' : 'etcd-client';
  throw new Error(`${program} is needed for this test: apt-get install ${debianPackage}`);
}

/** The process environment without the developer's own etcd and kvctl settings. */
export function cleanEnvironment(): NodeJS.ProcessEnv {
  const foreign = ([name]: [string, unknown]): boolean => !/^(ETCD|ETCDCTL|KVCTL)_/.test(name);
  return { ...Object.fromEntries(Object.entries(process.env).filter(foreign)), ETCDCTL_API: '3' };
}
