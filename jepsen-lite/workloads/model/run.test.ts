import { expect, it } from 'vitest';
import { SimCluster } from '../../sim/cluster.js';
import { simWorld } from '../../sim/world.js';
import { Driver } from '../driver.js';
import { past, snapshot, watch } from './profiles.js';

const PHASE_MS = 600;
const WAIT_MS = 90_000;

it('allows for other workloads, an earlier round, and a compaction that overtakes its watch', async () => {
  const cluster = new SimCluster(1, 1, { partitions: 1 });
  const { world, network } = cluster;
  await cluster.startAll();
  const operator = cluster.client('operator');
  for (let round = 0; round < 2; round++) {
    const workloads = [watch, snapshot, past];
    const drivers = workloads.map((one) => new Driver(one, simWorld(cluster, `${one.name}${round}`, new Set())));
    await world.wait(Promise.all(drivers.map(({ run }) => run.prepare())), WAIT_MS);
    for (const driver of drivers) driver.start();
    await world.advance(PHASE_MS);
    // The observer runs on the machine after those of the callers.
    const observers = workloads.map(({ name }, i) => `${name}${round}-c${drivers[i]?.run.workers}`);
    for (const machine of observers) {
      network.cut(machine, 'n1');
      network.reset(machine, 'n1');
    }
    await world.advance(PHASE_MS);
    const { revision } = await world.wait(operator.kv.put('other', ''), WAIT_MS);
    await world.wait(operator.kv.compact(revision), WAIT_MS);
    network.healAll();
    await world.advance(3 * PHASE_MS);
    await world.wait(Promise.all(drivers.map((driver) => driver.stop().then(() => driver.run.finish()))), WAIT_MS);
    for (const driver of drivers) {
      expect(driver.judge(expect.fail).verdicts).toMatchObject([{ anomalies: [], stats: { gaps: 1 } }]);
    }
  }
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});
