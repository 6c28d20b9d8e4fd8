// Routine comparisons wait for a member that has just started, but not for ever.

import { expect, it, onTestFinished, vi } from 'vitest';
import { AlarmType } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { Hasher } from '../../../src/divergence/hasher.js';
import { limits } from '../../../src/limits.js';
import { Scenario } from './scenario.js';

const COLD_MS = limits.coldAfterStartMs;

async function begin(config: Partial<NodeConfig> = {}) {
  const hashes = vi.spyOn(Hasher.prototype, 'hash');
  onTestFinished(() => hashes.mockRestore());
  const cluster = await Scenario.begin({ partitions: 0, grows: true, ...config });
  cluster.closeClients();
  await cluster.world.advance(COLD_MS);
  const leader = cluster.keyLeader;
  const [first, second] = cluster.names.filter((name) => name !== leader) as [string, string];
  return { cluster, hashes, leader, first, second };
}

it('no replica hashes in a new cluster, or until the last member of a rolling restart is warm', async () => {
  const { cluster, hashes, first, second } = await begin();
  await cluster.restart(first);
  await cluster.world.advance(COLD_MS / 2);
  await cluster.restart(second);
  await cluster.world.advance(COLD_MS - 2_000);
  expect(hashes).not.toHaveBeenCalled();
  await cluster.world.advance(5_000);
  expect(hashes).toHaveBeenCalled();
  hashes.mockClear();
  await cluster.world.advance(2 * limits.hashCheckColdWaitMsMax);
  expect(hashes).not.toHaveBeenCalled();
});

it('the leader compares a member that never gets warm', async () => {
  const { cluster, leader, first } = await begin();
  await cluster.setOnDisk(first, 'evil');
  const deadlineMs = cluster.world.nowMs + limits.hashCheckColdWaitMsMax + COLD_MS;
  while (cluster.alarmsAt(leader).length === 0 && cluster.world.nowMs < deadlineMs) {
    await cluster.restart(first);
    await cluster.world.advance(COLD_MS / 2);
  }
  expect(cluster.alarmsAt(leader)).toEqual([cluster.servicesOf(first).memberId]);
});

it('a member that never gets warm does not keep another from being compared', async () => {
  const { cluster, leader, first, second } = await begin();
  await cluster.setOnDisk(first, 'evil');
  await cluster.restart(first);
  for (let ms = 0; ms < limits.hashCheckColdWaitMsMax + COLD_MS; ms += COLD_MS / 2) {
    await cluster.restart(second);
    await cluster.world.advance(COLD_MS / 2);
  }
  expect(cluster.alarmsAt(leader)).toEqual([cluster.servicesOf(first).memberId]);
});

it('a comparison waits no longer than a configured interval', async () => {
  const { cluster, first } = await begin({ corruptCheckMs: 2_000 });
  await cluster.setOnDisk(first, 'evil');
  await cluster.restart(first);
  await cluster.untilAlarm(first, 5_000);
});

it('the comparison after a disarmed alarm does not wait', async () => {
  const { cluster, leader, first } = await begin();
  await cluster.setOnDisk(first, 'evil');
  await cluster.restart(first);
  await cluster.untilAlarm(leader, COLD_MS + 3_000);
  const memberID = cluster.servicesOf(first).memberId;
  await cluster.restart(first);
  await cluster.wait(cluster.via(leader).maintenance.disarm({ memberID, alarm: AlarmType.CORRUPT }));
  await cluster.untilAlarm(leader, 3_000);
  cluster.closeClients();
});
