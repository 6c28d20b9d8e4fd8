// Keeps etcd and Hexkeep from sharing a data directory when kvd is installed as `etcd`. In kubeadm's static pod only the
// image decides which of them runs, and `kubeadm upgrade` can change it.

import { existsSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { identityFileIn } from '../../src/data-directory/member-identity.js';
import { ConfigError } from '../../src/errors.js';

const NOTICE = 'This is a data directory of Hexkeep. This file keeps etcd from starting in it with an empty store.\n';

/** etcd needs a directory at this path, and exits if it cannot create one. */
const snapPathIn = (dataDir: string): string => join(dataDir, 'member', 'snap');

/** `program` is the path by which kvd was started. */
export const isInstalledAsEtcd = (program = ''): boolean => basename(program) === 'etcd';

/** Throws ConfigError if both programs have data in the directory, because either data may be the current one. */
export function refuseSharedDirectory(dataDir: string): void {
  if (!existsSync(identityFileIn(dataDir))) return;
  if (statSync(snapPathIn(dataDir), { throwIfNoEntry: false })?.isDirectory() !== true) return;
  throw new ConfigError(
    `data directory ${dataDir} holds data of both Hexkeep and etcd: to use Hexkeep's, move member/snap and member/wal elsewhere; to use etcd's, run "kvctl snapshot restore ${snapPathIn(dataDir)}/db --skip-hash-check --data-dir NEW"`,
  );
}

/**
 * Makes etcd fail on this directory, which it would otherwise treat as empty. Call it only after the identity file is
 * written: without that file, kvd takes member/snap as a sign of etcd's data.
 */
export function lockOutEtcd(dataDir: string): void {
  if (!existsSync(snapPathIn(dataDir))) writeFileSync(snapPathIn(dataDir), NOTICE, { mode: 0o600 });
}
