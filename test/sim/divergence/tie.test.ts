// Replicas that differ without a majority stop the writes to their partition, until a majority agrees.

import { expect, it } from 'vitest';
import { AlarmAction, AlarmRequest, AlarmType } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { tieMarkOf, WHOLE_CLUSTER } from '../../../src/mvcc/apply/corrupt-alarm.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { isCorrupt } from '../../../src/server/serving.js';
import { KEY, Scenario } from './scenario.js';

const CORRUPT = 'etcdserver: corrupt cluster';

/** n1 and n2 differ. n3, if there is one, is down and has missed `missed` writes. */
async function tied(config: Partial<NodeConfig>, size = 3, missed = 0): Promise<Scenario> {
  const cluster = await Scenario.begin({ corruptCheckMs: 2_000, ...config }, size);
  if (size === 3) cluster.crash('n3');
  await cluster.world.advance(5_000);
  for (let i = 0; i < missed; i++) await cluster.wait(cluster.via('n1').kv.put(`k${i}`, 'x'));
  await cluster.setOnDisk('n2', 'evil', true);
  await cluster.untilAlarm('n1', 5_000);
  expect(cluster.alarmsAt('n1')).toEqual([tieMarkOf(cluster.servicesOf('n1').router.forKey(KEY).id)]);
  await expect(cluster.wait(cluster.via('n1').kv.put(KEY, 'x'))).rejects.toThrow(CORRUPT);
  return cluster;
}

async function expectRecovery(cluster: Scenario, via: string): Promise<void> {
  await cluster.world.until('the alarms end', 15_000, () => cluster.alarmsAt('n1').length === 0, 50);
  await cluster.world.advance(1_000);
  expect(String((await cluster.wait(cluster.via(via).kv.get(KEY)))?.value)).toBe('good');
  await cluster.wait(cluster.via(via).kv.put(KEY, 'x'));
  expect(cluster.failures).toEqual([]);
  cluster.closeClients();
}

it('ends when the third member returns, also after restarts, and the odd member repairs itself', async () => {
  const cluster = await tied({ partitions: 0, grows: true, initialCorruptCheck: false });
  expect(isCorrupt(cluster.servicesOf('n1'))).toBe(true);
  for (const name of ['n1', 'n2', 'n3']) await cluster.restart(name);
  await expectRecovery(cluster, 'n2');
});

it('leaves other partitions alone, and ends when one of two members is removed', async () => {
  const cluster = await tied({ partitions: 2 }, 2);
  const { router } = cluster.servicesOf('n1');
  const other = [...'abcdefgh'].find((key) => router.forKey(Buffer.from(key)) !== router.forKey(KEY)) ?? '';
  const client = cluster.via('n1');
  await cluster.wait(client.kv.put(other, 'x'));
  await expect(cluster.wait(client.kv.deleteRange('a', 'z'))).rejects.toThrow(CORRUPT);
  expect(isCorrupt(cluster.servicesOf('n1'))).toBe(false);
  await cluster.wait(client.cluster.remove(cluster.servicesOf('n2').memberId));
  await expectRecovery(cluster, 'n1');
});

it("keeps an operator's alarm when it ends", async () => {
  const cluster = await tied({});
  const request = { action: AlarmAction.ACTIVATE, memberID: WHOLE_CLUSTER, alarm: AlarmType.CORRUPT };
  await cluster.wait(cluster.servicesOf('n1').router.system.propose(CommandKind.alarm, AlarmRequest.encode(request)));
  for (const name of ['n3', 'n1']) await cluster.restart(name);
  await cluster.world.advance(15_000);
  expect(cluster.alarmsAt('n1')).toEqual([WHOLE_CLUSTER, cluster.servicesOf('n2').memberId]);
  cluster.closeClients();
});

it('is not decided by a copy of one side, until the operator chooses that side', async () => {
  const cluster = await tied({ snapshotCount: 5, catchUpEntries: 2 }, 3, 30);
  const alarms = cluster.alarmsAt('n1');
  void cluster.start('n3');
  await cluster.world.advance(15_000);
  expect(cluster.alarmsAt('n1')).toEqual(alarms);
  const { system } = cluster.servicesOf('n2').router;
  if (system.leadership.isLeader) await cluster.wait(system.transferLeadership(cluster.servicesOf('n1').memberId));
  await cluster.wait(cluster.via('n1').maintenance.disarm({ memberID: alarms[0] ?? 0n, alarm: AlarmType.CORRUPT }));
  await cluster.world.advance(30_000);
  await expectRecovery(cluster, 'n2');
});

it('ends when the third member returns, and the odd member is the leader', async () => {
  const cluster = await tied({ partitions: 0, grows: true });
  const group = cluster.servicesOf('n1').router.forKey(KEY);
  if (group.leadership.isLeader) await cluster.wait(group.transferLeadership(cluster.servicesOf('n2').memberId));
  expect(cluster.keyLeader).toBe('n2');
  void cluster.start('n3');
  await expectRecovery(cluster, 'n2');
});
