// A member whose table is out of date, because it was down while the membership changed.

import { describe, expect, it, vi } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';

const CALL_MS = 30_000;
const REJOIN_MS = 10_000;

async function started(seed: number, partitions: number, size = 3) {
  const cluster = new SimCluster(seed, size, { partitions, strictReconfigCheck: false });
  await cluster.startAll();
  const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, CALL_MS);
  const client = () => cluster.client('c', { callTimeoutMs: CALL_MS });
  const idOf = (name: string): bigint => cluster.node(name)!.services.memberId;
  const add = async (name: string, learner = false): Promise<void> => {
    await wait(client().cluster.add([peerUrlOf(name)], { learner }));
    cluster.addNode(name);
    void cluster.start(name);
    await cluster.world.until(`${name} serves`, CALL_MS, () => cluster.serves(name));
  };
  const replace = async (old: string, name: string): Promise<void> => {
    await add(name);
    const id = idOf(old);
    cluster.forget(old);
    await wait(client().cluster.remove(id));
    cluster.retire(old);
  };
  const rejoin = async (name: string): Promise<void> => {
    void cluster.start(name);
    await cluster.world.until(`${name} serves again`, REJOIN_MS, () => cluster.serves(name));
  };
  return { cluster, wait, client, idOf, add, replace, rejoin };
}

// The names decide which member has the smaller ID, and with it which one sends the first Hello.
const ROLES = [
  ['n1', 'n2', 'n3'],
  ['n2', 'n3', 'n1'],
  ['n3', 'n1', 'n2'],
] as const;

describe.each([1, 3])('with %i partitions, a member that knows none of the running members', (partitions) => {
  it.each(ROLES)('forms a quorum with a new one (%s)', async (absent, replaced, failed) => {
    const { cluster, wait, client, replace, rejoin } = await started(1, partitions);
    cluster.crash(absent);
    await replace(replaced, 'n4');
    await wait(client().kv.put('k', 'before'));
    await cluster.world.advance(1_000);
    cluster.crash(failed);
    await rejoin(absent);
    await wait(client().kv.put('other', 'after'));
    expect((await wait(client().kv.get('k')))?.value.toString()).toBe('before');
    expect(cluster.failures).toEqual([]);
  });

  it.each(['voter', 'learner'])('follows their leader as a %s', async (role) => {
    const { cluster, add, replace, rejoin } = await started(2, partitions);
    await add('n4', role === 'learner');
    cluster.crash('n4');
    for (const n of [1, 2, 3]) await replace(`n${n}`, `n${n + 4}`);
    await rejoin('n4');
    const { members } = cluster.node('n4')!.services.router.system.store.memberTable;
    expect([...members.values()].map(({ name }) => name).sort()).toEqual(['n4', 'n5', 'n6', 'n7']);
    expect(cluster.failures).toEqual([]);
  });
});

it('dials the new address of a member that moves after an outage', async () => {
  const { cluster, wait, client, idOf, rejoin } = await started(3, 1, 4);
  // Without a quorum, n1 and n2 ask each other for the addresses.
  for (const name of ['n3', 'n4']) cluster.crash(name);
  await cluster.world.advance(15_000);
  for (const name of ['n3', 'n4']) await rejoin(name);
  const moved = ['http://n3:2390'];
  await wait(client().cluster.update(idOf('n3'), moved));
  cluster.crash('n3');
  await cluster.world.advance(5_000);
  const dial = vi.spyOn(cluster.node('n1')!.services.runtime.network, 'dial');
  await cluster.world.advance(5_000);
  expect(new Set(dial.mock.calls.map(([address]) => address).filter((at) => at.startsWith('n3')))).toEqual(
    new Set(['n3:2390']),
  );
});
