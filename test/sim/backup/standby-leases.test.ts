// A standby keeps its leases through restarts, however old they are, and gives each its full TTL at promotion.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { KVService, LeaseService } from '../../../proto/gen/rpc.js';
import { operatorOf, promote, withStandby } from './two-sites.js';

it.each([{ partitions: 1 }, { partitions: 0, grows: true }])('expires leases only after promotion, with %o', (config) =>
  withStandby(async (scene, source) => {
    const standby = new SimCluster(scene.other, 3, config);
    scene.thirds.push(standby);
    await scene.startStandby(standby, source);
    const keyCounts = (): unknown[] =>
      standby.names.map((name) => standby.node(name)?.services.router.groups[0]?.store.keyCount);
    const { ID } = await operatorOf(source).call(LeaseService.leaseGrant, { TTL: 5 }, 'write');
    await operatorOf(source).call(KVService.put, { key: Buffer.from('k'), lease: ID }, 'write');
    await scene.until(() => keyCounts().every((count) => count === 1));
    scene.powerOff(source);
    scene.powerOff(standby);
    await scene.powerOn(standby);
    await scene.sleep(20_000);
    expect(keyCounts()).toEqual([1, 1, 1]);

    // A detached copy does not wait for its source, so the TTL starts just before the response.
    await promote(standby, { force: true, detach: true });
    await scene.sleep(4_500);
    expect(keyCounts()).toEqual([1, 1, 1]);
    await scene.sleep(1_500);
    expect(keyCounts()).toEqual([0, 0, 0]);
  }, config),
);
