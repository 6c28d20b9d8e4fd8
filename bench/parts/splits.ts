// Measures whether a split raises the throughput of a cluster whose members each have the same share of one core.

import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { CpuShares } from '../clusters/cgroup.js';
import { ELECTION_FLAGS } from '../clusters/limited-cluster.js';
import { clusterOptions, HEXKEEP } from '../clusters/servers.js';
import { BENCH_KEYS } from '../load/data.js';
import { untilIdle } from '../measure/cost.js';
import { measureCpu } from '../measure/cpu.js';
import { leaderFirst } from '../measure/measure.js';
import { withinSeconds } from '../measure/time-limit.js';
import { note } from '../note.js';
import { putSmall } from '../rows/put-and-get.js';
import type { Sample } from '../rows/row.js';

export interface Layout {
  readonly members: number;
  readonly replicas: number;
}

export interface Throughput {
  readonly perSecond: number;
  /** CPU time of the busiest member for each put of the cluster. */
  readonly busiestUs: number;
}

export interface SplitGain {
  readonly before: Throughput;
  readonly after: Throughput;
}

/** The share of one core for each member. The shares of ten members fit into one core, so members do not compete. */
export const SHARE = 0.1;
export const SPLIT_KEYS = 10_000;
/** Enough to keep the members busy, but not so many that they reject requests as overload. */
const CALLERS = 400;
/** A count, because a fixed time on a busy machine leaves the first measurement with less compiled code than the second. */
const WARM_UP_PUTS = 50_000;
const START_MS = 120_000;
/** Unmeasured load after the limit is applied, while the queues fill. */
const SETTLE_SECONDS = 2;

/** The partition is emptied first, because moving its keys would take longer than the measurement. */
async function split(cluster: Cluster): Promise<void> {
  const caller = cluster.caller(await cluster.leader());
  const { header } = await caller.unary(KVService.deleteRange, BENCH_KEYS.range, START_MS);
  await caller.unary(KVService.compact, { revision: header?.revision ?? 0, physical: true }, START_MS);
  await untilIdle(() => cluster.pids);
  await caller.unary(PartitionsService.split, { from: 1, to: 2 }, START_MS);
}

async function measureStep(
  cluster: Cluster,
  shares: CpuShares,
  seconds: number,
  warmUpPuts: number,
): Promise<Throughput> {
  const context = { cluster, ca: undefined, endpoints: await leaderFirst(cluster), keys: SPLIT_KEYS, run: 0 };
  const load = (length: number): Promise<Sample> =>
    withinSeconds(length + START_MS / 1_000, putSmall({ ...context, seconds: length }, CALLERS));
  const { pids } = cluster;
  // JIT compilation would take minutes under the limit.
  for (let puts = 0; puts < warmUpPuts; ) puts += (await load(SETTLE_SECONDS)).operations;
  for (const pid of pids) shares.limit(pid);
  await load(SETTLE_SECONDS);
  const stop = measureCpu(pids);
  const { perSecond = 0, operations } = await load(seconds);
  const busiestUs = stop().busiestServerUs / operations;
  for (const pid of pids) shares.free(pid);
  return { perSecond, busiestUs };
}

/** Measures one cluster before and after its first split. Throws if this user cannot create CPU cgroups. */
export async function measureSplits({ members, replicas }: Layout, seconds: number): Promise<SplitGain> {
  const shares = new CpuShares(SHARE);
  const flags = [`--replication-factor=${replicas}`, '--auto-split=false', ...ELECTION_FLAGS];
  const cluster = await Cluster.create({ ...clusterOptions(HEXKEEP), size: members, flags });
  try {
    await cluster.startAll(START_MS);
    // The first warm-up also compiles the code that both measurements share.
    const before = await measureStep(cluster, shares, seconds, 2 * WARM_UP_PUTS);
    await split(cluster);
    return { before, after: await measureStep(cluster, shares, seconds, WARM_UP_PUTS) };
  } catch (error) {
    note(cluster.logs(1_500));
    throw error;
  } finally {
    await cluster.close();
    await shares.close();
  }
}
