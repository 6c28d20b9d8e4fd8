// A member whose data was converted for an earlier release can still run this release (docs/design/membership.md).

import { expect, it } from 'vitest';
import { writeDowngradedDirectory } from '../../../jepsen-lite/old-formats/downgraded-directory.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { UpgradeService } from '../../../proto/gen/upgrade.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { identityFileIn } from '../../../src/data-directory/member-identity.js';
import { NEWEST_CLUSTER_VERSION, OLDEST_CLUSTER_VERSION } from '../../../src/features.js';
import { MemberTable } from '../../../src/mvcc/tables/member-table.js';
import { openStores } from '../../../src/storage/stores.js';

const WAIT_MS = 20_000;

async function downgraded(names: readonly string[]) {
  const cluster = new SimCluster(1, 3, { partitions: 2 });
  const { world } = cluster;
  const incarnations = (): (bigint | undefined)[] =>
    cluster.names.map((name) => cluster.node(name)?.services.router.system.store.memberTable.incarnation);
  await cluster.startAll();
  await world.advance(1_000);
  const [before] = incarnations();
  for (const name of names) {
    await world.wait(cluster.node(name)?.stop() ?? Promise.resolve(), WAIT_MS);
    cluster.crash(name, false);
  }
  for (const name of names) {
    const runtime = cluster.machine(name).runtime();
    await world.wait(writeDowngradedDirectory(`/${name}`, runtime, 4), WAIT_MS);
    const record = await runtime.disk.readFile(identityFileIn(`/${name}`));
    expect(JSON.parse(Buffer.from(record ?? []).toString())).toMatchObject({ format: 4 });
    const { log, state } = await world.wait(openStores(`/${name}/member`, runtime), WAIT_MS);
    const table = new MemberTable();
    table.load(await world.wait(state.openGroup(SYSTEM_GROUP), WAIT_MS));
    expect([table.members.size, table.incarnation, table.clusterVersion]).toEqual([3, 0n, 0]);
    await world.wait(Promise.all([log.close(), state.close()]), WAIT_MS);
  }
  await cluster.startAll();
  await world.advance(1_000);
  // A single downgraded member catches up by itself. A whole cluster is back in the middle of an upgrade, at the oldest version.
  if (names.length > 1) {
    expect(cluster.node('n1')?.services.router.system.store.clusterVersion).toBe(OLDEST_CLUSTER_VERSION);
    await world.wait(cluster.client('c1').call(UpgradeService.finish, {}, 'read'), WAIT_MS);
    await world.advance(1_000);
  }
  for (const name of cluster.names)
    expect(cluster.node(name)?.services.router.system.store.clusterVersion).toBe(NEWEST_CLUSTER_VERSION);
  expect(cluster.failures).toEqual([]);
  return { before, after: [...new Set(incarnations())] };
}

it.each([[['n1']], [['n1', 'n2', 'n3']]])(
  'members %s recover their bootstrap ID (incarnation) after a downgrade',
  async (names) => {
    const { before, after } = await downgraded(names);
    expect(after).toEqual([before]);
  },
);
