// Header revisions follow real time across partitions and members: a range at a read's revision contains every write
// that was acknowledged before that read.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { LeaseService, type ResponseHeader } from '../../../proto/gen/rpc.js';
import { ElectionService } from '../../../proto/gen/v3election.js';
import { type Client, op, when } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';

const KEYS = Array.from({ length: 12 }, (_, i) => `k${i}/x`);
const ROUNDS = 25;

const PLACES = [
  ['every member has every replica', 3],
  ['members serve partitions that they have no replica of', 5],
] as const;

const textOf = ({ key, value }: KeyValue): [string, string] => [`${Buffer.from(key)}`, `${Buffer.from(value)}`];

async function started(nodes: number): Promise<SimCluster> {
  const cluster = new SimCluster(nodes, nodes, { partitions: 8, replicationFactor: 3 });
  await cluster.startAll();
  await cluster.world.until('replicas are placed', 60_000, () => cluster.isPlaced);
  return cluster;
}

describe('headers of linearizable reads and writes', () => {
  it.each(PLACES)('C1, C2: cover a write that another member has acknowledged: %s', async (_, nodes) => {
    const cluster = await started(nodes);
    const { world, names } = cluster;
    const clients = names.map((name) => cluster.client(name, { endpoints: [`${name}:2379`] }));
    const [first] = clients as [Client];
    const reads: readonly ((client: Client, key: string) => Promise<{ header?: ResponseHeader | undefined }>)[] = [
      ({ kv }, key) => kv.range(key, `${key}\0`),
      ({ kv }, key) => kv.txn().if(when.missing(key)).do(op.get(key)).commit(),
      ({ kv }, key) =>
        kv
          .txn()
          .if(when.version(key, '=', 1_000))
          .do(op.put(key, ''))
          .commit(),
      (client) => client.call(ElectionService.leader, { name: Buffer.from('held') }, 'read'),
    ];
    const held = await world.wait(first.lease.grant(600), 5_000);
    await world.wait(
      first.call(ElectionService.campaign, { name: Buffer.from('held'), lease: held.id }, 'write'),
      5_000,
    );
    for (const [i, key] of KEYS.entries()) {
      for (const [j, read] of reads.entries()) {
        const writer = clients[(i + j) % nodes] as Client;
        const reader = clients[(i + j + 1 + (i % (nodes - 1))) % nodes] as Client;
        const written = `${key}/${j}`;
        const { revision } = await world.wait(writer.kv.put(written, ''), 5_000);
        // Read immediately, before the revision has been broadcast.
        const { header } = await world.wait(read(reader, KEYS[(i + 5) % KEYS.length] as string), 5_000);
        expect(header?.revision).toBeGreaterThanOrEqual(revision);
        const listed = await world.wait(reader.kv.prefix('', { revision: header?.revision ?? 0 }), 5_000);
        expect(listed.kvs.map((kv) => Buffer.from(kv.key).toString())).toContain(written);
      }
    }
    cluster.closeClients();
  });

  it.each(PLACES)('C2: of a revocation have a revision at which the keys are deleted: %s', async (_, nodes) => {
    const cluster = await started(nodes);
    const { world, names } = cluster;
    const clients = names.map((name) => cluster.client(name, { endpoints: [`${name}:2379`] }));
    for (const [i, key] of KEYS.entries()) {
      const client = clients[i % nodes] as Client;
      const { id } = await world.wait(client.lease.grant(600), 5_000);
      // Alternate between keys in one partition, which revokes the lease alone, and in several, which revoke it
      // together.
      for (const name of [key, KEYS[0] as string].slice(0, 1 + (i % 2))) {
        await world.wait(client.kv.put(name, '', { lease: id }), 5_000);
      }
      const { header } = await world.wait(client.call(LeaseService.leaseRevoke, { ID: id }, 'write'), 5_000);
      const listed = await world.wait(client.kv.prefix('', { revision: header?.revision ?? 0 }), 5_000);
      expect(listed.kvs.map((kv) => Buffer.from(kv.key).toString())).toEqual([]);
    }
    cluster.closeClients();
  });

  it('of a revocation in a single partition name the revision of its deletion, also while others write', async () => {
    const cluster = new SimCluster(1, 1, { partitions: 0, grows: true });
    await cluster.startAll();
    const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, 5_000);
    const client = cluster.client('c');
    for (let round = 0; round < 10; round++) {
      const { id } = await wait(client.lease.grant(600));
      await wait(client.kv.put('owner', '', { lease: id }));
      const others = Array.from({ length: 4 }, async () => {
        for (let i = 0; i < 3; i++) await client.kv.put('other', '');
      });
      const { header } = await wait(client.call(LeaseService.leaseRevoke, { ID: id }, 'write'));
      await wait(Promise.all(others));
      const at = (revision: number) => wait(client.kv.getText('owner', { revision }));
      const revision = header?.revision ?? 0;
      expect([await at(revision - 1), await at(revision)]).toEqual(['', undefined]);
    }
    cluster.closeClients();
  });

  it("C5: let a client mirror all keys by listing at a header's revision and watching from the next", async () => {
    const cluster = await started(5);
    const { world, names } = cluster;
    const clients = names.map((name) => cluster.client(name, { endpoints: [`${name}:2379`] }));
    const at = (i: number): Client => clients[i % clients.length] as Client;
    let isOver = false;
    const writing = clients.map(async ({ kv }, i) => {
      for (let n = 0; !isOver; n++) {
        await kv.put(`${KEYS[(i + n) % KEYS.length]}/${i}`, `${n}`);
        await sleep(world, 5);
      }
    });
    const mirrored = clients.map(async (_, i) => {
      await sleep(world, 30 * i);
      const revision = (await at(i).kv.range('any/x', 'any/y')).header?.revision ?? 0;
      const mirror = new Map((await at(i + 1).kv.prefix('', { revision })).kvs.map(textOf));
      const watcher = at(i + 2).watch.prefix('', { startRevision: revision + 1 });
      world.after(800, () => watcher.close());
      for await (const { events } of watcher) for (const { kv } of events) if (kv) mirror.set(...textOf(kv));
      return [...mirror].sort();
    });
    const work = (async () => {
      await sleep(world, 300);
      isOver = true;
      await Promise.all(writing);
      const all = (await at(0).kv.prefix('')).kvs.map(textOf);
      return { all, mirrors: await Promise.all(mirrored) };
    })();
    const { all, mirrors } = await world.wait(work, 10_000);
    expect(all.length).toBeGreaterThan(KEYS.length);
    for (const mirror of mirrors) expect(mirror).toEqual(all);
    cluster.closeClients();
  });

  it.each(PLACES)('never decrease on one member: %s', async (_, nodes) => {
    const cluster = await started(nodes);
    const { world, names } = cluster;
    const random = world.randomOf('headers');
    const any = (): string => KEYS[random.below(KEYS.length)] as string;
    const seen = await Promise.all(
      names.map(async (name) => {
        const { kv } = cluster.client(name, { endpoints: [`${name}:2379`] });
        const headers: number[] = [];
        const work = (async () => {
          for (let round = 0; round < ROUNDS; round++) {
            const write = kv.txn().do(op.put(any(), ''), ...(random.float() < 0.5 ? [op.put(any(), '')] : []));
            const key = any();
            // Send the requests back to back, before any revision has been broadcast.
            headers.push((await write.commit().catch(() => undefined))?.header?.revision ?? 0);
            headers.push((await kv.range(key, `${key}\0`)).header?.revision ?? 0);
            headers.push((await kv.prefix('')).header?.revision ?? 0);
            await sleep(world, random.below(40));
          }
        })();
        await world.wait(work, 120_000);
        return headers.filter((revision) => revision > 0);
      }),
    );
    for (const headers of seen) {
      expect(headers.length).toBeGreaterThan(2 * ROUNDS);
      expect(headers).toEqual([...headers].sort((a, b) => a - b));
    }
    cluster.closeClients();
  });
});
