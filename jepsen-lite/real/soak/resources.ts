// Samples the descriptors, disk use and metrics of a soak test's members.

import { realpathSync, statSync } from 'node:fs';
import { get } from 'node:https';
import { basename, dirname } from 'node:path';
import { text } from 'node:stream/consumers';
import { MiB } from '../../../src/constants/units.js';
import { BLOCKS_FOLDER } from '../../../src/disk/blocks/framed-files.js';
import type { RealCluster } from '../cluster.js';
import { filesOf } from '../disk/files.js';
import { descriptors } from './proc.js';
import type { Figures } from './trends.js';

const METRICS_MS = 10_000;

/** Ignores files that are removed meanwhile. */
const folderMiB = (folder: string): number =>
  filesOf(folder).reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0) / MiB;

/** How often a healthy member has a data file open. */
function usualDescriptors(path: string): number {
  // LevelDB's cache, the scrub and `LevelFiles` each keep a table open.
  if (path.endsWith('.ldb')) return 3;
  // Logs and manifests have two users. A segment of the history has only its cached descriptor.
  return basename(dirname(path)) === BLOCKS_FOLDER ? 1 : 2;
}

export interface DescriptorCounts {
  /** Those of tables that LevelDB has deleted. */
  readonly replaced: number;
  /** Those that no data file explains, such as sockets, other deleted files and further descriptors of a file. */
  readonly other: number;
}

/** The usual descriptors of data files are left out. They follow compactions and caches, which would hide a slow leak. */
export function countDescriptors(paths: readonly string[], dataDir: string): DescriptorCounts {
  const counts = { replaced: 0, other: 0 };
  for (const [path, { length }] of Map.groupBy(paths, (one) => one)) {
    if (!path.startsWith(`${dataDir}/`)) counts.other += length;
    else if (path.endsWith('.ldb (deleted)')) counts.replaced += length;
    else if (path.endsWith(' (deleted)')) counts.other += length;
    else counts.other += Math.max(0, length - usualDescriptors(path));
  }
  return counts;
}

/** `pids` has the process of each member. */
export function resources(
  cluster: Pick<RealCluster, 'dataDir'>,
  pids: ReadonlyMap<string, number>,
  backup: string,
): Figures {
  const each = (value: (dataDir: string, pid: number) => number): Record<string, number> =>
    Object.fromEntries([...pids].map(([name, pid]) => [name, value(realpathSync(cluster.dataDir(name)), pid)]));
  const count = (kind: keyof DescriptorCounts): Record<string, number> =>
    each((dataDir, pid) => countDescriptors(descriptors(pid), dataDir)[kind]);
  return {
    'data files': each((dataDir) => filesOf(dataDir).length),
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
