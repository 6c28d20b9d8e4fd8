// Requests to one member whose store or history is much larger than the response.

import { KVService, type RangeRequestInit } from '../../proto/gen/rpc.js';
import type { Connection } from '../load/connection.js';
import { Keys } from '../load/data.js';
import { fill, inParallel, OPERATIONS_PER_TXN } from '../load/fill.js';
import { CountingWatch } from '../load/reads.js';
import { untilIdle } from '../measure/cost.js';
import { type Scenario, scaled } from '../operations/operation.js';
import { compact, deleteAll, expectCount, onLeader, PODS, put, resized } from './pod-steps.js';

const KEYS = 500_000;
const NODES = new Keys('/registry/leases/node-');
const NODE_COUNT = 500;
/** One update of all nodes takes this many transactions, and so revisions. */
const ROUND_REVISIONS = NODE_COUNT / OPERATIONS_PER_TXN;
const ROUNDS = 32;
/** It sorts before the deleted keys, so that a scan which overshoots meets them. */
const CONFIG = Buffer.from('/registry/configmaps/app');

const read = (leader: Connection, times: number, request: RangeRequestInit, keys: number): Promise<void> =>
  inParallel(times, 1, async () =>
    expectCount('keys read', (await leader.unary(KVService.range, request)).kvs.length, keys),
  );

export const largeStore: Scenario = [
  {
    ...resized('restart', KEYS),
    title: 'one member: restart, and count 500,000 keys',
    isNeeded: true,
    prepare: onLeader(async (leader, context) => {
      await fill(leader, PODS, scaled(context, KEYS), 64);
      await untilIdle(() => context.cluster.pids);
      await Promise.all(context.cluster.members.map((member) => member.stop()));
    }),
  },
  {
    name: 'pages',
    title: 'one member: 20 pages of ten of those keys, with their count',
    run: onLeader((leader) => read(leader, 20, { ...PODS.range, limit: 10 }, 10)),
  },
  {
    name: 'delete',
    title: 'one member: delete and compact those keys',
    isNeeded: true,
    run: onLeader(async (leader, context) => {
      await deleteAll(leader, { ...context, keys: scaled(context, KEYS) });
      await compact(leader, context);
    }),
  },
  {
    name: 'old-gets',
    title: 'one member: then 1,000 gets at the previous revision',
    run: onLeader(async (leader, context) => {
      const revision = await put(leader, CONFIG);
      await put(leader, CONFIG);
      await read(leader, scaled(context, 1_000), { key: CONFIG, revision }, 1);
    }),
  },
  {
    name: 'old-lists',
    title: 'one member: 100 lists of 500 keys, ten versions back',
    isNeeded: true,
    prepare: onLeader((leader) => inParallel(ROUNDS, 1, () => fill(leader, NODES, NODE_COUNT, 400))),
    run: onLeader(async (leader, context) => {
      const revision = (await put(leader, CONFIG)) - 1 - 10 * ROUND_REVISIONS;
      await read(leader, scaled(context, 100), { ...NODES.range, revision }, NODE_COUNT);
    }),
  },
  {
    name: 'quiet-watches',
    title: 'one member: 10 quiet watches resume behind 16,000 updates',
    run: onLeader(async (leader) => {
      const key = Buffer.from('/registry/quiet');
      const startRevision = (await put(leader, key)) - 1 - ROUNDS * ROUND_REVISIONS;
      await inParallel(10, 1, async () => {
        const watch = new CountingWatch(leader, { key, startRevision, prevKv: true });
        await watch.received(1);
        watch.cancel();
      });
    }),
  },
];
