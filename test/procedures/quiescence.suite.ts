// Many groups in real processes: idle groups become quiescent and cost almost nothing, and leadership stays evenly
// spread as nodes stop and start.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';

const PARTITIONS = 64;
const GROUPS = PARTITIONS + 1;
const IDLE_MS = 10_000;
/**
 * As a fraction of one core. A node with one partition uses 2 to 4%, depending on the machine, and tests run in
 * parallel.
 */
const IDLE_CORE_MAX = 0.06;
/** A space report has up to 9 bytes for each of these small replicas. */
const SPACE_REPORT_BYTES = 9 * GROUPS;
/** Allows for ten node heartbeats and one space report a second to each of two peers. */
const IDLE_SENT_BYTES_PER_SECOND_MAX = 1_000 + 2 * SPACE_REPORT_BYTES;
const TICK_MS = 10;
const SAMPLE_MS = 500;

interface Figures {
  readonly quiet: number;
  readonly leading: number;
  readonly sentBytes: number;
}

async function figures(member: Member): Promise<Figures> {
  const text = await (await fetch(`http://${member.endpoint}/metrics`)).text();
  const sum = (name: string): number =>
    [...text.matchAll(new RegExp(`^${name}(?:{.*})? (.*)$`, 'gm'))].reduce(
      (total, [, value]) => total + Number(value),
      0,
    );
  return {
    quiet: sum('hexkeep_groups_quiet'),
    leading: sum('hexkeep_groups_leading'),
    sentBytes: sum('etcd_network_peer_sent_bytes_total'),
  };
}

/** CPU time that a process has used, ms. */
function cpuMs(member: Member): number {
  const stat = readFileSync(`/proc/${member.pid}/stat`, 'utf8');
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, 13);
  return (Number(user) + Number(system)) * TICK_MS;
}

/** Waits for IDLE_MS in which every member stays below IDLE_CORE_MAX. Work that a start leaves behind only delays that. */
async function untilIdle(members: readonly Member[]): Promise<void> {
  const samples: { readonly atMs: number; readonly usedMs: readonly number[] }[] = [];
  const busiest = (): number => {
    const now = { atMs: performance.now(), usedMs: members.map(cpuMs) };
    samples.push(now);
    const from = samples.findLast(({ atMs }) => now.atMs - atMs >= IDLE_MS);
    if (from === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(...now.usedMs.map((ms, i) => ms - (from.usedMs[i] ?? 0))) / (now.atMs - from.atMs);
  };
  await expect.poll(busiest, { timeout: 3 * IDLE_MS, interval: SAMPLE_MS }).toBeLessThan(IDLE_CORE_MAX);
}

const leading = (all: readonly Figures[]): number => all.reduce((total, f) => total + f.leading, 0);

const spread = (all: readonly Figures[]): number =>
  Math.max(...all.map((f) => f.leading)) - Math.min(...all.map((f) => f.leading));

const spreadAndQuiet = (members: readonly Member[]): Promise<Figures[]> =>
  until(
    'all groups to be quiescent, with evenly spread leaders',
    async () => {
      const all = await Promise.all(members.map(figures));
      return leading(all) === GROUPS && spread(all) <= 1 && all.every((f) => f.quiet === GROUPS) && all;
    },
    90_000,
    SAMPLE_MS,
  );

async function write(cluster: Cluster, member: Member): Promise<void> {
  await Promise.all(
    Array.from({ length: 100 }, (_, i) =>
      cluster.caller(member).unary(KVService.put, { key: Buffer.from(`k${i}`), value: Buffer.from('v') }),
    ),
  );
}

describe(`three nodes with ${PARTITIONS} partitions`, () => {
  it('become quiescent, spread leadership, and take over from each other', { timeout: 180_000 }, async () => {
    const cluster = await Cluster.start({
      kind: 'hexkeep',
      // The comparison of replicas after a start pauses nine times as long as it works, and would reach into the idle time.
      flags: [`--partitions=${PARTITIONS}`, '--gather-leaders=false', '--experimental-initial-corrupt-check=false'],
    });
    const [first, second, third] = cluster.members as [Member, Member, Member];
    try {
      await write(cluster, first);
      const before = await spreadAndQuiet(cluster.members);
      const beganMs = performance.now();
      await untilIdle(cluster.members);
      const idle = await Promise.all(cluster.members.map(figures));
      expect(idle.map((f) => f.leading)).toEqual(before.map((f) => f.leading));
      idle.forEach((f, i) => {
        const sent = ((f.sentBytes - (before[i]?.sentBytes ?? 0)) * 1_000) / (performance.now() - beganMs);
        expect(sent).toBeLessThan(IDLE_SENT_BYTES_PER_SECOND_MAX);
      });

      // On a graceful stop, all leadership is transferred before the process exits, half to each other node.
      // This comes before the crash, after which a node may be on probation and rank last as a successor (S12).
      expect(await second.stop()).toBe(0);
      const after = await Promise.all([first, third].map(figures));
      expect(leading(after)).toBe(GROUPS);
      expect(spread(after)).toBeLessThanOrEqual(2);
      await write(cluster, first);
      await cluster.startAll();
      await spreadAndQuiet(cluster.members);

      // Kill a process while the groups are quiescent, which leaves its groups without a leader.
      await third.kill();
      await write(cluster, first);
      await until('the others to lead everything', async () => {
        const all = await Promise.all([first, second].map(figures));
        return leading(all) === GROUPS;
      });

      await cluster.startAll();
      await spreadAndQuiet(cluster.members);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
    } finally {
      await cluster.close();
    }
  });
});
