// What a node logs and whom it queries while it waits to join a cluster with automatic membership.

import { afterEach, beforeEach, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { SIM_JOIN_TOKEN, StatefulSet } from '../../../jepsen-lite/sim/stateful-set.js';

let cluster: SimCluster;
let set: StatefulSet;
/** The reasons for waiting that the nodes have logged, oldest first. */
let reasons: { node: string; text: string }[];
/** The founders that have handled a join request. Each request makes them read their tokens. */
let asked: Set<string>;

const settle = (): Promise<void> =>
  cluster.world.until('the members are the wanted nodes', 30_000, () => set.isSettled);
const reasonOf = (name: string): string | undefined => reasons.findLast(({ node }) => node === name)?.text;

beforeEach(async () => {
  [reasons, asked] = [[], new Set()];
  cluster = new SimCluster(
    1,
    5,
    {},
    {
      log: (node, _, message, { reason }) => {
        if (message === 'waiting to join a cluster') reasons.push({ node, text: String(reason) });
      },
    },
  );
  set = new StatefulSet(cluster, false);
  for (const name of cluster.names) {
    const tokens = (): string[] => {
      asked.add(name);
      return [SIM_JOIN_TOKEN];
    };
    set.overrides.set(name, { tokens });
  }
  for (const name of cluster.names) void cluster.start(name);
  await settle();
});

afterEach(() => {
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});

it('suggests no recovery to nodes that join a healthy cluster', async () => {
  reasons = [];
  set.resize(7);
  await settle();
  const logged = reasons.map(({ text }) => text).join('\n');
  expect(logged).toContain('to add this node');
  expect(logged).not.toContain('--force-new-cluster');
});

it('queries only the leader while that tells it to wait, and finds the next leader', async () => {
  const [leader = '', down = ''] = [cluster.leader, cluster.names.find((name) => name !== cluster.leader)];
  cluster.crash(down);
  await cluster.world.advance(3_000);
  set.resize(7);
  await cluster.world.advance(3_000);
  asked.clear();
  await cluster.world.advance(3_000);
  expect([reasonOf('n6'), [...asked]]).toEqual([expect.stringContaining('is down and still votes'), [leader]]);
  void cluster.start(down);
  cluster.crash(leader);
  await cluster.world.advance(8_000);
  expect(reasonOf('n7')).toContain(JSON.stringify(`n-${Number(leader.slice(1)) - 1}`));
  void cluster.start(leader);
  await settle();
});
