// Partition replicas in real processes: placement, moves, replacement, and invalid requests.

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type PartitionRingResponse, PartitionsService } from '../../proto/gen/hexkeep.js';
import { freePorts } from '../../src/net/free-ports.js';
import { type Outcome, ResidentKvctl } from '../kvctl/run.js';
import { Cluster } from '../support/harness/cluster.js';
import { Member } from '../support/harness/member.js';
import { LONG_WAIT, sleep, until } from '../support/harness/wait.js';

const PARTITIONS = 6;
const MEMBERS = 5;
const REPLACE_AFTER_MS = 2_000;

let cluster: Cluster;
let resident: ResidentKvctl;

beforeAll(async () => {
  resident = new ResidentKvctl();
  const flags = [`--partitions=${PARTITIONS}`, '--replication-factor=3', `--replace-after=${REPLACE_AFTER_MS}ms`];
  cluster = await Cluster.start({ kind: 'hexkeep', size: MEMBERS, flags });
}, 60_000);

afterAll(async () => {
  resident.close();
  await cluster.close();
});

const kvctl = (line: string): Promise<Outcome> =>
  resident.run([
    `--endpoints=${running()
      .map((m) => m.endpoint)
      .join(',')}`,
    ...line.split(' '),
  ]);
const running = (): Member[] => cluster.members.filter((m) => m.pid !== undefined);
const ring = (): Promise<PartitionRingResponse> =>
  cluster.caller(running()[0] as Member).unary(PartitionsService.ring, {}, 2_000);

/** Waits until every partition has its planned voters, spread evenly over `members` members. */
async function placed(factor: number, members = MEMBERS): Promise<PartitionRingResponse> {
  return until(`${factor} votes in each partition on ${members} members`, async () => {
    const now = await ring().catch(() => undefined);
    if (now === undefined || now.partitions.length !== PARTITIONS) return undefined;
    const same = (a: readonly bigint[], b: readonly bigint[]): boolean => [...a].sort().join() === [...b].sort().join();
    const settled = now.partitions.every(
      (p) =>
        p.voters.length === factor && same(p.voters, p.wanted) && same(p.wanted, p.target) && p.leaderMemberId > 0n,
    );
    const loads = now.members.map((m) => m.replicas).filter((n) => n > 0);
    return settled && loads.length === members && Math.max(...loads) - Math.min(...loads) <= 1 ? now : undefined;
  });
}

async function keysAreThere(): Promise<void> {
  for (let i = 0; i < 20; i++) expect((await kvctl(`get k${i}/a --print-value-only`)).stdout).toBe(`v${i}\n`);
}

describe('replicas of partitions', () => {
  it('are placed evenly by the given factor', { timeout: 60_000 }, async () => {
    const now = await placed(3);
    expect(now.replicationFactor).toBe(3);
    for (let i = 0; i < 20; i++) expect((await kvctl(`put k${i}/a v${i}`)).stdout).toBe('OK\n');
  });

  it('move on request, and are rebalanced afterwards', { timeout: 60_000 }, async () => {
    const before = await placed(3);
    const [partition] = before.partitions;
    const from = partition?.leaderMemberId ?? 0n;
    const to = before.members.find((m) => partition?.voters.includes(m.memberId) === false)?.memberId ?? 0n;
    const moved = await kvctl(
      `partition move ${partition?.number} --from=${from.toString(16)} --to=${to.toString(16)}`,
    );
    expect(moved).toMatchObject({ code: 0, stderr: '' });
    const after = await placed(3);
    const voters = after.partitions.find((p) => p.number === partition?.number)?.voters ?? [];
    expect(voters).toContain(to);
    expect(voters).not.toContain(from);
    await until('all three have everything', async () => {
      const shown = (await kvctl(`partition show ${partition?.number}`)).stdout;
      return shown.split('\n').filter((line) => / (leader|voter), stays, 0, true$/.test(line)).length === 3;
    });
    await keysAreThere();
  });

  it('follow the replication factor', { timeout: 60_000 }, async () => {
    expect((await kvctl('partition balance --replication-factor=5')).stdout).toContain('Replication factor 5');
    await placed(5);
    await kvctl('partition balance --replication-factor=3');
    await placed(3);
    await keysAreThere();
  });

  it('reject an invalid request with the reason and a remedy', { timeout: 60_000 }, async () => {
    const now = await placed(3);
    const [first] = now.partitions;
    const number = first?.number ?? 0;
    const [a = 0n, b = 0n] = first?.voters ?? [];
    const move = (partition: number, from: bigint, to: bigint): Promise<Outcome> =>
      kvctl(`partition move ${partition} --from=${from.toString(16)} --to=${to.toString(16)}`);
    expect((await move(9, a, b)).stderr).toContain('there is no partition 9: partitions are numbered 1 to 6');
    expect((await move(number, a, b)).stderr).toContain('is already a voter of partition');
    expect((await move(number, 7n, b)).stderr).toContain('is not a voter of partition');
    expect((await move(number, a, 7n)).stderr).toContain('etcdserver: member not found');
    expect((await kvctl('partition balance --replication-factor=6')).stderr).toContain(
      'a replication factor of 6 needs that many voting members: the cluster has 5',
    );
    // Leaders may change at any time, but the voters must be unchanged.
    const voters = now.partitions.map(({ number, voters }) => ({ number, voters }));
    expect(await ring()).toMatchObject({ replicationFactor: 3, partitions: voters });
  });

  it('of a member that is down move elsewhere, and return when it is back', { timeout: 90_000 }, async () => {
    const before = await placed(3);
    const victim = cluster.members.find((m) => m !== cluster.members[0]) as Member;
    const id = before.members.find((m) => m.name === victim.name)?.memberId ?? 0n;
    const partition = before.partitions.find((p) => !p.voters.includes(id));
    await victim.kill();
    await sleep(500);
    const [from = 0n] = partition?.voters ?? [];
    const refused = await kvctl(
      `partition move ${partition?.number} --from=${from.toString(16)} --to=${id.toString(16)}`,
    );
    expect(refused.stderr).toContain('is down: start it, or choose another');
    const after = await placed(3, MEMBERS - 1);
    expect(after.members.find((m) => m.memberId === id)).toMatchObject({ down: true, replicas: 0 });
    await keysAreThere();
    victim.start();
    await victim.ready();
    await placed(3);
  });

  it('move to a new member, whose --partitions may be omitted but must not be wrong', { timeout: 90_000 }, async () => {
    const [clientPort = 0, peerPort = 0] = await freePorts(2);
    // As in etcd, adding a member requires that all voters have been connected for 5 s. The previous test restarted
    // one.
    const add = (): Promise<Outcome> => kvctl(`member add n6 --peer-urls=http://127.0.0.1:${peerPort}`);
    await expect.poll(add, { ...LONG_WAIT, interval: 250 }).toMatchObject({ code: 0 });
    const { options } = cluster.members[0] as Member;
    const joiner = (flags: readonly string[]): Member =>
      new Member({
        ...options,
        name: 'n6',
        clientPort,
        peerPort,
        dataDir: join(cluster.folder, 'n6'),
        initialCluster: `${options.initialCluster},n6=http://127.0.0.1:${peerPort}`,
        flags: ['--initial-cluster-state=existing', ...flags],
      });
    const wrong = joiner(['--partitions=4']);
    wrong.start();
    expect(await wrong.exited).toBe(1);
    expect(wrong.log).toContain(
      'the cluster has 6 partitions, which cannot be changed: start this node without --partitions 4',
    );
    const right = joiner([]);
    right.start();
    try {
      await right.ready();
      const now = await placed(3, MEMBERS + 1);
      const id = now.members.find((m) => m.name === 'n6')?.memberId ?? 0n;
      // The member also restarts without --partitions, once it has a data directory.
      await right.stop();
      right.start();
      await right.ready();
      await keysAreThere();
      const removed = await kvctl(`--command-timeout=20s member remove ${id.toString(16)}`);
      expect([removed.code, removed.stderr]).toEqual([0, '']);
      expect(await right.exited).toBe(1);
      expect(right.log).toContain('permanently removed from the cluster');
      await placed(3);
      await keysAreThere();
    } finally {
      await right.kill();
    }
  });
});
