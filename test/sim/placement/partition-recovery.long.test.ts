// Recovers simulated partitions that have lost their quorum, while the rest of the cluster keeps serving.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { type PartitionRecoverResponse, PartitionsService, RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import { StandbyRole } from '../../../proto/gen/standby_log.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import { type Client, op } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { checkpointChange, encodeCheckpoints } from '../../../src/mvcc/format/lease-checkpoints.js';
import { encodeSource } from '../../../src/mvcc/format/standby-commands.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { StandbyPhase } from '../../../src/mvcc/tables/standby-table.js';
import { seeds } from '../../support/seeds.js';

const CALL_MS = 40_000;
const KEYS = Array.from({ length: 12 }, (_, i) => `k${i}`);
const FIXED = { partitions: 4 };
const GROWING = { partitions: 0, grows: true, autoSplit: false };

/** A cluster with three voters per partition, in which two voters of partition 1 get lost. */
class Scene {
  readonly cluster: SimCluster;
  readonly client: Client;
  lost: string[] = [];
  /** The remaining voters of partition 1. */
  kept: string[] = [];

  constructor(seed: number, layout: Partial<NodeConfig>, size = 5) {
    this.cluster = new SimCluster(seed, size, { replicationFactor: 3, ...layout });
    this.client = this.cluster.client('c');
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, CALL_MS);
  }

  until(what: string, holds: () => boolean): Promise<unknown> {
    return this.cluster.world.until(what, CALL_MS, holds);
  }

  get survivors(): string[] {
    return this.cluster.names.filter((name) => !this.lost.includes(name));
  }

  services(name = this.survivors.find((one) => this.cluster.runs(one)) as string) {
    return this.cluster.node(name)!.services;
  }

  votersOf(partition: number): string[] {
    const voters = this.cluster.confOf(partition)?.voters ?? [];
    return this.cluster.names.filter((name) => voters.includes(this.services(name).memberId));
  }

  keyIn(partition: number): string {
    return KEYS.find((key) => this.services().router.forKey(Buffer.from(key)).id === partition) as string;
  }

  async start(lostCount = 2, keys = KEYS): Promise<this> {
    await this.cluster.startAll(CALL_MS);
    await this.cluster.world.advance(2_000);
    await this.until('the replicas are placed', () => this.cluster.isPlaced);
    for (const key of keys) await this.wait(this.client.kv.put(key, 'first'));
    await this.cluster.world.advance(500);
    const voters = this.votersOf(1);
    [this.lost, this.kept] = [voters.slice(0, lostCount), voters.slice(lostCount)];
    return this;
  }

  async lose(): Promise<void> {
    for (const name of this.lost) this.cluster.crash(name);
    for (const name of this.kept) void this.cluster.start(name);
    await this.cluster.world.advance(5_000);
  }

  on(names: readonly string[]): Client {
    return this.cluster.client('c', { endpoints: names.map((name) => `${name}:2379`) });
  }

  recover(confirm = '', lost = this.lost): Promise<PartitionRecoverResponse> {
    return this.wait(this.services().recovery.recover({ lost, confirm }));
  }

  /** Confirms a preview, and returns it. */
  async begin(): Promise<PartitionRecoverResponse> {
    const preview = await this.recover();
    await this.recover(preview.plan);
    for (const name of this.lost) this.cluster.forget(name);
    return preview;
  }

  get recovery() {
    const { leader } = this.cluster;
    return leader === undefined ? undefined : this.services(leader).router.system.store.placement.recovery;
  }

  async finish(voters = 3): Promise<void> {
    await this.until('the recovery ends', () => this.recovery?.phase === RecoveryPhase.RECOVERED);
    const { cluster } = this;
    const isReplicated = () =>
      cluster.isPlaced &&
      this.recovery?.partitions.every(({ partition }) => this.votersOf(partition).length === voters);
    await this.until('the replication factor is restored', () => isReplicated() === true);
    await this.until('all members serve', () => cluster.names.every((name) => cluster.isReady(name)));
  }

  async values(names = this.survivors): Promise<Map<string, string>> {
    const { kvs } = await this.wait(this.on(names).kv.prefix('k'));
    return new Map(kvs.map(({ key, value }) => [key.toString(), value.toString()]));
  }

  /** Checks that no member has failed, and that all replicas of each partition are equal. */
  async check(): Promise<void> {
    await this.cluster.world.advance(3_000);
    expect(this.cluster.failures).toEqual([]);
    expect(this.cluster.refusesWrites).toBe(false);
    await this.wait(this.cluster.checks.now());
    expect(this.cluster.failures).toEqual([]);
    const expected = await this.values();
    for (const name of this.survivors) {
      const { kvs } = await this.wait(this.on([name]).kv.prefix('k', { serializable: true }));
      expect(new Map(kvs.map(({ key, value }) => [key.toString(), value.toString()]))).toEqual(expected);
    }
  }
}

describe('partition recovery', () => {
  it('F8: clears lease checkpoints, because the lost entries may have done so', async () => {
    const scene = await new Scene(1, GROWING).start();
    const { lessor, router } = scene.services(scene.kept[0]);
    const { id } = await scene.wait(lessor.grant(0n, 3_600));
    const home = router.forLease(id);
    const payload = encodeCheckpoints([checkpointChange(home.store.lease(id)!, 1_000_000)]);
    await scene.wait(home.propose(CommandKind.leaseCheckpoint, payload));
    await scene.lose();
    await scene.begin();
    await scene.finish();
    expect((await scene.wait(lessor.timeToLive(id, false))).ttlSeconds).toBeGreaterThan(3_500);
  });

  it.each([
    ['four partitions', FIXED],
    ['a partition that assigns its own revisions', GROWING],
  ])('loses only the previewed writes, and reuses no revision, with %s', async (_, layout) => {
    const scene = await new Scene(1, layout).start();
    const { cluster } = scene;
    const key = scene.keyIn(1);
    const bystander = scene.survivors.find((name) => !scene.kept.includes(name)) as string;
    const seen: string[] = [];
    const watching = (async () => {
      for await (const { events } of scene.on([bystander]).watch.key(key))
        seen.push(...events.map(({ kv }) => String(kv?.value)));
    })().catch((error: unknown) => error);
    cluster.crash(scene.kept[0] as string);
    await cluster.world.advance(4_000);
    const lostPut = await scene.wait(scene.on([bystander]).kv.put(key, 'lost'));
    await scene.until('the watch delivers', () => seen.includes('lost'));
    const follow = async (name: string): Promise<void> => {
      const batches = memberSource(scene.services(name)).follow(lostPut.revision, new AbortController().signal);
      for await (const batch of batches) expect(batch.events).toEqual([]);
    };
    const following = follow(bystander).catch((error: unknown) => error);
    await scene.lose();

    const preview = await scene.recover();
    expect(preview.phase).toBe(RecoveryPhase.PLANNED);
    expect(scene.recovery).toBeUndefined();
    const [first] = preview.partitions;
    expect(first?.replicas.map(({ name }) => name)).toEqual(scene.kept);
    expect(first?.replicas[0]?.revision).toBeLessThan(lostPut.revision);
    expect(first?.slots).toEqual([0, layout === FIXED ? 4_095 : 16_383]);
    await scene.begin();
    await scene.finish();

    expect([...(await scene.values()).values()]).toEqual(KEYS.map(() => 'first'));
    expect(String(await scene.wait(watching))).toMatch(/compacted/);
    expect(String(await scene.wait(following))).toMatch(/compacted/);
    for (const name of scene.survivors) {
      await expect(scene.wait(follow(name))).rejects.toThrow(/compacted/);
      const resumed = scene.on([name]).watch.key(key, { startRevision: lostPut.revision + 1 });
      await expect(scene.wait(resumed[Symbol.asyncIterator]().next())).rejects.toThrow(/compacted/);
    }
    const after = await scene.wait(scene.on(scene.survivors).kv.put(key, 'second'));
    expect(after.revision).toBeGreaterThan(lostPut.revision + 1);
    for (const confirm of ['', preview.plan])
      expect((await scene.recover(confirm)).phase).toBe(RecoveryPhase.RECOVERED);

    const backUp = async (): Promise<number> => {
      let keys = 0;
      for await (const { events } of memberSource(scene.services()).base(new AbortController().signal))
        keys += new Set(events.map((change) => String(change.kv?.key))).size;
      return keys;
    };
    expect(await scene.wait(backUp())).toBe(KEYS.length);

    // The lost members return where they reach only each other.
    for (const name of scene.lost) for (const other of scene.survivors) cluster.network.cut(name, other);
    for (const name of scene.lost) await scene.wait(cluster.start(name));
    await cluster.world.advance(3_000);
    await expect(scene.wait(scene.on(scene.lost).kv.put(key, 'stale'))).rejects.toThrow('no connection');
    expect(scene.lost.filter((name) => cluster.isReady(name))).toEqual([]);
    cluster.network.healAll();
    await scene.until('the lost members stop', () => scene.lost.every((name) => !cluster.runs(name)));
    await scene.wait(scene.on(scene.survivors).call(PartitionsService.split, { from: 1, to: 2 }, 'write'));
    expect((await scene.values()).get(key)).toBe('second');
    await scene.check();
  });

  it('keeps the most up-to-date of several survivors', async () => {
    const scene = await new Scene(2, { partitions: 2, replicationFactor: 5 }, 7).start(3);
    const key = scene.keyIn(1);
    // The member with the lower ID would win a tie.
    const [behind, ahead] = scene.kept.sort((a, b) =>
      scene.services(a).memberId < scene.services(b).memberId ? -1 : 1,
    );
    scene.cluster.crash(behind as string);
    await scene.cluster.world.advance(4_000);
    await scene.wait(scene.on([ahead as string]).kv.put(key, 'second'));
    await scene.cluster.world.advance(500);
    // One member fails earlier, because three at once may be a majority of the system group's voters.
    scene.cluster.crash(scene.lost[0] as string);
    await scene.cluster.world.advance(4_000);
    scene.kept = [];
    await scene.lose();
    // The lagging replica could catch up only from a leader, and there is none.
    await scene.wait(scene.cluster.start(behind as string));
    await scene.cluster.world.advance(5_000);
    const preview = await scene.begin();
    expect(preview.partitions[0]?.replicas.map(({ name }) => name)).toEqual([ahead, behind]);
    await scene.finish(4);
    expect((await scene.values()).get(key)).toBe('second');
    await scene.check();
  });

  it('commits a prepared transaction whose decision had not reached the partition', async () => {
    const scene = await new Scene(7, FIXED).start();
    const { cluster } = scene;
    const keys = [scene.keyIn(1), scene.keyIn(2)];
    const { txns } = scene.services(scene.kept[0]).router.groups[0]!.store;
    const isDecided = (name: string): boolean =>
      [...scene.services(name).router.system.store.txns.decisions()].length > 0;
    const puts = keys.map((key) => op.put(key, 'second'));
    scene
      .on(scene.kept)
      .kv.txn()
      .do(...puts)
      .commit()
      .catch(() => {});
    await cluster.world.until('the decision is logged', CALL_MS, () => cluster.names.some(isDecided), 0.05);
    await scene.lose();
    expect(txns.prepared).toBeDefined();
    await scene.begin();
    await scene.finish();
    const values = await scene.values();
    expect(keys.map((key) => values.get(key))).toEqual(['second', 'second']);
    await scene.check();
  });

  it('refuses what is unnecessary or unsafe, and changes nothing', async () => {
    const scene = await new Scene(3, FIXED).start();
    const { cluster } = scene;
    const [a, b] = scene.lost as [string, string];
    await expect(scene.recover('', ['nobody'])).rejects.toThrow('no member has the name or ID "nobody"');
    await expect(scene.recover()).rejects.toThrow(`member ${a} is reachable`);
    cluster.crash(a);
    await cluster.world.advance(5_000);
    await expect(scene.recover('', [a])).rejects.toThrow('every partition has a quorum');
    await scene.lose();
    await expect(scene.recover('', [a])).rejects.toThrow(`no response from ${b}`);
    await expect(scene.recover('000000000000')).rejects.toThrow('preview it again');
    const { plan } = await scene.recover();

    await scene.wait(cluster.start(a));
    await cluster.world.advance(5_000);
    await scene.wait(scene.on(scene.survivors).kv.put(scene.keyIn(1), 'second'));
    await scene.lose();
    await expect(scene.recover(plan)).rejects.toThrow('preview it again');
    expect(scene.recovery).toBeUndefined();

    cluster.crash(scene.kept[0] as string);
    await cluster.world.advance(5_000);
    await expect(scene.recover('', [a, b, ...scene.kept])).rejects.toThrow('--force-new-cluster');
  });

  it.each([false, true])('refuses a standby, and repeats a lost promotion (promoted: %s)', async (isPromoted) => {
    const scene = await new Scene(1, GROWING).start(2, []);
    const { cluster } = scene;
    const partition = scene.services(scene.lost[0]).router.groups[0] ?? expect.unreachable();
    await scene.wait(partition.propose(CommandKind.standbyBegin, encodeSource(1n)));
    await cluster.world.advance(1_000);
    cluster.crash(scene.kept[0] as string);
    await cluster.world.advance(4_000);
    for (const phase of isPromoted ? [StandbyPhase.following, StandbyPhase.promoted] : []) {
      const number = partition.store.standby.role.number + 1;
      await scene.wait(
        partition.propose(CommandKind.standbyRole, StandbyRole.encode({ phase, number, since: number })),
      );
    }
    await cluster.world.advance(10_000);
    await scene.lose();
    if (!isPromoted) return expect(scene.recover()).rejects.toThrow('a standby cannot be recovered online');
    await scene.begin();
    await scene.finish();
    const { revision } = await scene.wait(scene.on(scene.survivors).kv.put('k0', 'own'));
    expect(revision).toBeGreaterThan(1e9);
    await scene.check();
  });

  it.each([
    ['four partitions', FIXED],
    ['a partition that assigns its own revisions', GROWING],
  ])('gives up a partition without a surviving replica, with %s', async (_, layout) => {
    const scene = await new Scene(4, layout, 7).start(3);
    const { router } = scene.services();
    const old = await scene.wait(scene.client.kv.put('k0', 'first'));
    await scene.cluster.world.advance(500);
    await scene.lose();
    const { plan, partitions } = await scene.begin();
    expect(plan).toMatch(/^give-up-/);
    const emptied = partitions.filter(({ founder }) => founder !== undefined).map(({ partition }) => partition);
    expect(emptied).toContain(1);
    await scene.finish();
    const kept = KEYS.filter((key) => !emptied.includes(router.forKey(Buffer.from(key)).id));
    expect([...(await scene.values()).keys()]).toEqual(kept.sort());
    const { revision } = await scene.wait(scene.on(scene.survivors).kv.put(scene.keyIn(1), 'second'));
    expect(revision).toBeGreaterThan(old.revision);
    await scene.check();
  });

  it('refuses a replica that has missed a move of its keys', async () => {
    const scene = await new Scene(5, FIXED).start();
    scene.cluster.crash(scene.kept[0] as string);
    await scene.cluster.world.advance(4_000);
    await scene.wait(scene.on(scene.lost).call(PartitionsService.merge, { from: 1, into: 2 }, 'write'));
    await scene.lose();
    await expect(scene.recover()).rejects.toThrow('have missed a move of its keys');
  });

  it('is replaced by a new recovery if another member is lost meanwhile', async () => {
    const scene = await new Scene(6, FIXED, 7).start();
    await scene.lose();
    const { partitions, plan } = await scene.recover();
    const needed = partitions.flatMap(({ replicas }) => replicas.map(({ name }) => name));
    const third = scene.survivors.findLast((name) => !needed.includes(name) && name !== scene.cluster.leader) as string;
    await scene.wait(scene.services(scene.cluster.leader).recovery.recover({ lost: scene.lost, confirm: plan }));
    scene.cluster.crash(third);
    await scene.cluster.world.advance(8_000);
    expect((await scene.recover(plan)).waitingFor).toContain(`no response from ${third}`);
    scene.lost.push(third);
    await scene.begin();
    await scene.finish();
    expect((await scene.values()).size).toBe(KEYS.length);
    await scene.check();
  });

  it.each(seeds([11, 12]))('survives load, crashes and returning members (seed %i)', async (seed) => {
    const scene = await new Scene(seed, seed % 4 === 0 ? GROWING : FIXED).start();
    const { cluster } = scene;
    const { world } = cluster;
    const { random, timers } = cluster.machine('c').runtime();
    const pause = (ms: number) => new Promise<void>((resolve) => timers.after(ms, resolve));
    const acknowledged: { key: string; value: number; revision: number }[] = [];
    let isLoaded = true;
    // Each writer owns two keys, and sets one of them or both to increasing numbers.
    const write = async (own: readonly string[], client: Client): Promise<void> => {
      for (let value = 1; isLoaded; value++) {
        const keys = random.below(2) === 0 ? own : [own[random.below(2)] as string];
        try {
          const puts = keys.map((key) => op.put(key, String(value)));
          const { header } = await client.kv
            .txn()
            .do(...puts)
            .commit();
          for (const key of keys) acknowledged.push({ key, value, revision: header?.revision ?? 0 });
          if (value % 8 === 0) await client.kv.put(`lease/${keys[0]}`, '', { lease: (await client.lease.grant(5)).id });
        } catch {
          // The outcome is unknown, so the checks allow both.
        }
        await pause(random.below(400));
      }
    };
    const writers = [0, 2, 4, 6, 8, 10].map((i) => write(KEYS.slice(i, i + 2), scene.on(scene.survivors)));
    await world.advance(1_000);
    if (seed % 2 === 1) cluster.crash(scene.kept[0] as string);
    await world.advance(2_000 + random.below(500));
    await scene.lose();
    const preview = await scene.begin();
    for (let crashes = 0; crashes < 6; crashes++) {
      await world.advance(random.below(150));
      const { phase } = scene.recovery ?? {};
      const name = crashes % 2 === 0 ? scene.kept[0] : scene.survivors[random.below(3)];
      cluster.crash(name as string);
      void cluster.start(name as string);
      for (const lost of scene.lost) void cluster.start(lost);
      await scene.until('the recovery continues', () => {
        const now = scene.recovery?.phase;
        return now !== undefined && cluster.runs(name as string) && (now !== phase || now === RecoveryPhase.RECOVERED);
      });
    }
    await scene.finish();
    const recoveredAt = scene.recovery?.revision ?? 0;
    await world.advance(5_000);
    isLoaded = false;
    await scene.wait(Promise.all(writers));

    const values = await scene.values();
    for (const key of KEYS) {
      const own = acknowledged.filter((one) => one.key === key);
      expect(own.at(-1)?.revision, key).toBeGreaterThan(recoveredAt);
      expect(Number(values.get(key)), key).toBeGreaterThanOrEqual(own.at(-1)?.value as number);
      expect(own.every((one, i) => one.revision > (own[i - 1]?.revision ?? 0))).toBe(true);
      const partition = scene.services().router.forKey(Buffer.from(key)).id;
      if (preview.partitions.some((one) => one.partition === partition)) continue;
      for (const { value, revision } of own.filter((one) => one.revision < recoveredAt).slice(-5)) {
        const kv = await scene.wait(scene.on(scene.survivors).kv.get(key, { revision }));
        expect(kv?.value.toString()).toBe(String(value));
      }
    }
    const reader = scene.on(scene.survivors);
    const leased = async () => (await scene.wait(reader.kv.prefix('lease/'))).kvs;
    for (let seconds = 0; seconds < 40 && (await leased()).length > 0; seconds++) await world.advance(1_000);
    expect(await leased()).toEqual([]);
    expect(scene.lost.filter((name) => cluster.runs(name))).toEqual([]);
    await scene.check();
  });
});
