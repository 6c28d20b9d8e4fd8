// A source whose keys and layout change at random, and a standby that must be an exact copy of it at every revision.

import { expect } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { PartitionsService, RoutingService } from '../../../proto/gen/hexkeep.js';
import { KVService, LeaseService, type RequestOpInit } from '../../../proto/gen/rpc.js';
import type { Client } from '../../../src/client/index.js';
import type { Node } from '../../../src/node/node.js';
import { AUTO, STANDBYS, StandbyScene } from './standby-scene.js';

const ALL = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

const SMALL_STEPS = { movePageKeys: 3, snapshotChunkBytes: 200, standbySpareRevisions: 2, standbyMoveMs: 100 };

export const layoutOf = ({ services: { router } }: Node): string => {
  const { pending, rules, placed } = router.system.store.routing.table;
  return JSON.stringify([pending, rules, placed, router.routes.view.slots.runs]);
};

export class PartitionedScene extends StandbyScene {
  readonly random: SimRandom;
  readonly leases: bigint[] = [];

  constructor(seed: number, replicationFactor: number) {
    super(seed, AUTO, { partitions: 0, grows: true, replicationFactor });
    this.random = new SimRandom(seed);
  }

  pick<T>(list: readonly T[]): T {
    return list[this.random.below(list.length)] as T;
  }

  sleep(ms: number): Promise<void> {
    return this.wait(new Promise((resolve) => this.source.machine('writer').runtime().timers.after(ms, resolve)));
  }

  async write(): Promise<void> {
    const { random, writer, leases } = this;
    if (random.below(5) === 0)
      leases.push((await this.wait(writer.call(LeaseService.leaseGrant, { TTL: 3_000 }, 'once'))).ID);
    if (random.below(12) === 0 && leases.length > 0)
      await this.wait(writer.call(LeaseService.leaseRevoke, { ID: leases.shift() }, 'once'));
    const names = new Set(
      Array.from({ length: 1 + random.below(6) }, () => `k${random.below(9)}/${random.below(4)}/x`),
    );
    const success = [...names].map((name): RequestOpInit => {
      const put = {
        key: Buffer.from(name),
        value: Buffer.from(`${random.float()}`),
        lease: this.pick([0n, ...leases]),
      };
      return random.below(5) === 0 ? { requestDeleteRange: { key: put.key } } : { requestPut: put };
    });
    await this.wait(writer.call(KVService.txn, { success }, 'once'));
  }

  /** Splits, merges or changes a rule, unless keys are moving. The first partition never gets all slots back. */
  async reshape(): Promise<void> {
    const { table, owners } = (this.source.node('n1') as Node).services.router.routes.view;
    if (table.pending) return;
    const from = this.pick(owners);
    const to = this.pick([2, 3, 4].filter((one) => one !== from));
    const prefix = Buffer.from(`k${this.random.below(2)}/`);
    const hasRule = table.rules.some((rule) => prefix.equals(rule.prefix));
    const { writer } = this;
    const changes = [
      () => writer.call(PartitionsService.split, { from, to, noWait: true }, 'once'),
      () => writer.call(PartitionsService.merge, { from, into: to, noWait: true }, 'once'),
      () =>
        hasRule
          ? writer.call(RoutingService.remove, { prefix }, 'once')
          : writer.call(RoutingService.add, { rule: { prefix, segments: 1 } }, 'once'),
    ];
    await this.wait<unknown>(this.pick(changes.slice(0, owners.length === 1 ? 1 : 3))()).catch((error: Error) =>
      expect(error.message).toMatch(/moving|progress/),
    );
  }

  /** Crashes a member, at the latest after a second, and preferably while some partition has a staged part. */
  async crashDuringBatch(): Promise<string> {
    const { world } = this.source;
    const untilMs = world.nowMs + 1_000;
    const isStaged = ({ services: { router } }: Node): boolean =>
      router.inUse.some(({ store }) => Number.isFinite(store.standby.part.closableRevision));
    await world.until('a batch', 2_000, () => world.nowMs > untilMs || [...this.nodes.values()].some(isStaged));
    await this.sleep(this.random.float() * 6);
    const name = this.pick(STANDBYS);
    this.crash(name);
    return name;
  }

  /** Reads all keys until `stop`. Each response must be the source's state at its revision. */
  readContinuously(): { stop(): Promise<number> } {
    const seen = new Map<string, number>();
    const text = (kvs: unknown): string => JSON.stringify(kvs, (_, one) => (typeof one === 'bigint' ? `${one}` : one));
    const { timers } = this.source.machine('reader').runtime();
    let isStopped = false;
    const read = async (client: Client): Promise<void> => {
      while (!isStopped) {
        const request = { ...ALL, serializable: this.random.below(2) === 0 };
        const response = await client.call(KVService.range, request, 'read').catch(() => undefined);
        const revision = response?.header?.revision ?? 0;
        if (response !== undefined) seen.set(`${revision} ${text(response.kvs)}`, revision);
        await new Promise<void>((resolve) => timers.after(this.random.below(120), resolve));
      }
    };
    const readers = STANDBYS.map((name) => read(this.standbyClient({ endpoints: [`${name}:2379`] })));
    return {
      stop: async () => {
        isStopped = true;
        await this.wait(Promise.all(readers));
        for (const [found, revision] of seen) {
          const { kvs } = await this.wait(this.writer.call(KVService.range, { ...ALL, revision }, 'read'));
          expect(found).toBe(`${revision} ${text(kvs)}`);
        }
        return seen.size;
      },
    };
  }

  async hasLayout(): Promise<void> {
    const [source, standby] = [this.source.node('n1') as Node, this.nodes.get('s1') as Node];
    const isSame = (): boolean =>
      !source.services.router.routes.view.table.pending && layoutOf(source) === layoutOf(standby);
    for (let i = 0; i < 200 && !isSame(); i++) await this.sleep(100);
    expect(layoutOf(standby)).toBe(layoutOf(source));
  }
}

function eventsAt(client: Client): string[] {
  const events: string[] = [];
  const collect = async (): Promise<void> => {
    for await (const batch of client.watch.prefix('k', { startRevision: 2 }))
      events.push(...batch.events.map(({ type, kv }) => `${kv?.modRevision} ${type} ${kv?.key}`));
  };
  collect().catch((error: unknown) => events.push(String(error)));
  return events;
}

/** Ends with a forced promotion at any point, after which the standby must be a sound cluster. */
export const followRandomSource = (seed: number): Promise<void> =>
  withLimits(seed % 4 === 0 ? {} : SMALL_STEPS, () => follow(seed));

async function follow(seed: number): Promise<void> {
  const scene = new PartitionedScene(seed, seed % 3 === 0 ? 3 : 1);
  const { random, reader, writer, source } = scene;
  await source.startAll();
  for (let i = 0; i < 10; i++) await scene.write();
  if (seed % 2 === 0) await scene.reshape();
  await scene.startAll();
  await scene.start(await scene.crashDuringBatch());
  await scene.reaches(2);
  const [expected, watched] = [eventsAt(writer), eventsAt(reader)];
  const reads = scene.readContinuously();
  for (let round = 0; round < 24; round++) {
    await scene.write();
    if (round % 6 === 0) await scene.reshape();
    if (random.below(10) === 0) await scene.start(await scene.crashDuringBatch());
    await scene.sleep(random.below(150));
  }
  await scene.hasLayout();
  const last = await scene.put('k0');
  const hasAll = (events: string[]): boolean => events.at(-1)?.startsWith(`${last} `) === true;
  await source.world.until('both watches have all events', 30_000, () => [expected, watched].every(hasAll));
  expect(watched).toEqual(expected);
  expect(await reads.stop()).toBeGreaterThan(1);
  await expect(scene.put('k1/own', 0n, reader)).rejects.toThrow('read-only');
  await expect(scene.wait(reader.call(KVService.deleteRange, ALL, 'once'))).rejects.toThrow('read-only');

  await scene.reshape();
  await scene.write();
  const crashed = await scene.crashDuringBatch();
  for (const one of source.names) for (const other of STANDBYS) source.network.cut(one, other);
  await scene.start(crashed);
  const { revision } = await scene.promote({ force: true });
  const copied = await scene.keysAt(writer, revision);
  expect(await scene.keysAt(reader, revision)).toEqual(copied);
  const { leases } = await scene.wait(reader.call(LeaseService.leaseLeases, {}, 'read'));
  for (const { ID } of leases)
    await scene
      .wait(reader.call(LeaseService.leaseRevoke, { ID }, 'once'))
      .catch((error: Error) => expect(error.message).toMatch(/not found/));
  const { router } = (scene.nodes.get('s1') as Node).services;
  await source.world.until('the keys have moved', 30_000, () => !router.routes.view.table.pending);
  await scene.sleep(500);
  expect(await scene.keysAt(reader)).toEqual(copied.filter(({ lease }) => lease === 0n));
  for (let i = 0; i < 9; i++) expect(await scene.put(`k${i}/new`, 0n, reader)).toBeGreaterThan(revision);
  expect([...scene.failures, ...source.failures]).toEqual([]);
  source.closeClients();
}
