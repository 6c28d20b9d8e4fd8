// Compaction by size (--compact-before-quota) on simulated clusters with a small quota.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { LimitsService, ServerService } from '../../../proto/gen/hexkeep.js';
import { AlarmType, WatchCreateRequest, WatchRequest, type WatchResponse } from '../../../proto/gen/rpc.js';
import { KEEPS_ALL_HISTORY } from '../../../proto/metadata.js';
import { MemberBackup } from '../../../src/backup/continuous/member-backup.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { Repository } from '../../../src/backup/repository/repository.js';
import { verifyHistory } from '../../../src/backup/repository/verify.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { countedBytes } from '../../../src/mvcc/eval/request-checks.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { StandbyScene } from '../backup/standby-scene.js';

const QUOTA_BYTES = 1_000_000;
const BOUNDED = { quotaBytes: QUOTA_BYTES, compactsBeforeQuota: true };
const WAIT_MS = 120_000;
const ALL = Buffer.of(0);

/** Writes to a cluster, and reads its members' state. Sizes are in per cent of the quota. */
class Load {
  readonly cluster: SimCluster;
  revision = 0;
  #writes = 0;
  readonly #clients;

  constructor(cluster: SimCluster) {
    this.cluster = cluster;
    this.#clients = cluster.names.map((name) =>
      cluster.client('writer', { endpoints: [`${name}:2379`], callTimeoutMs: 20_000 }),
    );
  }

  static async on(size: number, config: Partial<NodeConfig>): Promise<Load> {
    return new Load(new SimCluster(1, size, { ...BOUNDED, ...config })).start();
  }

  async start(): Promise<this> {
    await this.cluster.startAll();
    await this.cluster.world.until('replicas are placed', WAIT_MS, () => this.cluster.isPlaced);
    return this;
  }

  get members(): NodeServices[] {
    return this.cluster.names.flatMap((name) => this.cluster.node(name)?.services ?? []);
  }

  get first(): NodeServices {
    return this.members[0] ?? expect.unreachable();
  }

  get client() {
    return this.#clients[0] ?? expect.unreachable();
  }

  get fill(): number {
    return (100 * Math.max(...this.members.map(({ router }) => countedBytes(router.groups)))) / QUOTA_BYTES;
  }

  get compactions(): number {
    return this.members.reduce((sum, { historyBound }) => sum + (historyBound?.compactions ?? 0), 0);
  }

  get hasAlarm(): boolean {
    return this.first.router.system.store.hasAlarm(AlarmType.NOSPACE);
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, WAIT_MS);
  }

  /** Writes through the members in turn. */
  async put(key: string, size: number): Promise<void> {
    const client = this.#clients[this.#writes++ % this.#clients.length] ?? expect.unreachable();
    const { revision } = await client.kv.put(key, Buffer.alloc((size * QUOTA_BYTES) / 100, this.#writes));
    this.revision = Math.max(this.revision, revision);
  }

  async insert(total: number, prefix = 'kept'): Promise<void> {
    for (let i = 0; i < total; i++) await this.wait(this.put(`${prefix}${i}/x`, 0.99));
  }

  /** Each writer overwrites its own key. */
  async overwrite(total: number, { size = 1, writers = 4, pauseMs = 0, prefix = 'k' } = {}): Promise<void> {
    let left = total;
    const write = async (_: unknown, writer: number): Promise<void> => {
      while (left > 0) {
        left -= size;
        await this.put(`${prefix}${writer}/x`, size);
        await sleep(this.cluster.world, pauseMs);
      }
    };
    await this.wait(Promise.all(Array.from({ length: writers }, write)));
    expect(this.cluster.failures).toEqual([]);
  }

  backUp(store = new MemoryStore()) {
    const repository = new Repository(store, { random: this.cluster.world.randomOf('backup') });
    const backups = this.members.map((services) => new MemberBackup(services, { repository }, () => true).start());
    const isCopied = (): boolean => backups.some(({ stats }) => stats.revision >= this.revision);
    const { signal } = new AbortController();
    return async () => {
      await this.cluster.world.until('the backup has caught up', WAIT_MS, isCopied);
      const [catalog = expect.unreachable()] = await this.wait(repository.catalogs(signal));
      return { gaps: catalog.gaps, problems: await this.wait(verifyHistory(repository, catalog, () => {}, signal)) };
    };
  }

  /** Opens a watch of all keys whose client reads nothing. The returned function lets it read. */
  stallWatcher(): () => Promise<WatchResponse[]> {
    const responses: WatchResponse[] = [];
    let isReading = false;
    const stream = this.first.watch.open({ send: (response) => responses.push(response) > 0 && isReading });
    stream.request({
      ...WatchRequest.empty(),
      createRequest: { ...WatchCreateRequest.empty(), key: ALL, rangeEnd: ALL },
    });
    return async () => {
      isReading = true;
      stream.drained();
      await this.cluster.world.advance(5_000);
      return responses;
    };
  }
}

describe.each([1, 4])('with %i partitions', (partitions) => {
  it('takes twenty times its quota in overwrites, beside a backup, a standby and a stalled watcher', async () => {
    const scene = new StandbyScene(1, { ...BOUNDED, partitions: partitions === 1 ? 1 : 0 }, { ...BOUNDED, partitions });
    const load = await new Load(scene.source).start();
    await load.insert(10);
    await scene.startAll();
    const checkBackup = load.backUp();
    await checkBackup();
    const readWatch = load.stallWatcher();

    await load.overwrite(2_000, { pauseMs: 50 });

    await load.cluster.world.advance(2_000);
    expect([load.hasAlarm, load.fill > 55 && load.fill <= 75]).toEqual([false, true]);
    expect(await checkBackup()).toEqual({ gaps: [], problems: [] });
    expect(await scene.status()).toMatchObject({ state: 'following', problem: '' });
    expect(await scene.keysAt(scene.reader)).toEqual(await scene.keysAt(scene.writer));
    for (const { services } of scene.nodes.values()) {
      expect(countedBytes(services.router.groups)).toBeLessThan(QUOTA_BYTES);
      expect(services.historyBound?.compactions).toBe(0);
    }
    const last = (await readWatch()).at(-1);
    expect([last?.canceled, (last?.compactRevision ?? 0) > 1]).toEqual([true, true]);
    expect(scene.failures).toEqual([]);
  });

  it('refuses no write of a burst that is larger than the quota and ends between two checks', async () => {
    const load = await Load.on(3, { partitions });
    await load.overwrite(1_000, { size: 8, writers: 6 });
    await load.wait(load.client.kv.deletePrefix('k'));
    // This value does not fit beside the usual budget for history.
    await load.overwrite(400, { size: 40, writers: 1 });
    expect(load.hasAlarm).toBe(false);
  });

  it('raises NOSPACE for current keys beyond the quota, and does not compact in vain', async () => {
    const load = await Load.on(3, { partitions });
    await load.insert(95);
    await expect(load.insert(10, 'more')).rejects.toSatisfy(errors.noSpace.is);
    await load.cluster.world.advance(30_000);
    expect([load.hasAlarm, load.compactions]).toEqual([true, 0]);
  });

  it('keeps what a mass deletion has deleted, until writes need the room', async () => {
    const load = await Load.on(3, { partitions });
    await load.insert(80);
    await load.cluster.world.advance(2_000);
    const before = load.revision;
    await load.wait(load.client.kv.deletePrefix('kept'));
    await load.cluster.world.advance(30_000);
    expect(load.compactions).toBe(0);
    expect(await load.wait(load.client.kv.get('kept0/x', { revision: before }))).toBeDefined();
    await load.overwrite(200, { pauseMs: 1_000 });
    await load.cluster.world.advance(2_000);
    expect(load.fill).toBeLessThanOrEqual(75);
  });

  it('returns to the usual budget after keys have been deleted one by one', async () => {
    const load = await Load.on(1, { partitions });
    await load.insert(80);
    for (let i = 0; i < 80; i++) {
      await load.wait(load.client.kv.delete(`kept${i}/x`));
      await load.overwrite(2, { writers: 1, pauseMs: 500 });
    }
    await load.cluster.world.advance(2_000);
    expect(load.fill).toBeLessThanOrEqual(75);
  });

  it('takes writes after the forced promotion of a standby whose smaller quota is full of history', async () => {
    const source = { quotaBytes: 100 * QUOTA_BYTES, partitions };
    const scene = new StandbyScene(1, { ...BOUNDED, partitions: partitions === 1 ? 1 : 0 }, source);
    const load = await new Load(scene.source).start();
    await scene.startAll();
    await load.overwrite(300, { size: 5 });
    await scene.reaches(load.revision);
    expect(await scene.keysAt(scene.reader)).toEqual(await scene.keysAt(scene.writer));
    await scene.promote({ force: true });
    await scene.put('after', 0n, scene.reader);
    await load.cluster.world.advance(5_000);
    for (const { services } of scene.nodes.values()) {
      expect(countedBytes(services.router.groups)).toBeLessThanOrEqual(0.75 * QUOTA_BYTES);
      expect(services.router.system.store.alarms).toEqual([]);
    }
    expect(scene.failures).toEqual([]);
  });

  it('ends a NOSPACE alarm that history has caused before the flag was set', async () => {
    const load = await Load.on(3, { partitions, compactsBeforeQuota: false });
    // The usual budget for history would leave these keys above the mark at which the alarm ends.
    await load.insert(97);
    await expect(load.overwrite(20, { size: 0.1, writers: 1 })).rejects.toSatisfy(errors.noSpace.is);
    load.cluster.reconfigure({ compactsBeforeQuota: true });
    for (const name of load.cluster.names) load.cluster.crash(name);
    await load.cluster.startAll();
    expect(load.hasAlarm).toBe(true);
    await load.cluster.world.until('the alarm ends', 30_000, () => !load.hasAlarm);
    await load.overwrite(20, { size: 0.1, writers: 1 });
  });
});

it('waits for the members that store a write, if the member that has received it does not', async () => {
  const load = await Load.on(3, { partitions: 4, replicationFactor: 1 });
  await load.overwrite(2_000, { size: 5, writers: 12 });
  expect(load.hasAlarm).toBe(false);
});

it('keeps the history of the member with the smallest quota within it', async () => {
  const load = await Load.on(3, { partitions: 2, quotaBytes: 100 * QUOTA_BYTES });
  load.cluster.crash('n3');
  load.cluster.reconfigure({ quotaBytes: QUOTA_BYTES });
  await load.wait(load.cluster.start('n3'));
  await load.cluster.world.advance(5_000);
  await load.overwrite(500, { size: 5 });
  expect(load.members.map(({ historyBound }) => historyBound?.compactions !== 0)).toEqual([false, false, true]);
});

it.each(['n1', 'n2', 'n3'])('raises NOSPACE for %s if only that member lacks the flag and the space', async (name) => {
  const load = await Load.on(3, { partitions: 2, quotaBytes: 100 * QUOTA_BYTES });
  load.cluster.crash(name);
  load.cluster.reconfigure({ quotaBytes: QUOTA_BYTES, compactsBeforeQuota: false });
  await load.wait(load.cluster.start(name));
  await load.cluster.world.advance(5_000);
  const other = load.cluster.client('other', { endpoints: [name === 'n1' ? 'n2:2379' : 'n1:2379'] });
  await expect(async () => {
    for (let i = 0; i < 50; i++) await load.wait(other.kv.put('k', Buffer.alloc(QUOTA_BYTES / 20)));
  }).rejects.toSatisfy(errors.noSpace.is);
});

it('raises no alarm, and compacts no further, while compacted history cannot be removed', async () => {
  const load = await Load.on(1, {});
  const { router, historyBound = expect.unreachable(), memberId } = load.first;
  const pin = router.system.store.pinHistory();
  await load.overwrite(90, { size: 10, writers: 1, pauseMs: 1_000 });
  // The client repeats the write after the refusal.
  const written = load.put('k0/x', 10);
  const room = historyBound.makeRoomAt(memberId, QUOTA_BYTES / 10);
  await expect(load.wait(room)).rejects.toSatisfy(errors.tooManyRequests.is);
  await load.cluster.world.advance(1_000);
  expect([load.hasAlarm, load.compactions, router.system.store.isShortOfSpace]).toEqual([false, 1, true]);
  pin.release();
  await load.wait(written);
  expect(router.system.store.isShortOfSpace).toBe(false);
});

it("does not compact for history that a client's compaction is about to remove", async () => {
  const load = await Load.on(1, {});
  const pin = load.first.router.system.store.pinHistory();
  await load.overwrite(70, { size: 10, writers: 1 });
  await load.wait(load.client.kv.compact(load.revision - 3));
  await load.overwrite(20, { size: 10, writers: 1, pauseMs: 2_000 });
  pin.release();
  await load.cluster.world.advance(2_000);
  expect([load.compactions, Math.round(load.fill)]).toEqual([0, 60]);
});

it('raises NOSPACE at once for what no compaction can remove', async () => {
  const load = await Load.on(1, {});
  for (let i = 0; i < 90; i++) await load.wait(load.client.kv.put(`k${i}`.padEnd(QUOTA_BYTES / 100), ''));
  // The deletions of the newest revision stay, and are as large as these keys.
  await load.wait(load.client.kv.deletePrefix('k'));
  await load.cluster.world.advance(5_000);
  const { compactions } = load;
  await expect(load.wait(load.put('large', 20))).rejects.toSatisfy(errors.noSpace.is);
  await load.cluster.world.advance(30_000);
  expect([load.compactions, load.hasAlarm]).toEqual([compactions, false]);
  await load.wait(load.put('small', 1));
  await load.wait(load.put('large', 20));
});

it('compacts nothing while there is room, and then only the oldest part', async () => {
  const load = await Load.on(3, {});
  await load.overwrite(73, { writers: 1, pauseMs: 300 });
  expect(load.compactions).toBe(0);
  await load.overwrite(4, { writers: 1, pauseMs: 1_000 });
  expect(load.first.router.system.store.compactRevision).toBeOneOf([11, 12, 13, 14]);
  await load.overwrite(100, { writers: 1, pauseMs: 300 });
  // One for each tenth of the quota, though every member decides for itself.
  expect(load.compactions).toBeLessThanOrEqual(12);
  const { findings } = await load.wait(load.client.call(DiagnosticsService.doctor, {}, 'read'));
  expect(findings.map(({ summary }) => summary)).toEqual([expect.stringContaining('History is compacted early')]);
});

it('gets past old changes that free nothing', async () => {
  const load = await Load.on(1, {});
  await load.insert(90);
  await load.overwrite(50, { size: 0.2, writers: 1, pauseMs: 100 });
  // The budget is half of the remaining tenth, and each compaction frees half of that.
  expect(load.compactions).toBeLessThan(30);
});

it('makes a backup report a gap only if it lacks more than the history has room for', async () => {
  const load = await Load.on(3, {});
  const store = new MemoryStore();
  const checkBackup = load.backUp(store);
  const gapsAfterOutage = async (total: number): Promise<number> => {
    await load.overwrite(80, { pauseMs: 200 });
    await checkBackup();
    store.before = () => Promise.reject(new Error('the target is down'));
    await load.overwrite(total, { pauseMs: 2_000, writers: 2 });
    store.before = () => {};
    return (await checkBackup()).gaps.length;
  };
  expect([await gapsAfterOutage(55), await gapsAfterOutage(100)]).toEqual([0, 1]);
});

it('lets a prefix with a quota on bytes overwrite its keys, but keeps a quota on history', async () => {
  const load = await Load.on(1, {});
  const setLimit = (more: object): Promise<unknown> =>
    load.wait(
      load.client.call(LimitsService.set, { limit: { name: 'app', prefix: Buffer.from('app'), ...more } }, 'write'),
    );
  await setLimit({ bytes: QUOTA_BYTES / 10 });
  await load.overwrite(300, { prefix: 'app' });
  await setLimit({ historyBytes: QUOTA_BYTES / 10 });
  await load.cluster.world.advance(2_000);
  await expect(load.overwrite(20, { prefix: 'app' })).rejects.toThrow(/history/);
});

it('lets workers drain a backlog that has filled the store', async () => {
  const load = await Load.on(1, { quotaBytes: 3 * QUOTA_BYTES });
  const queue = load.client.queue.open<string>('jobs');
  const enqueue = (): Promise<unknown> => load.wait(queue.enqueue('x'.repeat(10_000)));
  await expect(async () => {
    for (;;) await enqueue();
  }).rejects.toSatisfy(errors.noSpace.is);
  const { ready } = await load.wait(queue.counts());
  let done = 0;
  // Each job adds more history than it frees, and all of them far more than the reserve.
  const worker = queue.worker(async ({ value }) => {
    await load.client.kv.put('last', value);
    await load.client.kv.put('last', value);
    done++;
  });
  await load.cluster.world.until('the backlog is drained', 600_000, () => done >= ready && !load.hasAlarm);
  await enqueue();
  await load.wait(Promise.resolve(worker[Symbol.asyncDispose]()));
});

it.each<[Partial<NodeConfig>, boolean]>([
  [{}, true],
  [{ compactsBeforeQuota: true }, false],
  [{ autoCompaction: { mode: 'revision', retention: 10 } }, false],
  [{ quotaBytes: -1 }, false],
])('with %j, a member tells clients that it keeps all history: %s', async (config, keepsAll) => {
  const load = await Load.on(1, { compactsBeforeQuota: false, ...config });
  const { capabilities } = await load.wait(load.client.call(ServerService.describe, {}, 'read'));
  expect(capabilities.includes(KEEPS_ALL_HISTORY)).toBe(keepsAll);
});
