// Without flags, every recovery continues above all earlier revisions, and cancels the watches that have seen lost ones.

import { buffer } from 'node:stream/consumers';
import { describe, expect, it, vi } from 'vitest';
import { isToldOfCompaction } from '../../../jepsen-lite/search/recoveries/plain-watchers.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { BY_DEFAULT, restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { type OpenSaved, openFile, saveSnapshot } from '../../../jepsen-lite/sim/saved-data.js';
import { KVService, MaintenanceService } from '../../../proto/gen/rpc.js';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import type { RestoreOptions } from '../../../src/backup/restore.js';
import { encodeSnapshot } from '../../../src/backup/snapshot-file.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { operatorOf, promote, withStandby } from './two-sites.js';

const CALL_MS = 60_000;
const HOUR_MS = 3_600_000;
const LAYOUTS: [string, Partial<NodeConfig>][] = [
  ['one partition', { partitions: 1 }],
  ['automatic partitions', { partitions: 0, grows: true }],
  ['three partitions', { partitions: 3 }],
];

class Scene {
  readonly cluster: SimCluster;

  constructor(layout: Partial<NodeConfig>, size = 3) {
    this.cluster = new SimCluster(1, size, layout);
    this.cluster.world.epochMs = Date.UTC(2027, 0);
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, CALL_MS);
  }

  /** Each call has a new client, which knows as little about earlier incarnations as one of etcd. */
  call<T>(run: (client: Client) => Promise<T>, member?: string): Promise<T> {
    const client = this.cluster.client('c', {
      callTimeoutMs: 20_000,
      ...(member && { endpoints: [`${member}:2379`] }),
    });
    return this.wait(run(client).finally(() => client.close()));
  }

  async put(key = 'key', member?: string): Promise<number> {
    return (await this.call(({ kv }) => kv.put(key, ''), member)).revision;
  }

  isTold(seen: number, member?: string): Promise<boolean> {
    return this.call((client) => isToldOfCompaction(client, '', seen + 1), member);
  }

  restore(saved: OpenSaved, how: Partial<RestoreOptions> = BY_DEFAULT): Promise<void> {
    return this.wait(restoreInPlace(this.cluster, saved, how));
  }

  ready(names = this.cluster.names): Promise<unknown> {
    return this.cluster.world.until('ready', CALL_MS, () => names.every((name) => this.cluster.isReady(name)));
  }

  setClocks(...offsetsMs: number[]): void {
    for (const [i, name] of this.cluster.names.entries())
      this.cluster.machine(name).clock.wallOffsetMs = offsetsMs[i] ?? 0;
  }
}

async function saved(layout: Partial<NodeConfig>, size = 3): Promise<{ scene: Scene; file: OpenSaved; kept: number }> {
  const scene = new Scene(layout, size);
  await scene.cluster.startAll();
  const kept = await scene.put();
  return { scene, kept, file: await scene.wait(saveSnapshot(scene.cluster)) };
}

describe.each(LAYOUTS)('with %s', (_, layout) => {
  it('members that are restored separately fence, also for a second restore of the file', async () => {
    const { scene, file, kept } = await saved(layout);
    const { cluster } = scene;
    const lost = [await scene.put()];
    for (const offsetMs of [0, HOUR_MS]) {
      scene.setClocks(offsetMs + 60_000, offsetMs, offsetMs + 120_000);
      await scene.restore(file);
      // The third member starts only after the cluster has served, and has the highest proposal.
      cluster.crash('n3');
      await scene.ready(['n1', 'n2']);
      const first = await scene.put('key', 'n1');
      expect(first).toBeGreaterThan(lost.at(-1) as number);
      void cluster.start('n3');
      await scene.ready();
      const last = await scene.put('key', 'n3');
      expect(last - first).toBeLessThan(1_000_000);
      for (const name of cluster.names) {
        for (const seen of lost) expect(await scene.isTold(seen, name)).toBe(true);
        expect(await scene.isTold(first, name)).toBe(false);
      }
      expect((await scene.call(({ kv }) => kv.get('key', { revision: kept })))?.modRevision).toBe(kept);
      await scene.wait(cluster.checks.now());
      lost.push(last);
    }
    expect(cluster.failures).toEqual([]);
  });

  it('restored members skip once, although they crash during their first start', async () => {
    const { scene, file } = await saved(layout);
    const { cluster } = scene;
    await scene.restore(file);
    const isDecided = (): boolean =>
      cluster.names.some((name) => cluster.node(name) !== undefined && systemOf(cluster, name).standby.role.number > 0);
    await cluster.world.until('the skip is decided', CALL_MS, isDecided);
    for (const name of cluster.names) cluster.crash(name);
    await cluster.startAll();
    const revision = await scene.put();
    const ranges = cluster.names.map((name) => systemOf(cluster, name).abandoned.ranges);
    expect(ranges).toEqual(Array(3).fill([{ after: expect.any(Number), until: ranges[0]?.[0]?.until }]));
    expect(revision).toBeGreaterThan(Math.max(3e13, ranges[0]?.[0]?.until ?? 0));
    expect(cluster.failures).toEqual([]);
  });
});

const systemOf = (cluster: SimCluster, name: string) => cluster.node(name)!.services.router.system.store;

it('a member whose clock is below a recorded restore refuses, and names a flag for all', async () => {
  const { scene, file } = await saved({ partitions: 1 });
  const restoring = scene.restore(file, { continuesByClock: { revision: 2 ** 50, timeMs: 0 } });
  await expect(restoring).rejects.toThrow(/has been used.*--continue-at=\d+ for every member/);
});

describe('a survivor whose partitions end at different moments', () => {
  /** The first partition ends at the revision `end`, and the second has two later writes. */
  async function lagging(): Promise<{ scene: Scene; end: number }> {
    const { scene } = await saved({ partitions: 2 });
    const { cluster } = scene;
    const keyIn = (partition: number): string =>
      [...'abcdefgh'].find((key) => cluster.node('n1')?.services.router.forKey(Buffer.from(key)).id === partition)!;
    const end = await scene.put(keyIn(1));
    await scene.put(keyIn(2));
    await scene.put(keyIn(2));
    await cluster.world.advance(500);
    for (const name of cluster.names) cluster.crash(name);
    return { scene, end };
  }

  // No survivor can tell an idle partition from one that has lost its later writes.
  it('fences from the earliest end with --force-new-cluster', async () => {
    const { scene, end } = await lagging();
    scene.cluster.reconfigure({ forceNewCluster: true });
    void scene.cluster.start('n1');
    await scene.ready(['n1']);
    expect(await scene.put('key', 'n1')).toBeGreaterThan(3e13);
    expect([await scene.isTold(end - 1, 'n1'), await scene.isTold(end + 1, 'n1')]).toEqual([false, true]);
  });

  it('fences from the earliest end in a restore from its directory', async () => {
    const { scene, end } = await lagging();
    const runtime = scene.cluster.machine('n1').runtime();
    const saving = withStoppedMembers([{ dataDir: '/n1', original: 'n1' }], undefined, runtime, (data) =>
      buffer(encodeSnapshot(data.blocks(), data.format)),
    );
    await scene.restore(openFile(await scene.wait(saving)));
    await scene.ready();
    await scene.put();
    expect([await scene.isTold(end - 1), await scene.isTold(end + 1)]).toEqual([false, true]);
  });
});

it.each(LAYOUTS)('a forced promotion with %s cancels the watches that have seen a lost write', (_, layout) =>
  withStandby(async (scene, source, standby) => {
    const { revision: kept } = await operatorOf(source).kv.put('key', 'kept');
    const client = operatorOf(standby);
    await scene.until(async () => (await client.kv.get('key', { serializable: true })) !== undefined);
    scene.separate();
    const { revision: lost } = await operatorOf(source).kv.put('key', 'lost');
    scene.powerOff(source);
    const waiting = isToldOfCompaction(operatorOf(standby), '', lost + 1);
    await scene.sleep(500);
    await promote(standby, { force: true, bumpByClock: true });
    expect((await operatorOf(standby).kv.put('next', '')).revision).toBeGreaterThan(lost);
    expect([await waiting, await isToldOfCompaction(operatorOf(standby), '', lost + 1)]).toEqual([true, true]);
    expect(await isToldOfCompaction(operatorOf(standby), '', kept)).toBe(false);
  }, layout),
);

it("cancels the watches of a promoted partition before the member's system group has the promotion", () =>
  withStandby(
    async (scene, source, standby) => {
      await operatorOf(source).kv.put('key', 'kept');
      await scene.sleep(1_000);
      scene.separate();
      const { revision: lost } = await operatorOf(source).kv.put('key', 'lost');
      scene.powerOff(source);
      const isTold = (): Promise<boolean> => isToldOfCompaction(operatorOf(standby), '', lost + 1);
      const waiting = isTold();
      await scene.sleep(500);
      const { system } = standby.node('s1')!.services.router;
      const { promise: released, resolve: release } = Promise.withResolvers<void>();
      const propose = system.propose.bind(system);
      vi.spyOn(system, 'propose').mockImplementation((...args) => released.then(() => propose(...args)));
      const promoted = promote(standby, { force: true, bumpByClock: true });
      expect([await waiting, await isTold(), system.store.standby.isReadOnly]).toEqual([true, true, true]);
      release();
      await promoted;
    },
    { partitions: 0, grows: true },
  ));

/** Clients page through a list at the revision of its first response, and watch from the next one. */
async function expectUsableHeaders(client: Client): Promise<void> {
  const { kv } = client;
  const staleGet = { key: Buffer.from('key'), serializable: true };
  const headers = {
    staleKey: (await client.call(KVService.range, staleGet, 'read')).header,
    staleTxn: (await client.call(KVService.txn, { success: [{ requestRange: staleGet }] }, 'read')).header,
    stale: (await kv.prefix('', { serializable: true })).header,
    status: (await client.call(MaintenanceService.status, {}, 'read')).header,
    hash: (await client.call(MaintenanceService.hashKV, {}, 'read')).header,
    list: (await kv.prefix('')).header,
  };
  for (const [name, header] of Object.entries(headers)) {
    const revision = header?.revision ?? 0;
    expect(revision, name).toBeGreaterThan(3e13);
    expect((await kv.prefix('', { revision })).kvs.length, name).toBeGreaterThan(0);
  }
  const isTold = isToldOfCompaction(client, '', (headers.stale?.revision ?? 0) + 1);
  await kv.put('next', '');
  expect(await isTold).toBe(false);
}

describe.each(LAYOUTS)('the first responses with %s name no skipped revision', (_, layout) => {
  it.each([1, 3])('after a restore of %i members', async (size) => {
    const { scene, file } = await saved(layout, size);
    await scene.restore(file);
    await scene.ready();
    await scene.call(expectUsableHeaders, scene.cluster.names.at(-1));
  });

  it('after a forced promotion', () =>
    withStandby(async (scene, source, standby) => {
      await operatorOf(source).kv.put('key', '');
      await scene.sleep(1_000);
      scene.powerOff(source);
      await promote(standby, { force: true, bumpByClock: true });
      await expectUsableHeaders(operatorOf(standby));
    }, layout));
});
