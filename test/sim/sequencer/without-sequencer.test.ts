// The system group loses its quorum while the partitions keep theirs: which requests still work, which wait, and that
// they resume.

import { describe, expect, it } from 'vitest';
import type { Mangler } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { Frame } from '../../../proto/gen/peer.js';
import { op, when } from '../../../src/client/index.js';
import { HEARTBEAT_ACK_NUMBERS, HEARTBEAT_NUMBERS } from '../../../src/multiraft/transport/wire.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { seeds } from '../../support/seeds.js';

const SYSTEM_GROUP = 0;
const KEYS = ['a/1', 'b/1', 'c/1', 'd/1', 'e/1'];

/** Drops the system group's records from a flat list of records of `size` numbers each. */
const others = (numbers: readonly number[], size: number): number[] =>
  numbers.filter((_, i) => numbers[i - (i % size)] !== SYSTEM_GROUP);

/** Drops the system group's consensus messages, and delivers those of all other groups. */
const withoutSystemGroup =
  (isNode: (name: string) => boolean): Mangler =>
  (from, to, bytes) => {
    if (!isNode(from) || !isNode(to)) return undefined;
    const frame = Frame.decode(bytes);
    const rest = {
      ...frame,
      raft: frame.raft.filter(({ group }) => group !== SYSTEM_GROUP),
      heartbeats: others(frame.heartbeats, HEARTBEAT_NUMBERS),
      heartbeatAcks: others(frame.heartbeatAcks, HEARTBEAT_ACK_NUMBERS),
    };
    return [{ frame: Frame.encode(rest), lateMs: 0 }];
  };

async function started(seed: number): Promise<SimCluster> {
  const cluster = new SimCluster(seed, 3, { partitions: 4 });
  await cluster.startAll();
  return cluster;
}

async function loseSystemGroup(cluster: SimCluster): Promise<void> {
  cluster.network.mangle = withoutSystemGroup((name) => cluster.names.includes(name));
  const isLost = (): boolean => cluster.names.every((n) => !cluster.node(n)?.services.router.system.leadership.ready);
  await cluster.world.until('the system group has no leader', 20_000, isLost);
}

const shown = (kvs: readonly KeyValue[]): string[] =>
  kvs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`);

describe('a cluster whose system group has lost its quorum', () => {
  it.each(seeds(3))('serves reads and keep-alives; writes wait and then resume (seed %i)', async (seed) => {
    const cluster = await started(seed);
    const { world, network } = cluster;
    const client = cluster.client('c');
    const { kv, lease } = client;
    for (const key of KEYS) await world.wait(kv.put(key, 'before'), 5_000);
    const kept = await world.wait(lease.session(3), 5_000);
    const dying = await world.wait(lease.grant(2), 5_000);
    await world.wait(kv.put('a/kept', 'x', { lease: kept.lease }), 5_000);
    await world.wait(kv.put('b/dying', 'x', { lease: dying.id }), 5_000);
    const watcher = client.watch.key('a/1');
    const seen: number[] = [];
    const watching = (async () => {
      for await (const { events } of watcher) for (const { kv: now } of events) seen.push(now?.modRevision ?? 0);
    })();

    await loseSystemGroup(cluster);
    for (let second = 0; second < 8; second++) {
      await world.wait(sleep(world, 1_000), 2_000);
      for (const key of KEYS) {
        const found = await world.wait(kv.get(key), 2_000);
        expect(Buffer.from(found?.value ?? []).toString()).toBe('before');
      }
    }
    let isWritten = false;
    // The timeout covers 3 s without a leader plus an election.
    const written = kv.put('a/1', 'meanwhile', { timeoutMs: 10_000 }).finally(() => {
      isWritten = true;
    });
    await world.wait(sleep(world, 2_000), 3_000);
    expect([isWritten, kept.alive, seen]).toEqual([false, true, []]);
    // The lease has expired, but deleting its keys needs a revision. Until then a keep-alive reports it neither alive
    // nor gone (F5).
    const renewal = lease.keepAliveOnce(dying.id, 1_000);
    await expect(world.wait(renewal, 5_000)).rejects.toThrow('the lease was not renewed in time');

    network.mangle = undefined;
    const answer = await world.wait(written, 20_000);
    const isGone = async (): Promise<boolean> => (await kv.get('b/dying')) === undefined;
    for (let tries = 0; tries < 100 && !(await world.wait(isGone(), 5_000)); tries++) {
      await world.wait(sleep(world, 100), 2_000);
    }
    expect(await world.wait(isGone(), 5_000)).toBe(true);
    expect(await world.wait(kv.get('a/kept'), 5_000)).toBeDefined();
    await world.until('the watch receives the write', 5_000, () => seen.length > 0);
    expect(seen).toEqual([answer.revision]);
    watcher.close();
    await watching;
    kept.abandon();
    cluster.closeClients();
  });

  it.each(seeds(3))(
    'C3: still serves linearizable ranges and read-only transactions across partitions (seed %i)',
    async (seed) => {
      const cluster = await started(seed);
      const { world, names } = cluster;
      const clients = names.map((name) => cluster.client(`c-${name}`, { endpoints: [`${name}:2379`] }));
      const all = KEYS.map((key) => `${key}=before`);
      const [first] = clients;
      for (const key of KEYS) await world.wait(first!.kv.put(key, 'before'), 5_000);
      await loseSystemGroup(cluster);
      // Every member returns the writes that one member has just acknowledged.
      for (const { kv } of clients) {
        const range = await world.wait(kv.prefix(''), 3_000);
        expect(shown(range.kvs)).toEqual(all);
        const page = await world.wait(kv.prefix('', { revision: range.header?.revision ?? 0, limit: 2 }), 3_000);
        expect([shown(page.kvs), page.count]).toEqual([all.slice(0, 2), KEYS.length]);
        const txn = kv.txn().if(when.exists('a/1'), when.missing('z/1'));
        const { succeeded, responses } = await world.wait(txn.do(...KEYS.map((key) => op.get(key))).commit(), 3_000);
        expect(succeeded).toBe(true);
        expect(shown(responses.flatMap((r) => r.responseRange?.kvs ?? []))).toEqual(all);
      }
      cluster.closeClients();
    },
  );

  it('serves serializable cross-partition ranges from an isolated member', async () => {
    const cluster = await started(1);
    const { world, network, names } = cluster;
    const [name = ''] = names;
    const { kv } = cluster.client('c', { endpoints: [`${name}:2379`] });
    for (const key of KEYS) await world.wait(kv.put(key, 'before'), 5_000);
    // Wait for heartbeats to tell the member each partition's applied index and the revision up to which its writes are
    // complete.
    await world.wait(sleep(world, 500), 1_000);
    network.mangle = (from, to) => (names.includes(from) && names.includes(to) ? [] : undefined);
    const isAlone = (): boolean =>
      cluster.node(name)?.services.router.groups.every(({ leadership }) => leadership.leader === 0n) === true;
    await world.until('the member knows no leader', 20_000, isAlone);
    const begunMs = world.nowMs;
    const range = await world.wait(kv.prefix('', { serializable: true }), 1_000);
    expect(shown(range.kvs)).toEqual(KEYS.map((key) => `${key}=before`));
    expect(world.nowMs - begunMs).toBeLessThan(50);
    await expect(world.wait(kv.prefix('', { maxStalenessMs: 1_000, timeoutMs: 1_000 }), 3_000)).rejects.toThrow();
    cluster.closeClients();
  });
});
