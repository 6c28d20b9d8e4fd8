// A drill leaves a standby as it was. Only a cluster that has served its pair's clients refuses linearizable reads.

import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import type { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { StandbyRole } from '../../../proto/gen/standby_log.js';
import { errors } from '../../../src/errors.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { rejoin } from '../../../src/remote-cluster/rejoin.js';
import { operatorOf, promote, type TwoSites, withStandby } from './two-sites.js';

const DETACH = { force: true, detach: true };

async function rejoinAt(scene: TwoSites, cluster: SimCluster, source: SimCluster): Promise<void> {
  const connection = cluster.connection('operator');
  const saveSnapshot = async (file: AsyncIterable<Uint8Array>): Promise<void> => void (await buffer(file));
  const urls = source.names.map((name) => `http://${name}:2379`);
  await rejoin(connection, { source: urls, saveSnapshot, force: true }).finally(() => connection.close());
  await scene.becomes(cluster, 'following');
  await scene.sleep(500);
}

async function drill(scene: TwoSites, standby: SimCluster, source: SimCluster): Promise<void> {
  // The command can be repeated.
  for (let i = 0; i < 2; i++) await promote(standby, DETACH);
  await operatorOf(standby).kv.put('drill', '');
  await rejoinAt(scene, standby, source);
}

const refusesReads = (cluster: SimCluster): Promise<boolean> =>
  operatorOf(cluster)
    .kv.get('key')
    .then(
      () => false,
      (error: unknown) => errors.switchedOver.is(error) || Promise.reject(error),
    );

/** Stores the state that old data has after a drill and its rejoin. */
async function storeOldState(scene: TwoSites, standby: SimCluster): Promise<void> {
  const { system, groups } = standby.node(standby.names[0] as string)?.services.router ?? expect.fail('no member');
  for (const group of new Set([...groups, system])) {
    const { role, failover } = group.store.standby;
    const old = { ...role, number: role.number + 1, failover: { ...failover, hasServed: true, forkRevision: 0 } };
    await group.propose(CommandKind.standbyRole, StandbyRole.encode(old));
  }
  await scene.until(() => system.store.standby.failover.hasServed);
}

it('a standby serves reads after a drill, also if an earlier one was stored as service', () =>
  withStandby(async (scene, first, second) => {
    await drill(scene, second, first);
    expect(await refusesReads(second)).toBe(false);
    await storeOldState(scene, second);
    expect(await refusesReads(second)).toBe(false);
    await drill(scene, second, first);
    expect(await refusesReads(second)).toBe(false);
  }));

it('a former primary still refuses them after a drill', () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    await scene.becomes(first, 'following');
    await drill(scene, first, second);
    expect(await refusesReads(first)).toBe(true);
  }));

it('a primary refuses them if it was detached before its rejoin', () =>
  withStandby(async (scene, first, second) => {
    await promote(second, { force: true });
    await promote(second, DETACH);
    await scene.becomes(first, 'superseded');
    await promote(first, { force: true });
    await rejoinAt(scene, second, first);
    expect(await refusesReads(second)).toBe(true);
  }));
