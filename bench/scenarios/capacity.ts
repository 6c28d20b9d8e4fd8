// Measures the CPU cost of a put for each node involved, and extrapolates to larger clusters.
// `npm run bench:capacity -- [--seconds N]`
//
// It writes to one partition with two replicas in a five-node cluster. The serving node, the partition's leader, its
// follower and the sequencer are four different nodes, so the CPU time of each process is the cost of one role.

import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { PartitionsService, type RingPartition } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { sleep, until } from '../../test/support/harness/wait.js';
import { h2load } from '../load/h2load.js';
import { processCpuUs } from '../measure/cpu.js';
import { type Costs, modelTable, ROLES } from './capacity-model.js';

const NODES = 5;
const PARTITIONS = 8;
const REPLICAS = 2;
const CALLERS = 64;
const WARM_UP_SECONDS = 4;
const PLACED_MS = 60_000;

const note = (text: string): void => void process.stderr.write(`${text}\n`);

interface RoleAssignment {
  readonly key: Buffer;
  readonly members: { readonly [Role in keyof Costs]: Member };
}

/**
 * Finds a partition whose leader and follower are distinct from the node that assigns revisions (the sequencer) and
 * from the node that receives the requests. Undefined if there is none yet.
 */
async function assignRoles(cluster: Cluster): Promise<RoleAssignment | undefined> {
  const sequencer = await cluster.leader();
  const caller = cluster.caller(sequencer);
  const { partitions } = await caller.unary(PartitionsService.ring, {});
  const ids = new Map(
    await Promise.all(cluster.members.map(async (m) => [(await cluster.status(m)).header?.memberId ?? 0n, m] as const)),
  );
  const settled = ({ voters, target }: RingPartition): boolean =>
    voters.length === REPLICAS && [...voters].sort().join() === [...target].sort().join();
  if (!partitions.every(settled)) return undefined;
  for (const { number, leaderMemberId, voters } of partitions) {
    const leader = ids.get(leaderMemberId);
    const follower = ids.get(voters.find((id) => id !== leaderMemberId) ?? 0n);
    const serving = cluster.members.find((m) => m !== leader && m !== follower && m !== sequencer);
    if (leader === undefined || follower === undefined || serving === undefined) continue;
    if (leader === sequencer || follower === sequencer) continue;
    for (let i = 0; i < 1_000; i++) {
      const key = Buffer.from(`capacity-${i}`);
      if ((await caller.unary(PartitionsService.locate, { key })).partition !== number) continue;
      return { key, members: { serving, leader, follower, sequencer } };
    }
  }
  return undefined;
}

async function measureCosts(cluster: Cluster, { key, members }: RoleAssignment, seconds: number): Promise<Costs> {
  const folder = mkdtempSync(join(cluster.folder, 'load-'));
  const value = Buffer.alloc(256, 'v');
  const body = (): Uint8Array => KVService.put.request.encode({ key, value });
  const load = (length: number) =>
    h2load({
      endpoints: [members.serving.endpoint],
      path: KVService.put.path,
      body,
      callers: CALLERS,
      seconds: length,
      folder,
    });
  await load(WARM_UP_SECONDS);
  const cpu = (): number[] => ROLES.map((role) => processCpuUs(members[role].pid as number));
  const before = cpu();
  const { done, perSecond } = await load(seconds);
  const used = cpu().map((us, i) => (us - (before[i] as number)) / done);
  note(
    `${Math.round(perSecond)} puts a second: ${ROLES.map((role, i) => `${role} ${used[i]?.toFixed(1)} µs`).join(', ')}`,
  );
  return Object.fromEntries(ROLES.map((role, i) => [role, used[i] as number])) as unknown as Costs;
}

const { seconds } = new Command('bench:capacity')
  .description(
    'Measures the CPU cost of a put for each node involved, and estimates the throughput of other cluster sizes.',
  )
  .option('--seconds <n>', 'length of the measurement', Number, 10)
  .parse()
  .opts<{ seconds: number }>();

const cluster = await Cluster.start({
  kind: 'hexkeep',
  size: NODES,
  flags: [`--partitions=${PARTITIONS}`, `--replication-factor=${REPLICAS}`],
});
try {
  const found = await until(
    'all replicas to be placed, with the four roles on four different nodes',
    () => assignRoles(cluster),
    PLACED_MS,
  );
  // Wait until the nodes have cleaned up after the replica moves.
  await sleep(5_000);
  const costs = await measureCosts(cluster, found, seconds);
  process.stdout.write(`${modelTable(costs)}\n`);
} finally {
  await cluster.close();
}
