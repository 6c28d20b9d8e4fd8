// Measures one workload (a row of the results table) on one cluster, and retries if other processes disturb the
// measurement.

import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../test/harness/cluster.js';
import { sleep } from '../../test/harness/wait.js';
import type { Row, RowContext } from '../rows/row.js';
import { measureCpu } from './cpu.js';
import type { Measurement } from './result-table.js';

/** A measurement is unreliable if other processes use more cores than this. */
export const OTHER_CORES_MAX = 0.3;
const ATTEMPTS = 4;
/** JIT-compiled code needs a few seconds of load to reach full speed. Both products get the same warm-up. */
const WARM_UP_SECONDS = 4;
/** Pause after a load, while the servers flush, compact and collect garbage. */
const SETTLE_MS = 500;

let runs = 0;

async function context(cluster: Cluster, seconds: number): Promise<RowContext> {
  const leader = await cluster.leader();
  const others = cluster.members.filter((m) => m !== leader);
  const folder = mkdtempSync(join(cluster.folder, 'load-'));
  const scheme = leader.options.scheme === 'https' ? 'https://' : '';
  const endpoints = [leader, ...others].map((m) => `${scheme}${m.endpoint}`);
  // The run number is unique within this process, so a reused cluster never sees the same one twice.
  return { cluster, endpoints, seconds, folder, run: runs++ };
}

async function attempt(row: Row, cluster: Cluster, seconds: number): Promise<Measurement> {
  const c = await context(cluster, seconds);
  try {
    const stop = measureCpu(cluster.pids);
    const sample = await row.run(c);
    const cpu = stop();
    return {
      perSecond: sample.perSecond,
      p50Ms: sample.p50Ms,
      p99Ms: sample.p99Ms,
      cpuUs: sample.operations === 0 ? undefined : cpu.serversUs / sample.operations,
      otherCores: row.disruptive === true ? 0 : cpu.otherCores,
    };
  } finally {
    rmSync(c.folder, { recursive: true, force: true });
  }
}

/** Prepares and warms up a cluster. Call it once before measuring. */
export async function warmUp(row: Row, cluster: Cluster, seconds: number): Promise<void> {
  if (row.prepare !== undefined) await row.prepare(await context(cluster, seconds));
  if (row.disruptive !== true) await attempt(row, cluster, WARM_UP_SECONDS);
}

/** Returns the least disturbed of a few attempts. `otherCores` exceeds `OTHER_CORES_MAX` if all were disturbed. */
export async function measure(row: Row, cluster: Cluster, seconds: number): Promise<Measurement> {
  let best: Measurement | undefined;
  for (let i = 0; i < ATTEMPTS; i++) {
    await sleep(SETTLE_MS);
    const found = await attempt(row, cluster, seconds);
    if (best === undefined || found.otherCores < best.otherCores) best = found;
    if (best.otherCores <= OTHER_CORES_MAX) break;
  }
  return best as Measurement;
}
