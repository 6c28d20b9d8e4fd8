// The reference programs, etcd and etcdctl, that tests compare Hexkeep with.

import { spawnSync } from 'node:child_process';
import { ETCD_PROGRAM, ETCDCTL_PROGRAM } from './paths.js';

/** Throws with installation instructions if the program is missing, so that tests fail instead of being skipped. */
export function requireProgram(program: 'etcd' | 'etcdctl'): void {
  if (spawnSync(program === 'etcd' ? ETCD_PROGRAM : ETCDCTL_PROGRAM, ['--version']).error === undefined) return;
  const debianPackage = program === 'etcd' ? 'etcd-server' : 'etcd-client';
  throw new Error(`${program} is needed for this test: apt-get install ${debianPackage}`);
}

/**
 * The process environment without the developer's own etcd and kvctl settings, and without additional CAs, which can
 * triple the time that Node.js needs to start.
 */
export function cleanEnvironment(): NodeJS.ProcessEnv {
  const foreign = ([name]: [string, unknown]): boolean =>
    !/^((ETCD|ETCDCTL|KVCTL)_|VITEST|NODE_EXTRA_CA_CERTS$)/.test(name);
  return { ...Object.fromEntries(Object.entries(process.env).filter(foreign)), ETCDCTL_API: '3' };
}
