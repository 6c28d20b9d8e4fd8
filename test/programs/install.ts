// Installs the programs before the tests start, because the tests have no network. A program on PATH is used as it is.

import { spawnSync } from 'node:child_process';
import { installIfMissing } from '../support/third-party-programs.js';
import { ISOLATION } from './isolated-worker.js';
import { unpackPatroniIfMissing } from './unstable-patroni.js';

export function setup(): void {
  const { status, stderr, error } = spawnSync('unshare', [...ISOLATION, 'true'], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`this suite needs Linux, root, unshare and ip: ${error?.message ?? stderr}`);
  for (const program of ['traefik', 'vault', 'coredns', 'weed', 'postgres'] as const) installIfMissing(program);
  unpackPatroniIfMissing();
}
