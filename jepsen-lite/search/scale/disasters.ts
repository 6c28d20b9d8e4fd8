// Outages, restores and a standby beside the model's workload. Whichever cluster serves afterwards must match the model.

import { Compare, PutRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { StandbyService } from '../../../proto/gen/standby.js';
import { ClusterAvailability } from '../../checking/availability/cluster-availability.js';
import { SimCluster } from '../../sim/cluster.js';
import { isLarge, largeData, makeLarge, outage } from '../../sim/large-shape.js';
import { restoreInPlace } from '../../sim/restore-in-place.js';
import { saveSnapshot, startBackup } from '../../sim/saved-data.js';
import { differenceFromSource, haveSameLayout, restartAsStandby } from '../../sim/standby.js';
import type { Activity, Scene } from '../cluster/scene.js';
import { show } from '../model/difference.js';
import { operation } from '../model/validation.js';
import { VALUE_PREFIX } from './profile.js';
import { FILL_MS } from './scenario.js';

const WRITE_PAUSE_MS = 200;

/** Stores the data of the large shape. Then it loses a member or a zone, while a client keeps writing. */
export function largeCluster(scene: Scene): Activity {
  const { cluster, dice, trace } = scene;
  const put = (pair: { key: Buffer; value: Buffer }): Promise<boolean> =>
    scene.send({ method: 'put', request: { ...PutRequest.empty(), ...pair } });
  const data = largeData(cluster, VALUE_PREFIX);
  // A repetition must not store a second version.
  const create = ({ key, value }: (typeof data)[number]): Promise<void> => {
    const success = [operation({ requestPut: { ...PutRequest.empty(), key, value } })];
    const request = { ...TxnRequest.empty(), compare: [{ ...Compare.empty(), key, version: 0 }], success };
    return scene.until(`${key} is stored`, () => scene.send({ method: 'txn', request }));
  };
  return {
    async run() {
      await Promise.all(data.map(create));
      await scene.sleep(dice.below(FILL_MS));
      let isOver = false;
      const work: Promise<unknown>[] = [
        outage(cluster, dice, trace, scene.scenario.plan.safetyMs).then(() => (isOver = true)),
      ];
      for (let serial = 0; !isOver; serial++) {
        work.push(put({ key: Buffer.from(`H${serial}/key`), value: Buffer.from(`${VALUE_PREFIX}H${serial}`) }));
        await scene.sleep(WRITE_PAUSE_MS);
      }
      await Promise.all(work);
    },
    async check() {
      const stored = scene.keysAt().filter((kv) => data.some(({ key }) => key.equals(kv.key)));
      scene.expect('the number of large values', stored.length, data.length);
    },
  };
}

/** Restores all members at the end, from a snapshot or from a backup that has run during the faults. */
export function restored(scene: Scene, from: 'snapshot' | 'backup'): Activity {
  const { cluster, dice } = scene;
  let save = () => saveSnapshot(cluster);
  return {
    async run() {
      await scene.sleep(dice.scale(0, scene.scenario.plan.safetyMs));
      if (from === 'backup') save = startBackup(cluster);
    },
    async check() {
      const leases = await scene.leases(scene.client());
      const open = await save();
      scene.trace?.(`a restore from the ${from}`);
      await restoreInPlace(cluster, open);
      await scene.until('the restored members are ready', () => cluster.names.every((name) => cluster.isReady(name)));
      await scene.expectHistory(`after a restore from the ${from}`, scene.client());
      scene.expect('the restored leases', await scene.leases(scene.client()), leases);
    },
  };
}

/** A standby follows while its own members crash. At the end it takes over, and hands back. */
export function switchedOver(scene: Scene): Activity {
  const { cluster: source, dice, trace } = scene;
  const { plan, config } = scene.scenario;
  const settings = { ...config, snapshotCount: plan.snapshotCount, catchUpEntries: plan.catchUpEntries };
  const standby = new SimCluster(source, isLarge(source) ? plan.nodes : dice.pick([2, 3]), settings, {
    log: (name, _level, message, fields) => trace?.(`${source.world.nowMs} ${name}: ${message} ${show(fields)}`),
  });
  if (isLarge(source)) makeLarge(standby);
  const comparisons: Promise<void>[] = [];
  const compare = async (): Promise<void> => {
    const [copy, original] = [standby.client('auditor'), source.client('inspector')];
    scene.expect('the difference', await differenceFromSource(copy, original).catch(() => {}), undefined);
    for (const client of [copy, original]) client.close();
  };
  const crash = async (): Promise<void> => {
    const name = dice.pick(standby.names);
    standby.crash(name);
    await scene.sleep(dice.scale(10, 1_500));
    void standby.start(name);
  };
  const switchOver = async (to: SimCluster, from: SimCluster): Promise<void> => {
    const [client, leases] = [scene.client(to), await scene.leases(scene.client(from))];
    await scene.until('the standby has the keys and the layout of its source', async () => {
      const { state, revision, problem } = await client.call(StandbyService.status, {}, 'read');
      if (to === standby && /compacted/.test(problem) && scene.mayBeCompactedAt(revision)) restartAsStandby(to, from);
      return state === 'following' && revision >= scene.history.revision && haveSameLayout(to, from);
    });
    trace?.(`a switchover to ${to.names}`);
    await client.call(StandbyService.promote, { switchover: true, requireSwap: true }, 'read');
    await scene.expectHistory('after a switchover', client);
    scene.expect('the leases after a switchover', await scene.leases(client), leases);
  };
  return {
    async run() {
      await scene.sleep(dice.scale(0, plan.safetyMs));
      restartAsStandby(standby, source);
      new ClusterAvailability(standby);
      await scene.repeat(1_500, () => (dice.chance(0.15) ? crash() : comparisons.push(compare())));
      await Promise.all(comparisons);
    },
    async check() {
      try {
        await switchOver(standby, source);
        await switchOver(source, standby);
        await standby.checks.now();
      } finally {
        source.failures.push(...standby.failures);
        for (const name of standby.names) standby.retire(name);
      }
    },
  };
}
