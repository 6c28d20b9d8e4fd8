// Measures how much data a cluster with default settings accepts, with its sizes and its sampling interval scaled down.

import { setTimeout as sleep } from 'node:timers/promises';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { errors } from '../../src/errors.js';
import { type LimitName, limits } from '../../src/limits.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { until } from '../../test/support/harness/wait.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { Keys, randomValue, scatter } from '../load/data.js';
import { metricsOf, sum } from '../measure/member-metrics.js';
import { note } from '../note.js';
import { type StockClient, stockClient } from './clients.js';
import { START_MS, sequencerOf, untilSettled } from './placement.js';
import type { Sample } from './results.js';

export const SIZE_DIVISOR = 256;
const QUOTA_BYTES = limits.quotaBytesDefault / SIZE_DIVISOR;
const SCALED_LIMITS = { growthSampleMs: 200 } satisfies Partial<Record<LimitName, number>>;

const KEYS = new Keys('data/', '/value');
const VALUE_BYTES = 4_096;
/** One step follows each load sample. It is 1 % of a quota, which at full size would be 4 MB a second. */
const KEYS_PER_STEP = 20;

const LAST_SAMPLE_SECONDS = /^hexkeep_job_last_success_timestamp_seconds\{task="auto-split"\} (\S+)$/gm;

/**
 * Waits until the cluster has finished a load sample after `sinceMs`. Before a split, that includes reading the keys,
 * which takes seconds: less than one step at full size, but a fifth of the quota at this pace.
 */
async function untilSampled(cluster: Cluster, client: StockClient, sinceMs: number): Promise<void> {
  const isSampled = async (): Promise<boolean> => {
    const sequencer = await sequencerOf(client);
    const endpoints = cluster.members.filter(({ name }) => name === sequencer).map(({ endpoint }) => endpoint);
    return 1_000 * sum(await metricsOf(endpoints), LAST_SAMPLE_SECONDS) > sinceMs;
  };
  await until('a load sample', isSampled, START_MS, SCALED_LIMITS.growthSampleMs);
}

/** Returns the number of keys that were written before the first one was refused for lack of space. */
async function fillUp(cluster: Cluster, client: StockClient): Promise<number> {
  for (let count = 0; ; count += KEYS_PER_STEP) {
    await untilSettled(client);
    const startMs = Date.now();
    const puts = Array.from({ length: KEYS_PER_STEP }, (_, i) =>
      client.put(KEYS.at(scatter(count + i)), randomValue(VALUE_BYTES)),
    );
    const [outcomes] = await Promise.all([Promise.allSettled(puts), sleep(SCALED_LIMITS.growthSampleMs)]);
    const refusals = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason as Error] : []));
    for (const error of refusals) if (!error.message.includes(errors.noSpace().message)) throw error;
    if (refusals.length > 0) return count + KEYS_PER_STEP - refusals.length;
    await untilSampled(cluster, client, startMs);
  }
}

export async function measureCapacity(server: Server, members: number): Promise<Sample> {
  const cluster = await Cluster.create({
    ...clusterOptions(server),
    size: members,
    flags: [`--quota-backend-bytes=${QUOTA_BYTES}`],
    // At this low load, V8's optimizing compiler would use more CPU time than it saves.
    nodeOptions: ['--no-opt', `--import=${new URL('./member/override-limits.js', import.meta.url)}`],
  });
  let client: StockClient | undefined;
  try {
    for (const member of cluster.members) member.environment = { HEXKEEP_BENCH_LIMITS: JSON.stringify(SCALED_LIMITS) };
    await cluster.startAll(START_MS);
    client = stockClient(cluster.endpoints);
    const written = await fillUp(cluster, client);
    const { count } = await client.unary(KVService.range, { ...KEYS.range, countOnly: true });
    if (count < written) throw new Error(`${written} keys were written, but the cluster has ${count}`);
    const { partitions } = await client.unary(PartitionsService.ring, {});
    return {
      partitions: partitions.filter(({ slots }) => slots > 0).length,
      value: (written * (KEYS.at(0).length + VALUE_BYTES)) / QUOTA_BYTES,
    };
  } catch (error) {
    note(cluster.logs());
    throw error;
  } finally {
    client?.close();
    await cluster.close();
  }
}
