// A busy cluster whose keys share one prefix finds a routing rule by itself, unless the keys belong together.

import { expect, it } from 'vitest';
import { type ClusterEvents, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { type Client, type OwnedResource, op, type Session } from '../../../src/client/index.js';
import { Numbering } from '../../../src/mvcc/tables/routing-record.js';
import { formatRule } from '../../../src/placement/routing/routing-rules.js';
import { sleep } from '../../../src/runtime/sleep.js';

const CALL_MS = 20_000;
/** The partitions may share members, so that four are enough. */
const LIMITS = {
  partitionsGrownMax: 3,
  partitionSplitReplicasPerMemberMax: 3,
  partitionSplitWrites: 1,
  growthSampleMs: 1_000,
};

/** Starts four members, and calls the function that `prepare` returns in a loop. */
async function startLoad(prepare: (client: Client) => Promise<(i: number) => Promise<unknown>>) {
  const refusals: unknown[] = [];
  const log: ClusterEvents['log'] = (_node, _level, message, fields) => {
    if (message.startsWith('cannot split')) refusals.push(fields['reason']);
  };
  const cluster = new SimCluster(1, 4, { partitions: 0, grows: true, replicationFactor: 3 }, { log });
  await cluster.startAll();
  const { world } = cluster;
  const client = cluster.client('c', { callTimeoutMs: CALL_MS });
  const step = await world.wait(prepare(client), CALL_MS);
  let isStopped = false;
  const running = (async () => {
    for (let i = 0; !isStopped; i++) {
      await step(i);
      await sleep(world, 30);
    }
  })();
  const view = () => {
    const [router] = cluster.names.flatMap((name) => cluster.node(name)?.services.router ?? []);
    if (router === undefined) throw new Error('no member is running');
    return router.routes.view;
  };
  const partitionOf = (key: string): number => view().slots.partitionOf(Buffer.from(key));
  return {
    cluster,
    client,
    view,
    refusals,
    partitionOf,
    rules: () => view().table.rules.map(formatRule),
    /** Keeps the leader of the partition with `key` busy until `isDone`. */
    busyUntil: (what: string, key: string, isDone: () => boolean) =>
      world.until(what, 60_000, () => {
        for (const name of cluster.names) {
          const leads = cluster.node(name)?.services.router.groups[partitionOf(key) - 1]?.leadership.isLeader;
          cluster.machine(name).workload.busy = leads === true ? 0.9 : 0;
        }
        return isDone() && !view().table.pending;
      }),
    stop: async () => {
      isStopped = true;
      await world.wait(running, CALL_MS);
    },
  };
}

it('separates pods, events and leases, although the leader crashes between the rule and the splits', async () => {
  await withLimits(LIMITS, async () => {
    const types = ['pods', 'pods', 'pods', 'leases', 'events'];
    const history: { type: string | undefined; revision: number }[] = [];
    const written = new Map<string, string>();
    const load = await startLoad(async ({ kv, lease }) => {
      const { lease: hour } = await lease.session(3_600);
      return async (i) => {
        const type = types[i % types.length];
        const key = `/registry/${type}/default/object-${i % 40}`;
        const put = () => kv.put(key, `${i}`, type === 'events' ? { lease: hour } : {});
        // The outcome of the put that is in flight at the crash may be unknown.
        const { revision } = await put().catch(put);
        history.push({ type, revision });
        written.set(key, `${i}`);
      };
    });
    const { cluster, client } = load;
    const homes = () => types.slice(2).map((type) => load.partitionOf(`/registry/${type}/`));
    await load.busyUntil('a rule is derived', '/registry/', () => load.rules().length > 0);
    const leader = cluster.names.find((name) => cluster.node(name)?.services.router.system.leadership.isLeader);
    cluster.crash(leader as string);
    await cluster.world.wait(cluster.start(leader as string), CALL_MS);
    // One watch for each type on each member, some of which have no replica of it. None may notice the splits.
    const { revision: start } = await cluster.world.wait(client.kv.put('start', ''), CALL_MS);
    const watches = cluster.names.flatMap((name) => {
      const { watch } = cluster.client(`watcher-${name}`, { endpoints: [`${name}:2379`] });
      return types.slice(2).map((type) => {
        const seen: number[] = [];
        const reading = async (): Promise<void> => {
          for await (const { events } of watch.prefix(`/registry/${type}/`, { startRevision: start, prevKv: true }))
            seen.push(...events.map(({ kv }) => kv?.modRevision ?? 0));
        };
        reading().catch(() => {});
        return { type, seen };
      });
    });
    await load.busyUntil('the first split', '/registry/', () => new Set(homes()).size === 2);
    for (const name of cluster.names) cluster.machine(name).workload.busy = 0;
    await cluster.world.until('the second split', CALL_MS, () => new Set(homes()).size === 3);
    for (let round = 0; round < 2; round++) {
      const { revision } = await cluster.world.wait(client.kv.put('mark', ''), CALL_MS);
      await cluster.world.advance(1_000);
      await cluster.world.wait(client.kv.compact(revision), CALL_MS);
    }
    await cluster.world.advance(1_000);
    await load.stop();
    await cluster.world.advance(1_000);
    for (const { type, seen } of watches)
      expect(seen).toEqual(
        history.filter((one) => one.type === type && one.revision > start).map((one) => one.revision),
      );
    expect(load.rules()).toEqual(['/registry/ +1']);
    const { kvs } = await cluster.world.wait(client.kv.prefix('/registry/'), CALL_MS);
    expect(new Map(kvs.map(({ key, value }) => [`${Buffer.from(key)}`, `${Buffer.from(value)}`]))).toEqual(written);
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  });
});

it('spreads an ownership group, and keeps the keys of each resource together', async () => {
  await withLimits(LIMITS, async () => {
    const ids = Array.from({ length: 12 }, (_, i) => `cell${i}`);
    const owned = new Map<string, OwnedResource>();
    const load = await startLoad(async (client) => {
      const cells = client.ownership.group('cells');
      await cells.add(ids);
      await cells.join({ name: 'worker', session: () => client.lease.session(60) }, (cell) => {
        expect(owned.has(cell.id)).toBe(false);
        owned.set(cell.id, cell);
      });
      return async (i) => {
        const cell = owned.get(ids[i % ids.length] as string);
        if (cell === undefined) return;
        const [request, assigned] = [`cells/${cell.id}/requests/${i}`, `cells/${cell.id}/assigned/${i}`];
        await client.kv.put(request, '');
        const txn = client.kv.txn().if(cell.guard()).do(op.delete(request), op.put(assigned, ''));
        expect((await txn.commit()).succeeded).toBe(true);
      };
    });
    const homes = (suffix: string): number[] => ids.map((id) => load.partitionOf(`cells/${id}/${suffix}`));
    await load.busyUntil('a split', 'cells/', () => new Set(homes('owner')).size > 1);
    await load.cluster.world.advance(1_000);
    await load.stop();
    expect([load.rules(), homes('assigned/1'), owned.size]).toEqual([['cells/ +1'], homes('owner'), ids.length]);
    load.cluster.closeClients();
    expect(load.cluster.failures).toEqual([]);
  });
});

it.each<[string, Parameters<typeof startLoad>[0]]>([
  [
    'one lock',
    async (client) => {
      const sessions = await Promise.all(Array.from({ length: 8 }, () => client.lease.session(60)));
      return async (i) => (await client.lock.acquire('app/job', sessions[i % sessions.length] as Session)).release();
    },
  ],
  [
    'one queue',
    async (client) => {
      const queue = client.queue.open<number>('app/jobs');
      return (i) => queue.enqueue(i);
    },
  ],
  [
    'one mergeable counter',
    async (client) => {
      const counters = Array.from({ length: 8 }, () => client.counter.mergeable('app/hits', { syncMs: 100 }));
      return async (i) => counters[i % counters.length]?.add(1);
    },
  ],
  [
    'one outbox',
    async (client) => {
      const outbox = client.outbox.open<number>('app/out');
      return (i) => outbox.add(i);
    },
  ],
])('never spreads the keys of %s', async (_, prepare) => {
  await withLimits(LIMITS, async () => {
    const load = await startLoad(prepare);
    const { cluster } = load;
    await load.busyUntil('a decision', 'app/', () => load.refusals.length + load.rules().length > 0);
    await load.stop();
    expect(load.refusals).toEqual([expect.stringMatching(/one lock or recipe|transactions/)]);
    expect(load.view().table).toMatchObject({ rules: [], numbering: Numbering.first });
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  });
});
