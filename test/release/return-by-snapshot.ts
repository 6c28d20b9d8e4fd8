// The way back to an earlier release, once the data has a format that it does not open.

import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { NEWEST_CLUSTER_VERSION } from '../../src/features.js';
import type { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { restartWith } from './old-cluster.js';

/** Runs the kvctl that belongs to the build `kvd`, and resolves to its output. */
export async function kvctlOf(kvd: string, { endpoint }: Member, ...args: string[]): Promise<string> {
  const command = [join(kvd, '..', 'kvctl.js'), `--endpoints=${endpoint}`, ...args];
  return (await promisify(execFile)(process.execPath, command)).stdout;
}

/** Checks that the build `released` refuses the data, and starts the cluster with that build from a snapshot. */
export async function returnBySnapshot(cluster: Cluster, released: string): Promise<void> {
  const [first] = cluster.members as [Member];
  const file = join(cluster.folder, 'snapshot.db');
  await kvctlOf(KVD, first, 'snapshot', 'save', file);
  await Promise.all(cluster.members.map((member) => member.stop()));
  first.kvd = released;
  first.start();
  expect(await first.exited).not.toBe(0);
  expect(first.log).toContain(`has data format ${NEWEST_CLUSTER_VERSION}`);
  await restoreWith(released, cluster, file);
  await restartWith(released, ...cluster.members);
}

/** Replaces the data of the stopped members with a snapshot, by the kvctl of the build `kvd`. */
export async function restoreWith(kvd: string, { members }: Cluster, file: string): Promise<void> {
  await Promise.all(
    members.map((member) => {
      rmSync(member.options.dataDir, { recursive: true });
      const flags = member.args().filter((flag) => /^--(name|data-dir|initial-(?!cluster-state))/.test(flag));
      return kvctlOf(kvd, member, 'snapshot', 'restore', file, ...flags);
    }),
  );
}
