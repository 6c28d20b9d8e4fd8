// A cluster that started with one partition splits it when one member is busy and another idle, and merges idle
// partitions.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { RoutingEdit, type RoutingEditInit } from '../../../proto/gen/routing.js';
import { SNAPSHOT_MAGIC, SnapshotFormat, SnapshotReader } from '../../../src/backup/snapshot-file.js';
import { EndpointsConnection } from '../../../src/client/connection/connection.js';
import { errors } from '../../../src/errors.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { sleep } from '../../../src/runtime/sleep.js';

const CALL_MS = 20_000;
const NAMES = Array.from({ length: 60 }, (_, i) => `cell${i}/state`);

/** Simulates the loss of quorum in the partitions that own no keys. */
function loseReserve(cluster: SimCluster): void {
  for (const name of cluster.names) {
    const { router } = cluster.node(name)?.services ?? {};
    for (const group of router?.groups ?? []) {
      if (router?.routes.view.owners.includes(group.id) !== false) continue;
      const lost = () => Promise.reject(errors.noLeader());
      Object.assign(group, { readIndex: lost, callLeader: lost, propose: lost });
    }
  }
}

/** What the doctor says about the limits of the cluster. */
async function limitsOf(cluster: SimCluster): Promise<string[]> {
  const connection = new EndpointsConnection(cluster.connectionOptions('operator', {}));
  const { findings } = await cluster.world.wait(connection.unary(DiagnosticsService.doctor, {}, 'read'), CALL_MS);
  connection.close();
  return findings.flatMap(({ check, summary, cause, action }) =>
    check === 'scale-limit' ? `${summary} ${cause} ${action}` : [],
  );
}

it('splits under load and merges again, without affecting clients', async () => {
  await withLimits({ partitionsGrownMax: 3, partitionSplitWrites: 10, growthSamplesToMerge: 6 }, async () => {
    const cluster = new SimCluster(1, 6, { partitions: 0, grows: true, replicationFactor: 3 });
    await cluster.startAll();
    const { world } = cluster;
    const { kv, lease, watch } = cluster.client('c', { callTimeoutMs: CALL_MS });
    const routing = () => cluster.node('n1')?.services.router.system.store.routing.table;
    const working = () => new Set(routing()?.slots.map(({ partition }) => partition)).size;

    const seen: string[] = [];
    const watching = (async () => {
      for await (const { events } of watch.prefix('cell')) {
        for (const { kv: now } of events) seen.push(`${now?.key}@${now?.modRevision}`);
      }
    })();
    const { lease: holder } = await world.wait(lease.session(30), CALL_MS);
    const told: string[] = [];
    const put = async (name: string, value: string) => {
      const { revision } = await world.wait(kv.put(name, value, { lease: holder }), CALL_MS);
      told.push(`${Buffer.from(name)}@${revision}`);
      return revision;
    };
    const dense: number[] = [];
    for (const name of NAMES) dense.push(await put(name, 'before'));
    expect(dense).toEqual(dense.map((_, i) => (dense[0] as number) + i));

    const stop = new AbortController();
    const writing = (async () => {
      for (let i = 0; !stop.signal.aborted; i++) {
        await put(NAMES[i % NAMES.length] as string, `${i}`);
        await sleep(world, 20);
      }
    })();
    await world.until('the partition is split', 60_000, () => {
      for (const name of cluster.names) {
        const leads = cluster.node(name)?.services.router.groups[0]?.leadership.isLeader;
        cluster.machine(name).workload.busy = leads === true ? 0.9 : 0;
      }
      return working() === 2 && routing()?.pending === false;
    });
    for (const name of cluster.names) cluster.machine(name).workload.busy = 0;
    loseReserve(cluster);
    stop.abort();
    await world.wait(writing, CALL_MS);
    const all = await world.wait(kv.prefix('cell'), CALL_MS);
    expect(all.kvs.map(({ key }) => Buffer.from(key).toString())).toEqual([...NAMES].sort());

    await world.until('the partitions are merged', 120_000, () => working() === 1 && routing()?.pending === false);
    await put(NAMES[0] as string, 'after');
    const count = await world.wait(kv.prefix('cell', { countOnly: true }), CALL_MS);
    await world.wait(kv.compact(count.header?.revision ?? 0), CALL_MS);
    expect(count.count).toBe(NAMES.length);
    await world.until('the watch has caught up', 20_000, () => seen.length >= told.length);
    expect(seen).toEqual(told);
    cluster.closeClients();
    await watching.catch(() => {});
    expect(cluster.failures).toEqual([]);
  });
});

it.each([4, 6])('accepts writes again after a full cluster has grown to %i members', (size) =>
  withLimits({ partitionsGrownMax: 4, growthSampleMs: 500 }, async () => {
    const config = {
      partitions: 0,
      grows: true,
      replicationFactor: 3,
      quotaBytes: 200_000,
      strictReconfigCheck: false,
    };
    const cluster = new SimCluster(1, 3, config);
    await cluster.startAll();
    const { world } = cluster;
    const client = cluster.client('c', { callTimeoutMs: CALL_MS });
    let count = 0;
    const put = async (): Promise<void> => {
      await world.wait(client.kv.put(`data/${count}/value`, Buffer.alloc(2_000)), CALL_MS);
      count++;
    };
    await expect(
      (async () => {
        for (;;) await put();
      })(),
    ).rejects.toThrow(errors.noSpace().message);
    expect(await limitsOf(cluster)).toEqual([expect.stringMatching(/^Space limits.* 3 times.* Add members: 6 would/)]);
    for (let n = 4; n <= size; n++) {
      await world.wait(client.cluster.add([`http://n${n}:2380`]), CALL_MS);
      cluster.addNode(`n${n}`);
      await world.wait(cluster.start(`n${n}`), CALL_MS);
    }
    const { store } = (cluster.node('n1') ?? expect.fail('n1 is down')).services.router.system;
    await world.until('the alarm is disarmed', 60_000, () => store.alarms.length === 0);
    for (const full = count; count < (0.9 * full * size) / 3; await world.advance(50)) await put();
    expect((await world.wait(client.kv.prefix('data/', { countOnly: true }), CALL_MS)).count).toBe(count);
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  }),
);

it('does not split if that would not divide the load, and its revisions stay gapless', async () => {
  await withLimits({ partitionsGrownMax: 2, partitionSplitWrites: 1 }, async () => {
    const cluster = new SimCluster(1, 6, { partitions: 0, grows: true, replicationFactor: 3 });
    await cluster.startAll();
    const { world } = cluster;
    const { kv } = cluster.client('c', { callTimeoutMs: CALL_MS });
    const table = () => cluster.node('n1')?.services.router.system.store.routing.table;
    for (let i = 0; i < 70; i++) {
      for (const name of cluster.names) {
        const leads = cluster.node(name)?.services.router.groups[0]?.leadership.isLeader;
        cluster.machine(name).workload.busy = leads === true ? 0.9 : 0;
      }
      await world.wait(kv.put('registry/pods/one', 'x'), CALL_MS);
      await world.advance(500);
    }
    expect(table()).toMatchObject({ version: 1, numbering: 1 });
    expect(await limitsOf(cluster)).toEqual([
      expect.stringMatching(
        /^Partition 1 is busy, but cannot be divided.* "registry\/pods\/one" has 100% of its writes/,
      ),
    ]);
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  });
});

it('a leaderless member serves all its keys, while a partition gets its first keys and after it has lost them', async () => {
  await withLimits({ partitionsGrownMax: 2 }, async () => {
    const cluster = new SimCluster(1, 3, { partitions: 0, grows: true });
    await cluster.startAll();
    const { world } = cluster;
    const { kv } = cluster.client('c');
    for (const name of ['cell1', 'cell2']) await world.wait(kv.put(name, 'x'), CALL_MS);
    const edit = async (change: RoutingEditInit): Promise<void> => {
      const system = cluster.node('n1')?.services.router.system;
      const call = system?.callLeader(PeerMethod.routingChange, RoutingEdit.encode(change));
      await world.wait(call ?? Promise.reject(new Error('n1 is down')), CALL_MS);
    };
    await edit({ settle: true });
    const counts = new Set<number>();
    let isOver = false;
    const reading = cluster.names.map(async (name) => {
      const { kv: near } = cluster.client(name, { endpoints: [`${name}:2379`] });
      while (!isOver) {
        counts.add((await near.prefix('cell', { serializable: true, countOnly: true })).count);
        await sleep(world, 1);
      }
    });
    await edit({ slots: { from: 1, to: 2, all: false } });
    isOver = true;
    await world.wait(Promise.all(reading), CALL_MS);
    expect([...counts]).toEqual([2]);

    const isDone = () => cluster.node('n1')?.services.router.routes.view.table.pending === false;
    await world.until('the partition has keys', CALL_MS, isDone);
    await edit({ slots: { from: 2, to: 1, all: true } });
    await world.until('the partition is empty again', CALL_MS, isDone);
    const { revision } = await world.wait(kv.put('cell1', 'after'), CALL_MS);
    await world.wait(sleep(world, 1_000), CALL_MS);
    // The snapshot needs the newer format, because older releases would misread moved keys.
    const pieces = cluster.client('backup').maintenance.snapshot()[Symbol.asyncIterator]();
    const { value: piece } = await world.wait(pieces.next(), CALL_MS);
    expect(Buffer.from(piece ?? []).readUInt32LE(SNAPSHOT_MAGIC.length)).toBe(SnapshotFormat.withMovedKeys);
    await world.wait(Promise.resolve(pieces.return?.(undefined)), CALL_MS);
    for (const name of ['n2', 'n3']) cluster.crash(name);
    const { maintenance } = cluster.client('n1', { endpoints: ['n1:2379'], callTimeoutMs: 10 * CALL_MS });
    const alone = new SnapshotReader('alone', maintenance.snapshot()).blocks().next();
    const { value } = await world.wait(alone, 10 * CALL_MS);
    expect([value?.head?.unconfirmed, value?.head?.revision]).toEqual([true, revision]);
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  });
});

it('raises no NOSPACE alarm when a member joins whose quota is too small for the data', () =>
  withLimits({ partitionsGrownMax: 4, growthSampleMs: 100 }, async () => {
    const config = { partitions: 0, grows: true, replicationFactor: 3, strictReconfigCheck: false };
    const cluster = new SimCluster(1, 3, { ...config, quotaBytes: 200_000 });
    await cluster.startAll();
    const { world } = cluster;
    let disarmed = 0;
    cluster.onLog = (message) => {
      if (message.endsWith('disarmed the NOSPACE alarm')) disarmed++;
    };
    const client = cluster.client('c', { callTimeoutMs: CALL_MS });
    for (let i = 0; i < 40; i++) await world.wait(client.kv.put(`key${i}`, Buffer.alloc(4_000)), CALL_MS);
    await world.wait(client.cluster.add(['http://n4:2380']), CALL_MS);
    cluster.reconfigure({ quotaBytes: 50_000 });
    cluster.addNode('n4');
    await world.wait(cluster.start('n4'), CALL_MS);
    await world.advance(3_000);
    const { kv } = cluster.client('d', { endpoints: ['n4:2379'] });
    for (let i = 0; i < 100; i++) {
      await world.wait(kv.put('more', ''), CALL_MS);
      await world.advance(100);
    }
    const { system, groups } = (cluster.node('n4') ?? expect.unreachable()).services.router;
    expect(groups.reduce((bytes, { store }) => bytes + store.quotaUsedBytes, 0)).toBeLessThanOrEqual(50_000);
    expect([disarmed, system.store.alarms, cluster.failures]).toEqual([0, [], []]);
    cluster.closeClients();
  }));
