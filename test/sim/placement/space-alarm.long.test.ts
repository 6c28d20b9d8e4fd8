// The NOSPACE alarm of the space quota ends with its cause, and an operator's stays (docs/design/protections.md).

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { AlarmAction, AlarmRequest, AlarmType, KVService, MaintenanceService } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';

const NO_SPACE = errors.noSpace().message;
/** Longer than the samples that precede a disarming. */
const REACTION_MS = 25_000;

async function filled(size: number, config: Partial<NodeConfig>) {
  const cluster = new SimCluster(1, size, { ...config, quotaBytes: 100_000 });
  await cluster.startAll();
  // The members first give up the replicas that exceed the replication factor.
  await cluster.world.advance(10_000);
  const client = cluster.client('c');
  const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, 20_000);
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 200; i++) await wait(client.kv.put(`key${i}`, Buffer.alloc(2_000)));
  };
  await expect(fill()).rejects.toThrow(NO_SPACE);
  return {
    cluster,
    client,
    wait,
    async free(): Promise<void> {
      const range = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') };
      const { header } = await wait(client.call(KVService.deleteRange, range, 'write'));
      await wait(client.call(KVService.compact, { revision: header?.revision, physical: true }, 'write'));
    },
    async laterPut(): Promise<string> {
      await cluster.world.advance(REACTION_MS);
      return wait(client.kv.put('small', '')).then(
        () => 'ok',
        (error: Error) => error.message,
      );
    },
  };
}

describe('the NOSPACE alarm', () => {
  it.each([
    ['one partition', 3, {}],
    ['partitions on other members', 3, { partitions: 3, replicationFactor: 1 }],
  ])('stays while the quota is used up, and ends after a compaction: %s', async (_, size, config) => {
    const { cluster, free, laterPut } = await filled(size, config);
    expect(await laterPut()).toContain(NO_SPACE);
    await free();
    expect([await laterPut(), cluster.failures]).toEqual(['ok', []]);
  });

  it.each([200_000, -1])('ends after a restart with a quota of %i', async (quotaBytes) => {
    const { cluster, laterPut } = await filled(1, {});
    cluster.crash('n1');
    cluster.reconfigure({ quotaBytes });
    await cluster.startAll();
    expect(await laterPut()).toBe('ok');
  });

  it.each([
    ['ends if the data is spread', 1, false, 0],
    ['stays if the data is not spread', 3, false, 1],
    ['stays if an operator has raised it too', 1, true, 1],
  ])('of an earlier release %s', async (_, replicationFactor, byOperator, left) => {
    const cluster = new SimCluster(1, 3, { partitions: 3, replicationFactor, quotaBytes: 100_000 });
    await cluster.startAll();
    const [{ world }, client] = [cluster, cluster.client('c')];
    for (let i = 0; i < 35; i++) await world.wait(client.kv.put(`key${i}`, Buffer.alloc(2_000)), REACTION_MS);
    const system = cluster.node('n1')?.services.router.system ?? expect.fail('n1 does not run');
    const request = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE };
    if (byOperator) await world.wait(client.call(MaintenanceService.alarm, request, 'write'), REACTION_MS);
    await world.wait(system.propose(CommandKind.alarm, AlarmRequest.encode(request)), REACTION_MS);
    await world.advance(REACTION_MS);
    expect(system.store.alarms).toHaveLength(left);
  });

  it('stays, also after a restart, if an operator has raised it too', async () => {
    const { cluster, client, wait, free, laterPut } = await filled(1, {});
    await wait(
      client.call(MaintenanceService.alarm, { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE }, 'write'),
    );
    await free();
    expect(await laterPut()).toContain(NO_SPACE);
    cluster.crash('n1');
    await cluster.startAll();
    expect(await laterPut()).toContain(NO_SPACE);
  });
});
