// Automatic membership without a size file, while machines are replaced under new names as in an autoscaling group.

import { afterEach, expect, it } from 'vitest';
import { SimCluster } from './cluster.js';
import { StatefulSet } from './stateful-set.js';

const SETTLE_MS = 30_000;
const WAIT_MS = 8_000;
const REPLACE_AFTER_MS = 20_000;

let cluster: SimCluster;
let set: StatefulSet;
/** The latest reason why each node waits. */
const reasons = new Map<string, unknown>();

afterEach(() => {
  cluster.closeClients();
  reasons.clear();
  expect(cluster.failures).toEqual([]);
});

const start = (name: string): void => void cluster.start(name);
const settle = () => cluster.world.until('the members are the wanted nodes', SETTLE_MS, () => set.isSettled);
const idOf = (name: string): bigint | undefined => cluster.node(name)?.services.memberId;
const voters = (): number | undefined => cluster.node('n4')?.services.router.system.store.confState.voters.length;
const readAt = (name: string): Promise<string | undefined> =>
  cluster.world.wait(cluster.client('reader', { endpoints: [`${name}:2379`] }).kv.getText('key'), SETTLE_MS);

async function found(size: number, replaceAfterMs: number): Promise<void> {
  const log = (node: string, _: string, message: string, { reason }: { readonly reason?: unknown }): void => {
    if (message === 'waiting to join a cluster') reasons.set(node, reason);
  };
  cluster = new SimCluster(1, size, { replaceAfterMs }, { log });
  set = new StatefulSet(cluster, false);
  cluster.names.forEach(start);
  await settle();
  await cluster.world.wait(cluster.client('writer').kv.put('key', 'value'), SETTLE_MS);
}

function launch(name: string): void {
  cluster.addNode(name);
  start(name);
}

function destroy(name: string): void {
  cluster.retire(name);
  cluster.forget(name);
}

it('keeps the quorum through a series of replacements, because each newcomer waits until the dead voter is removed', async () => {
  await found(3, REPLACE_AFTER_MS);
  for (const number of [1, 2, 3]) {
    const newcomer = `n${number + 3}`;
    destroy(`n${number}`);
    launch(newcomer);
    await cluster.world.advance(REPLACE_AFTER_MS - 1_000);
    expect(reasons.get(newcomer)).toMatch(
      new RegExp(`"n-${number - 1}"\\) is down and still votes.*kvctl member remove`),
    );
    await settle();
    expect([voters(), await readAt(newcomer)]).toEqual([3, 'value']);
  }
});

it('removes a dead voter whose replacement joined first', async () => {
  await found(3, REPLACE_AFTER_MS);
  launch('n4');
  await settle();
  destroy('n1');
  await settle();
  expect(voters()).toBe(3);
});

it('keeps a member that is only down, also while another replaces itself', async () => {
  await found(5, 1_000);
  const id = idOf('n2');
  cluster.crash('n2');
  await cluster.world.advance(WAIT_MS);
  set.wipe('n3');
  start('n3');
  await cluster.world.until('n3 is ready', SETTLE_MS, () => cluster.isReady('n3'));
  await cluster.world.advance(WAIT_MS);
  start('n2');
  await settle();
  expect(idOf('n2')).toBe(id);
});
