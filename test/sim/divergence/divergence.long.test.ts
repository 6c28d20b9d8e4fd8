// A replica whose state was modified outside the log is detected, stops serving and leading, and is repaired or replaced.

import { describe, expect, it } from 'vitest';
import { AlarmType } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { readRepairRecord } from '../../../src/data-directory/repair-record.js';
import { limits } from '../../../src/limits.js';
import { isCorrupt } from '../../../src/server/serving.js';
import { KEY, Scenario } from './scenario.js';

const ONLY_AT_START = { corruptCheckMs: 0, compactHashCheckMs: 0 };

describe.each<[string, Partial<NodeConfig>]>([
  ['one partition', { partitions: 1 }],
  ['the default layout', { partitions: 0, grows: true }],
  ['four partitions', { partitions: 4 }],
])('a corrupt leader with %s', (_, layout) => {
  it('repairs itself once, when no quorum needs its vote, and disarms its alarm', async () => {
    const cluster = await Scenario.begin({ ...layout, corruptCheckMs: 5_000 });
    const bad = cluster.keyLeader;
    const [good = '', other = ''] = cluster.names.filter((name) => name !== bad);
    const record = () => readRepairRecord(`/${bad}`, cluster.machine(bad).disk);
    await cluster.setOnDisk(bad, 'evil', true);
    await cluster.untilAlarm(good, 8_000);
    cluster.crash(other);
    await cluster.world.advance(10_000);
    expect((await record()).beganMs).toEqual([]);
    await cluster.restart(other);
    await cluster.world.advance(15_000);
    expect(cluster.alarmsAt(good)).toEqual([]);
    expect(await record()).toMatchObject({ completed: 1, cause: 'diverged' });
    expect(String((await cluster.wait(cluster.via(bad).kv.get(KEY)))?.value)).toBe('good');
    expect(cluster.failures).toEqual([]);
    cluster.closeClients();
  });

  it('is quarantined while the others serve, if it may not repair itself', async () => {
    const cluster = await Scenario.begin({ ...layout, corruptCheckMs: 5_000 });
    const bad = cluster.keyLeader;
    const [good = '', other = ''] = cluster.names.filter((name) => name !== bad);
    const badId = cluster.servicesOf(bad).memberId;
    await cluster.setOnDisk(bad, 'evil');
    await cluster.untilAlarm(good, 8_000);
    await cluster.world.advance(500);
    expect(cluster.alarmsAt(good)).toEqual([badId]);
    expect(cluster.leadsAnything(bad)).toBe(false);
    await expect(cluster.wait(cluster.via(bad).kv.get(KEY))).rejects.toThrow('corrupt cluster member');
    expect([bad, good].map((name) => isCorrupt(cluster.servicesOf(name)))).toEqual([true, false]);

    // Clients that have all endpoints keep working. The corrupt member still votes, but cannot win an election.
    const { kv } = cluster.via(...cluster.names);
    for (let i = 0; i < 6; i++) await cluster.wait(kv.put(`k${i}`, 'x'));
    cluster.crash(other);
    await cluster.world.advance(15_000);
    expect(cluster.leadsAnything(bad)).toBe(false);
    await cluster.wait(cluster.via(good).kv.put('later', 'x'));
    void cluster.start(other);
    await cluster.world.advance(5_000);

    const disarm = (): Promise<unknown> =>
      cluster.wait(cluster.via(good).maintenance.disarm({ memberID: badId, alarm: AlarmType.CORRUPT }));
    await disarm();
    await cluster.untilAlarm(good, 3_000);
    await cluster.setOnDisk(bad, 'good');
    await disarm();
    await cluster.world.advance(12_000);
    expect(cluster.alarmsAt(good)).toEqual([]);
    await cluster.wait(cluster.via(bad).kv.put('again', 'x'));
    expect(cluster.failures).toEqual([]);
    cluster.closeClients();
  });
});

describe('a corrupt follower', () => {
  const followerOf = (cluster: Scenario): string => cluster.names.find((name) => name !== cluster.keyLeader) ?? '';

  it('is detected after a restart, by default', async () => {
    const cluster = await Scenario.begin({});
    const bad = followerOf(cluster);
    await cluster.setOnDisk(bad, 'evil');
    await cluster.restart(bad);
    await cluster.untilAlarm(bad, limits.coldAfterStartMs + 3_000);
    expect(cluster.alarmsAt(bad)).toEqual([cluster.servicesOf(bad).memberId]);
  });

  it('is replaced by a healthy member while the alarm is active', async () => {
    const cluster = await Scenario.begin({ partitions: 0, grows: true, corruptCheckMs: 2_000 });
    const [good, bad] = [cluster.keyLeader, followerOf(cluster)];
    const badId = cluster.servicesOf(bad).memberId;
    await cluster.setOnDisk(bad, 'evil');
    await cluster.untilAlarm(good, 5_000);
    const client = cluster.via(good);
    cluster.forget(bad);
    await cluster.wait(client.cluster.remove(badId));
    await cluster.world.advance(10_000);
    await cluster.wait(client.cluster.add(['http://n4:2380']));
    cluster.addNode('n4');
    await cluster.restart('n4');
    await cluster.world.advance(15_000);
    expect(cluster.alarmsAt(good)).toEqual([]);
    expect(String((await cluster.wait(cluster.via('n4').kv.get(KEY)))?.value)).toBe('good');
    cluster.closeClients();
  });

  it('never serves when the initial check is enabled', async () => {
    const cluster = await Scenario.begin({ ...ONLY_AT_START, initialCorruptCheck: true });
    const bad = followerOf(cluster);
    await cluster.setOnDisk(bad, 'evil');
    await cluster.restart(bad);
    expect(cluster.alarmsAt(bad)).toEqual([cluster.servicesOf(bad).memberId]);
  });

  it.each([
    [undefined, 1],
    [0, 0],
  ])('after a compaction, with an interval of %s, causes %i alarms', async (compactHashCheckMs, alarms) => {
    const cluster = await Scenario.begin({ initialCorruptCheck: false, corruptCheckMs: 0, compactHashCheckMs });
    const bad = followerOf(cluster);
    await cluster.setOnDisk(bad, 'evil');
    await cluster.restart(bad);
    await cluster.world.advance(70_000);
    expect(cluster.alarmsAt(bad)).toEqual([]);
    await cluster.wait(cluster.via('n1').kv.compact(2));
    await cluster.world.advance(3_000);
    expect(cluster.alarmsAt(bad)).toHaveLength(alarms);
    cluster.closeClients();
  });

  it('replicates its longer log when the leader is lost, but does not stay the leader', async () => {
    const cluster = await Scenario.begin({ corruptCheckMs: 2_000 });
    const [leader, bad] = [cluster.keyLeader, followerOf(cluster)];
    const behind = cluster.names.find((name) => name !== leader && name !== bad) ?? '';
    await cluster.setOnDisk(bad, 'evil');
    await cluster.untilAlarm(bad, 5_000);
    cluster.crash(behind);
    await cluster.wait(cluster.via(leader).kv.put('missed', 'x'));
    cluster.crash(leader);
    await cluster.restart(behind);
    await cluster.wait(cluster.via(behind).kv.put('later', 'x'));
    expect([cluster.leadsAnything(behind), cluster.leadsAnything(bad)]).toEqual([true, false]);
    cluster.closeClients();
  });
});
