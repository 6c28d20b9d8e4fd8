// Samples the descriptors, disk use and metrics of a soak test's members.

import { readdirSync, realpathSync, statSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { MiB } from '../../../src/constants/units.js';
import type { RealCluster } from '../cluster.js';
import { descriptors } from './proc.js';
import type { Figures } from './trends.js';

const METRICS_MS = 10_000;

/** Ignores files that are removed meanwhile. */
function folderMiB(folder: string): number {
  let miB = 0;
  try {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      miB += entry.isDirectory() ? folderMiB(path) : (statSync(path, { throwIfNoEntry: false })?.size ?? 0) / MiB;
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  return miB;
}

type DescriptorKind = 'data' | 'replaced' | 'other';

/** The numbers of data files and of replaced tables vary, which would hide a slow leak of sockets or deleted files. */
export function descriptorKind(path: string, dataDir: string): DescriptorKind {
  if (!path.startsWith(`${dataDir}/`)) return 'other';
  if (path.endsWith('.ldb (deleted)')) return 'replaced';
  return path.endsWith(' (deleted)') ? 'other' : 'data';
}

/** `pids` has the process of each member. */
export function resources(
  cluster: Pick<RealCluster, 'dataDir'>,
  pids: ReadonlyMap<string, number>,
  backup: string,
): Figures {
  const each = (value: (dataDir: string, pid: number) => number): Record<string, number> =>
    Object.fromEntries([...pids].map(([name, pid]) => [name, value(realpathSync(cluster.dataDir(name)), pid)]));
  const count = (kind: DescriptorKind): Record<string, number> =>
    each((dataDir, pid) => descriptors(pid).filter((path) => descriptorKind(path, dataDir) === kind).length);
  return {
    'open data files': count('data'),
    'replaced tables': count('replaced'),
    'other descriptors': count('other'),
    'disk (MiB)': each(folderMiB),
    'size (MiB)': { backup: folderMiB(backup) },
  };
}

/** What explains a member's figures, and is not judged. */
export interface Details {
  readonly pid: number;
  readonly descriptors: readonly string[];
  /** The lines of /metrics that are not zero, or the reason why they are missing. */
  readonly metrics: readonly string[];
}

export async function detailsOf({ network, security }: RealCluster, name: string, pid: number): Promise<Details> {
  const { ca = '', serverName } = security?.operator.tls ?? {};
  const options = {
    ca: Buffer.from(ca),
    servername: serverName,
    agent: false,
    signal: AbortSignal.timeout(METRICS_MS),
  };
  const page = await new Promise<string>((resolve, reject) => {
    get(`https://${network.clientAddress(name)}/metrics`, options, (body) => resolve(text(body))).on('error', reject);
  }).catch((error: Error) => error.message);
  return { pid, descriptors: descriptors(pid), metrics: page.split('\n').filter((line) => !/^#|^$| 0$/.test(line)) };
}
