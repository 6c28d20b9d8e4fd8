// Many large leases end together. Work takes no time in a simulation, so the tests count the keys that a replica deletes
// at one instant, and compare the order of the deletions.

import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { toName } from '../../../src/bytes.js';
import { type Client, op } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { seeds } from '../../support/seeds.js';

const TURN_KEYS = 20;
const LEASES = 60;
const KEYS_PER_LEASE = 12;
const TTL_SECONDS = 5;
const CALL_MS = 30_000;
const SESSION = 1_000n;
const IDS = Array.from({ length: LEASES }, (_, i) => BigInt(i + 1));

interface Layout {
  readonly members: number;
  readonly config: Partial<NodeConfig>;
  readonly folders: number;
}

const LAYOUTS: Record<string, Layout> = {
  'one partition': { members: 3, config: {}, folders: 1 },
  'one of four partitions': { members: 3, config: { partitions: 4, gatherLeaders: false }, folders: 1 },
  'several partitions': { members: 3, config: { partitions: 4, gatherLeaders: false }, folders: 4 },
  'a partition that most members lack': {
    members: 3,
    config: { partitions: 4, replicationFactor: 1, gatherLeaders: false },
    folders: 1,
  },
};

/** Records the deletions on every replica. A key ends with the ID of its lease. */
class Deletions {
  readonly #keysAtOnce = new Map<string, number>();
  readonly revisions = new Map<bigint, Set<number>>();

  constructor(cluster: SimCluster) {
    for (const name of cluster.names) {
      for (const { id, store } of cluster.node(name)?.services.router.groups ?? []) {
        store.onEvents(({ revision, events }) => {
          for (const { type, kv } of events)
            if (type === 'delete') this.#add(`${name} ${id} ${cluster.world.nowMs}`, kv.key, revision);
        });
      }
    }
  }

  #add(instant: string, key: Uint8Array, revision: number): void {
    this.#keysAtOnce.set(instant, (this.#keysAtOnce.get(instant) ?? 0) + 1);
    this.revisions.getOrInsertComputed(BigInt(toName(key).split('-')[1] as string), () => new Set()).add(revision);
  }

  get keysAtOnceMax(): number {
    return Math.max(...this.#keysAtOnce.values());
  }

  /** The number of leases whose keys were deleted before those of this one. */
  placeOf(id: bigint): number {
    const revisionOf = (one: bigint): number => Math.min(...(this.revisions.get(one) ?? []));
    return IDS.filter((other) => revisionOf(other) < revisionOf(id)).length;
  }
}

async function attach({ kv }: Client, lease: bigint, keys: number, folders: number): Promise<void> {
  const puts = Array.from({ length: keys }, (_, i) => op.put(`f${i % folders}/${i}-${lease}`, '', { lease }));
  await kv
    .txn()
    .do(...puts)
    .commit();
}

async function endTogether(seed: number, layout: Layout, how: string): Promise<void> {
  const cluster = new SimCluster(seed, layout.members, layout.config);
  await cluster.startAll();
  const { world } = cluster;
  const client = cluster.client('c', { callTimeoutMs: CALL_MS });
  const { lease } = client;
  const all = <T>(ids: readonly bigint[], call: (id: bigint) => Promise<T>) =>
    world.wait(Promise.all(ids.map(call)), CALL_MS);
  // The session differs from the others by fewer keys, or else by a shorter TTL.
  const isSmall = how !== 'expire' || new SimRandom(seed).below(2) === 0;
  const sessionTtl = isSmall ? TTL_SECONDS : 2;
  await all(IDS, (id) => lease.grant(TTL_SECONDS, { id }));
  await all(IDS, (id) => attach(client, id, KEYS_PER_LEASE, layout.folders));
  const deletions = new Deletions(cluster);
  await all(IDS, (id) => lease.keepAliveOnce(id));
  await world.advance((TTL_SECONDS - sessionTtl) * 1_000);
  await all([SESSION], (id) => lease.grant(sessionTtl, { id }));
  await all([SESSION], (id) => attach(client, id, isSmall ? 2 : KEYS_PER_LEASE, layout.folders));

  if (how === 'are revoked') await all([...IDS, SESSION], (id) => lease.revoke(id));
  if (how === 'expire under a new leader') cluster.crash(cluster.leader as string);
  await world.until('all keys are deleted', CALL_MS, () => deletions.revisions.size > LEASES);
  await world.advance(1_000);

  // Each member has a turn for its clients or for the homes that it leads. The session may have a lane of its own.
  const isOneHome = layout.config.partitions === undefined;
  const turns = isOneHome && how !== 'are revoked' ? 1 : layout.members;
  expect(deletions.keysAtOnceMax).toBeLessThanOrEqual(turns * TURN_KEYS + 2);
  // Homes that kept their leader expire their leases before the others do.
  if (how !== 'expire under a new leader' || isOneHome) expect(deletions.placeOf(SESSION)).toBeLessThan(LEASES / 2);
  expect([...deletions.revisions.values()].filter(({ size }) => size > 1)).toEqual([]);
  expect(await world.wait(lease.list(), CALL_MS)).toEqual([]);
  expect((await world.wait(client.kv.prefix('f'), CALL_MS)).count).toBe(0);
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
}

describe.each(Object.entries(LAYOUTS))('leases with keys in %s', (_, layout) => {
  const survivesCrash = layout.config.replicationFactor === undefined;
  for (const how of ['expire', 'are revoked', ...(survivesCrash ? ['expire under a new leader'] : [])]) {
    it.each(seeds(4))(`${how} in turns, and a session passes them (seed %i)`, (seed) =>
      withLimits({ leaseTurnKeys: TURN_KEYS }, () => endTogether(seed, layout, how)),
    );
  }
});
