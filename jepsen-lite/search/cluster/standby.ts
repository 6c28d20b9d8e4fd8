// A standby cluster copies the workload's cluster while its own members crash. After its promotion it must match the model.

import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { AlarmType } from '../../../proto/gen/rpc.js';
import { StandbyService, StandbyStatus } from '../../../proto/gen/standby.js';
import type { Client } from '../../../src/client/index.js';
import { remoteSource } from '../../../src/remote-cluster/remote-source.js';
import { sourceControl } from '../../../src/remote-cluster/source-control.js';
import { SimCluster } from '../../sim/cluster.js';
import { simEnvironment } from '../../sim/environment.js';
import { difference, show } from '../model/difference.js';
import { expectAlarm } from './alarms.js';
import type { Activity, Scene } from './scene.js';

export function standby(scene: Scene): Activity {
  const { cluster: source, dice, history, trace } = scene;
  const { snapshotCount, catchUpEntries, safetyMs } = scene.scenario.plan;
  const config = { snapshotCount, catchUpEntries, partitions: dice.below(2) };
  const cluster = new SimCluster(source, dice.pick([1, 1, 3]), config, {
    log: (name, _level, message, fields) => trace?.(`${name}: ${message} ${show(fields)}`),
  });
  const { startNode } = cluster;
  cluster.startNode = (settings, runtime, deps) => {
    const options = () => ({
      ...source.connectionOptions('standby'),
      environment: simEnvironment(cluster.machine(settings.name).runtime()),
    });
    return startNode(settings, runtime, {
      ...deps,
      standbyOf: {
        urls: [],
        open: async () => remoteSource(options()),
        control: async (id) => sourceControl(options(), id),
      },
    });
  };
  const settingsOf = async (client: Client): Promise<object> => ({
    leases: await scene.leases(client),
    users: await client.users.list(),
    roles: await client.roles.list(),
    limits: (await client.call(LimitsService.list, {}, 'read')).limits,
  });
  const readyLeaders = (): string =>
    source.names
      .flatMap((name) => source.node(name)?.services.router.groups ?? [])
      .flatMap(({ id, leadership }) => (leadership.ready ? `${id} ${leadership.term}` : []))
      .join();
  const promote = async (): Promise<void> => {
    const client = scene.client(cluster);
    let status = StandbyStatus.empty();
    const isOvertaken = (): boolean => /compacted/.test(status.problem) && scene.mayBeCompactedAt(status.revision);
    await scene.until('the standby catches up', async () => {
      status = await client.call(StandbyService.status, {}, 'read');
      return isOvertaken() || (status.state === 'following' && status.revision >= history.revision);
    });
    trace?.(`the standby has the status ${show(status)}`);
    if (status.state !== 'following') return;
    await scene.expectHistory('the standby', client, status.revision);
    scene.expect(
      'the refusal of a put at the standby',
      await client.kv.put('own', '').then(
        () => false,
        () => true,
      ),
      true,
    );
    if (isOvertaken()) return;
    const leases = await scene.leases(scene.client());
    await scene.until('the standby has the leases', async () => !difference(await scene.leases(client), leases));
    const force = dice.chance(0.4);
    const bumpRevision = force ? dice.pick([0, 1_000]) : 0;
    const markCompacted = bumpRevision > 0 && dice.chance(0.5);
    const settings = await settingsOf(scene.client());
    const promotion = { force, bumpRevision, markCompacted, quietMs: 500, detach: force };
    await scene.until('the promotion succeeds', async () => {
      const before = readyLeaders();
      try {
        await client.call(StandbyService.promote, promotion, 'write');
        return true;
      } catch (error) {
        // A new leader restarts the TTLs, which the standby cannot tell from keep-alives.
        if (/still renews/.test(`${error}`) && readyLeaders() !== before) return false;
        throw error;
      }
    });
    if (!markCompacted) await scene.expectHistory('the promoted standby', client);
    if (!force) scene.expect('the promoted standby', await settingsOf(client), settings);
    await scene.expectRevocations('the promoted standby', client);
    const { revision } = await client.kv.put('own', '');
    scene.expect(`the novelty of revision ${revision}`, revision > history.revision + bumpRevision, true);
    await expectAlarm(scene, client, AlarmType.CORRUPT);
    await cluster.checks.now();
    if (!force) await returnToSource();
  };
  /** The promotion has stopped the source, which later checks need. */
  const returnToSource = async (): Promise<void> => {
    const client = scene.client();
    const isSuperseded = async () => (await client.call(StandbyService.status, {}, 'read')).state === 'superseded';
    await scene.until('the source is superseded', isSuperseded);
    await client.call(StandbyService.promote, { force: true }, 'write');
    await scene.expectHistory('the source after its return', client);
  };
  return {
    async run() {
      await scene.sleep(dice.scale(0, safetyMs));
      for (const name of cluster.names) void cluster.start(name);
      await scene.repeat(2_000, async () => {
        if (dice.chance(0.8)) return;
        const name = dice.pick(cluster.names);
        cluster.crash(name);
        await scene.sleep(dice.scale(10, 2_000));
        void cluster.start(name);
      });
    },
    check: () =>
      promote().finally(() => {
        source.failures.push(...cluster.failures);
        for (const name of cluster.names) cluster.retire(name);
      }),
  };
}
