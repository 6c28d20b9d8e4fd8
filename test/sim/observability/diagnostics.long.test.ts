// The doctor and the event timeline in simulated clusters, whose members are given the periodic poll of kvd.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { DiagnosticsService, EventKind } from '../../../proto/gen/diagnostics.js';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { EndpointsConnection } from '../../../src/client/connection/connection.js';
import type { NodeConfig } from '../../../src/config.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { Diagnostics } from '../../../src/observability/diagnostics/diagnostics.js';
import { BUCKETS, Distribution } from '../../../src/observability/metrics/distribution.js';

async function start(size: number, config: Partial<NodeConfig> = {}) {
  const cluster = new SimCluster(1, size, config);
  const { world } = cluster;
  await cluster.startAll();
  await world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
  const servicesOf = (name: string) => cluster.node(name)?.services ?? expect.fail(`${name} does not run`);
  const connect = (name: string) =>
    new EndpointsConnection(cluster.connectionOptions('operator', { endpoints: [`${name}:2379`] }));
  const doctor = async (name: string, withinMs = 3_000): Promise<string[]> => {
    const { findings } = await world.wait(connect(name).unary(DiagnosticsService.doctor, {}, 'read'), withinMs);
    return findings.map(({ check, members }) => [check, ...members].join(' '));
  };
  const polling = (name: string): Diagnostics => {
    const none = new Distribution(BUCKETS.disk);
    const diagnostics = new Diagnostics(servicesOf(name), {
      figures: {
        logSync: none,
        backendCommit: none,
        tickDelay: none,
        calls: new Map(),
        peers: new Map(),
        machine: undefined,
      },
      slowRequests: { recent: () => [] },
      log: { writePendingMs: 0 },
      metricsText: async () => '',
      usage: { stored: async () => ({}) },
      inspector: { residentBytes: () => 1, profileCpu: async () => Buffer.alloc(0) },
    });
    diagnostics.joined();
    return diagnostics;
  };
  return { cluster, world, servicesOf, connect, doctor, polling };
}

/** Simulated clocks are set apart on purpose. */
const withoutClocks = (findings: string[]): string[] => findings.filter((finding) => !finding.startsWith('clock-skew'));

it('finds nothing in a healthy partitioned cluster, and names the members whose loss costs a partition its quorum', async () => {
  const { cluster, world, servicesOf, doctor } = await start(5, { partitions: 3, replicationFactor: 3 });
  await world.advance(3_000);
  for (const name of ['n1', 'n5']) expect(withoutClocks(await doctor(name))).toEqual([]);
  const voters = servicesOf('n1').router.system.store.placement.voters.get(1)?.slice(0, 2) ?? [];
  const dead = cluster.names.filter((name) => voters.includes(servicesOf(name).memberId));
  for (const name of dead) cluster.crash(name);
  await world.advance(6_000);
  const survivor = cluster.names.find((name) => !dead.includes(name)) ?? '';
  expect(withoutClocks(await doctor(survivor, 500))).toEqual([
    `quorum-lost ${dead.join(' ')}`,
    ...dead.map((name) => `member-down ${name}`),
  ]);
});

it('names both ends of a link that is cut in one direction, at every member', async () => {
  const { cluster, world, doctor } = await start(3, { partitions: 2 });
  cluster.network.cutOneWay('n1', 'n2');
  await world.advance(10_000);
  for (const name of cluster.names)
    expect(withoutClocks(await doctor(name)).join()).toMatch(/^broken-link (n1 n2|n2 n1)$/);
});

it('names a link that is reset, stalls, is congested or cannot be dialed, but not that of a member that restarts', async () => {
  const { cluster, world, polling } = await start(3);
  const { network } = cluster;
  const near = cluster.leader as string;
  const [far] = cluster.names.filter((name) => name !== near) as [string];
  const diagnostics = polling(near);
  const linksAfter = async (fault: () => unknown): Promise<string[]> => {
    await world.advance(65_000);
    for (let i = 0; i < 3; i++) {
      await fault();
      await world.advance(5_000);
    }
    const { findings } = await world.wait(diagnostics.doctor(), 3_000);
    return findings
      .filter(({ check }) => check.endsWith('-link'))
      .map(({ check, members }) => [check, ...members].join(' '));
  };
  expect(await linksAfter(() => network.reset(near, far))).toEqual([`unstable-link ${near} ${far}`]);
  expect(await linksAfter(() => network.stall(near, far, 2_500))).toEqual([`unstable-link ${near} ${far}`]);
  const restart = async (): Promise<void> => {
    cluster.crash(far);
    await world.advance(2_000);
    await cluster.startAll();
  };
  expect(await linksAfter(restart)).toEqual([]);

  network.shape(near, far, { bytesPerSecond: 100_000 });
  const { kv } = cluster.client('client', { endpoints: [`${near}:2379`] });
  const put = () => world.wait(kv.put('large', Buffer.alloc(1_000_000)), 1_000);
  expect(await linksAfter(put)).toEqual([`slow-link ${near} ${far}`]);

  network.blockDials(near, far, 'dropped');
  network.reset(near, far);
  expect(await linksAfter(() => {})).toEqual([`one-way-link ${near} ${far}`]);
});

it('responds without a quorum', async () => {
  const { cluster, world, doctor } = await start(3);
  cluster.crash('n1');
  cluster.crash('n3');
  await world.advance(6_000);
  expect(await doctor('n2', 500)).toEqual(['quorum-lost n1 n3', 'member-down n1', 'member-down n3']);
});

it('waits only two seconds for a member whose report never comes', async () => {
  const { servicesOf, doctor } = await start(3);
  servicesOf('n2').router.system.setLeaderHandler(
    PeerMethod.memberReport,
    () => new Promise(() => {}),
    () => true,
  );
  expect(withoutClocks(await doctor('n1', 2_500))).toEqual(['member-down n2', 'failure-tolerance n2']);
});

it('records each event once, and samples every ten seconds', async () => {
  const { cluster, world, servicesOf, connect, polling } = await start(3, { partitions: 0, grows: true });
  await world.advance(10_000);
  const all = new Map(cluster.names.map((name) => [name, polling(name)]));
  const leader = cluster.names.find((name) => servicesOf(name).router.system.leadership.isLeader) ?? '';
  const [survivor = ''] = cluster.names.filter((name) => name !== leader);
  const client = cluster.client('client');
  const step = async <T>(work: Promise<T>): Promise<T> => {
    const result = await world.wait(work, 60_000);
    await world.advance(3_000);
    return result;
  };
  for (const value of ['1', '2']) await step(client.kv.put('secret/key', value));
  await step(client.kv.compact(2));
  await step(connect(survivor).unary(PartitionsService.split, { from: 1, to: 2 }, 'write', { timeoutMs: 60_000 }));
  const member = await step(client.cluster.add(['http://n9:2380'], { learner: true }));
  const id = member?.ID ?? 0n;
  await step(client.cluster.remove(id));
  cluster.crash(leader);
  await world.advance(6_000);

  const diagnostics = all.get(survivor) as Diagnostics;
  const { events, absent } = await world.wait(diagnostics.events(), 500);
  expect(absent.map(({ name }) => name)).toEqual([leader]);
  const shared = events.filter(({ kind, text }) => kind !== EventKind.ELECTION && !text.endsWith(' started'));
  expect(shared.map(({ text, seenBy }) => [text, seenBy.length]).sort()).toEqual(
    [
      'History was compacted at revision 2',
      'The split of partition 1 into partition 2 began',
      'The split of partition 1 into partition 2 ended',
      `Member ${id.toString(16)} was added as a learner`,
      `${id.toString(16)} was removed`,
      `${leader} became unreachable`,
    ]
      .map((text) => [text, 2])
      .sort(),
  );
  expect(events.filter(({ text }) => /became the leader of the system group/.test(text))).toHaveLength(1);
  const { members } = await world.wait(diagnostics.samples(), 500);
  expect(members.map(({ samples }) => samples[1]?.keys)).toEqual([1, 1]);
});

it('redacts log lines before they leave a member', async () => {
  const { cluster, world, servicesOf, connect } = await start(3);
  const { memberId, runtime } = servicesOf('n2');
  runtime.logger.recentLines = () => [JSON.stringify({ error: 'cannot reach https://anna:hunter2@store/backups' })];
  for (const name of ['n1', 'n2']) {
    const { lines } = await world.wait(connect(name).unary(DiagnosticsService.logs, { memberId }, 'read'), 3_000);
    expect(lines).toEqual([JSON.stringify({ error: 'cannot reach https://[redacted]@store/backups' })]);
  }
  cluster.closeClients();
});
