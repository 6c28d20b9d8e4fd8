// How long planned moves leave a cell unserved, during a rolling deploy that starts each new worker first.

import { sleep } from '../../../test/support/harness/wait.js';
import { percentiles } from '../../measure/latencies.js';
import { cellIds, type Figures, type Fleet, type Host } from './fleet.js';
import type { Term } from './host.js';

const CELLS = 200;
const WORKERS = 3;
const PREPARE_MS = 2_000;
const QUIET_MS = 300;
const REQUESTS_PER_SECOND = 200;

/** The times between consecutive acquisitions of a cell, if the later one began after `sinceMs`. */
function gapsMs(terms: Term[], sinceMs: number): number[] {
  const last = new Map<string, Term>();
  return terms
    .sort((a, b) => a.startMs - b.startMs)
    .flatMap((term) => {
      const before = last.get(term.id);
      last.set(term.id, term);
      if (before === undefined || term.startMs < sinceMs) return [];
      const { endMs = Number.POSITIVE_INFINITY } = before;
      if (endMs > term.startMs) throw new Error(`${term.id} had two owners`);
      return [term.startMs - endMs];
    });
}

const start = (fleet: Fleet): Promise<Host> =>
  fleet.host().join({ name: `worker-${fleet.hosts.length}`, prepareMs: PREPARE_MS });

/** Replaces the running workers, oldest first, with new processes. */
async function deploy(fleet: Fleet): Promise<Figures> {
  const [old, ids, beganMs] = [fleet.hosts.slice(-WORKERS), cellIds(CELLS), Number(process.hrtime.bigint()) / 1e6];
  const [done, latencies] = [new AbortController(), [] as number[]];
  const pick = (): string => ids[Math.floor(Math.random() * CELLS)] as string;
  const load = fleet.load(REQUESTS_PER_SECOND, pick, done.signal, (_, ms) => latencies.push(ms));
  try {
    for (const host of old) {
      await start(fleet);
      await sleep(PREPARE_MS);
      await fleet.rest(CELLS, QUIET_MS);
      await host.run({ kind: 'leave' });
      await fleet.rest(CELLS, QUIET_MS);
    }
  } finally {
    done.abort();
    await load;
  }
  const terms = await Promise.all(fleet.hosts.slice(-2 * WORKERS).map((host) => host.run({ kind: 'terms' })));
  for (const host of old) host.process.kill('SIGKILL');
  const gaps = gapsMs(terms.flat(), beganMs);
  const { p50, p99 } = percentiles(gaps);
  return {
    'planned moves': gaps.length,
    'a moving cell is unserved, p50 (ms)': p50,
    'a moving cell is unserved, p99 (ms)': p99,
    'routed requests, p99 (ms)': percentiles(latencies).p99,
    'routed requests, longest (ms)': Math.max(...latencies),
  };
}

/** Returns the figures of `count` deploys. The one before them warms up the members and the router, and is left out. */
export async function measureMoves(fleet: Fleet, count: number): Promise<Figures[]> {
  await Promise.all(Array.from({ length: WORKERS }, () => start(fleet)));
  await fleet.group.add(cellIds(CELLS));
  await fleet.rest(CELLS, 0);
  const deploys: Figures[] = [];
  while (deploys.length <= count) deploys.push(await deploy(fleet));
  return deploys.slice(1);
}
