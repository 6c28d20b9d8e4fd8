import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { RealCluster } from './cluster.js';
import { projectFolder } from './project.js';

/**
 * Kills all members and replaces their data with `kvctl backup restore`. Does not start them. Resolves to the lowest
 * revision at which the restored cluster may continue.
 */
export async function restoreMembers(cluster: RealCluster, backup: string, flags: readonly string[]): Promise<number> {
  const { names, network, scheme, security } = cluster;
  await Promise.all(names.map((name) => cluster.kill(name)));
  const peerUrl = (name: string): string => `${scheme}://${network.peerAddress(name)}`;
  const proposals: number[] = [];
  for (const name of names) {
    const dataDir = cluster.dataDir(name);
    rmSync(dataDir, { recursive: true, force: true });
    const { stdout } = await promisify(execFile)(process.execPath, [
      join(projectFolder(), 'dist', 'cli', 'kvctl.js'),
      ...['backup', 'restore', backup, '--write-out=json', ...flags],
      ...[`--name=${name}`, `--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl(name)}`],
      `--initial-cluster=${names.map((one) => `${one}=${peerUrl(one)}`).join()}`,
      ...(security === undefined ? [] : [`--data-encryption-key-file=${security.dataKeyFile}`]),
    ]);
    proposals.push((JSON.parse(stdout) as { continuesAt: number }).continuesAt);
  }
  return Math.min(...proposals);
}
