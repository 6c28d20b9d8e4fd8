// Samples the memory, open files and disk use of a soak test. Needs Linux's /proc.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { RealCluster } from '../cluster.js';
import { type Allowance, type Flatness, flatness, type Sample } from './flatness.js';

const MiB = 1024 * 1024;

const ALLOWANCES = {
  'memory (MiB)': { share: 0.1, amount: 8 },
  'open files': { share: 0.1, amount: 8 },
  // Two segments of the Raft log.
  'disk (MiB)': { share: 0.1, amount: 16 },
  // The number of full snapshots in the backup depends on how many gaps the faults have caused.
  'size (MiB)': { share: 0.5, amount: 8 },
} as const satisfies Readonly<Record<string, Allowance>>;

type Resource = keyof typeof ALLOWANCES;

export interface Judged extends Flatness {
  /** Such as `n1 open files`. */
  readonly name: string;
}

/** Mapped files do not count, because the kernel can drop them. */
function anonymousMiB(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const kiB = (field: string): number => Number(new RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(status)?.[1] ?? 0);
  return (kiB('RssAnon') + kiB('VmSwap')) / 1024;
}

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

export class Resources {
  readonly #series = new Map<string, { readonly resource: Resource; readonly samples: Sample[] }>();

  /** Returns the new values by name. Memory is sampled only for `spared`, because a restart resets it. */
  sample(atMs: number, cluster: RealCluster, spared: string, backup: string): Record<string, number> {
    const values: Record<string, number> = {};
    const add = (owner: string, resource: Resource, value: number): void => {
      const name = `${owner} ${resource}`;
      const series = this.#series.get(name) ?? { resource, samples: [] };
      this.#series.set(name, series);
      series.samples.push({ atMs, value });
      values[name] = Math.round(value);
    };
    for (const name of cluster.names) {
      const pid = cluster.pid(name);
      if (pid === undefined) throw new Error(`${name} is not running:\n${cluster.lastLines(name)}`);
      if (name === spared) add(name, 'memory (MiB)', anonymousMiB(pid));
      add(name, 'open files', readdirSync(`/proc/${pid}/fd`).length);
      add(name, 'disk (MiB)', folderMiB(cluster.dataDir(name)));
    }
    add('backup', 'size (MiB)', folderMiB(backup));
    return values;
  }

  judge(): Judged[] {
    return [...this.#series].map(([name, { resource, samples }]) => ({
      name,
      ...flatness(samples, ALLOWANCES[resource]),
    }));
  }
}
