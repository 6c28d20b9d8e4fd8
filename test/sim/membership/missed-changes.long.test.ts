// A member whose table is out of date, because it was down while the membership changed.

import { describe, expect, it, vi } from 'vitest';
import { seeds } from '../../support/seeds.js';
import { Scene } from './membership-scene.js';

const JOIN_MS = 30_000;
const REJOIN_MS = 10_000;
/** Long enough for the members without a leader to ask each other for addresses. */
const OUTAGE_MS = 15_000;

async function started(seed: number, partitions: number, size = 3) {
  const scene = await Scene.of(seed, size, partitions, { strictReconfigCheck: false });
  const { cluster } = scene;
  const add = async (name: string, learner = false): Promise<void> => {
    await scene.add(name, learner);
    await cluster.world.until(`${name} serves`, JOIN_MS, () => cluster.serves(name));
    scene.client = cluster.client('c', { callTimeoutMs: JOIN_MS });
  };
  const replace = async (old: string, name: string): Promise<void> => {
    await add(name);
    await scene.remove(old);
    cluster.retire(old);
  };
  const rejoin = async (...names: string[]): Promise<void> => {
    for (const name of names) void cluster.start(name);
    await cluster.world.until(`${names} serves again`, REJOIN_MS, () => names.every((name) => cluster.serves(name)));
  };
  const outage = async (...names: string[]): Promise<void> => {
    for (const name of names) cluster.crash(name);
    await cluster.world.advance(OUTAGE_MS);
    await rejoin(...names);
  };
  return { scene, cluster, add, replace, rejoin, outage };
}

// The names decide which member has the smaller ID, and with it which one sends the first Hello.
const ROLES = [
  ['n1', 'n2', 'n3'],
  ['n2', 'n3', 'n1'],
  ['n3', 'n1', 'n2'],
] as const;

describe.each([1, 3])('with %i partitions, a member that knows none of the running members', (partitions) => {
  it.each(ROLES)('forms a quorum with a new one (%s)', async (absent, replaced, failed) => {
    const { scene, cluster, replace, rejoin } = await started(1, partitions);
    cluster.crash(absent);
    await replace(replaced, 'n4');
    await scene.fill(1, 'before');
    await cluster.world.advance(1_000);
    cluster.crash(failed);
    await rejoin(absent);
    await scene.wait(scene.client.kv.put('other', 'after'));
    expect(await scene.values(1)).toEqual(new Set(['before']));
    scene.close();
  });

  it.each(['voter', 'learner'])('follows their leader as a %s', async (role) => {
    const { scene, cluster, add, replace, rejoin } = await started(2, partitions);
    await add('n4', role === 'learner');
    // Otherwise the removals would wait for n4 to take its replicas (M2).
    const hasReplicas = (id: number): boolean => role === 'learner' || cluster.confOf(id)?.voters.length === 4;
    const { groups } = cluster.node('n1')!.services.router;
    await cluster.world.until('n4 votes everywhere', JOIN_MS, () => groups.every(({ id }) => hasReplicas(id)));
    cluster.crash('n4');
    for (const n of [1, 2, 3]) await replace(`n${n}`, `n${n + 4}`);
    await rejoin('n4');
    const { members } = cluster.node('n4')!.services.router.system.store.memberTable;
    expect([...members.values()].map(({ name }) => name).sort()).toEqual(['n4', 'n5', 'n6', 'n7']);
    scene.close();
  });
});

it('dials the new address of a member that moves after an outage', async () => {
  const { scene, cluster, outage } = await started(3, 1, 4);
  await outage('n3', 'n4');
  await scene.move('n3', 2390);
  await cluster.world.advance(5_000);
  const dial = vi.spyOn(cluster.node('n1')!.services.runtime.network, 'dial');
  await cluster.world.advance(5_000);
  expect(new Set(dial.mock.calls.map(([address]) => address).filter((at) => at.startsWith('n3')))).toEqual(
    new Set(['n3:2390']),
  );
});

const SEEDS = seeds(20);

it.each(SEEDS)('connects all members after random replacements, moves and outages (seed %i)', async (seed) => {
  const { scene, cluster, replace, rejoin, outage } = await started(
    seed,
    seed % 2 === 0 ? 1 : 3,
    seed % 3 === 0 ? 4 : 3,
  );
  const random = cluster.world.randomOf('operator');
  const running = (): string[] => cluster.names.filter((name) => cluster.runs(name));
  const anyRunning = (): string => running()[random.below(running().length)] as string;
  const isConnected = (name: string): boolean =>
    cluster.names.every((other) => other === name || cluster.node(name)?.services.peer(scene.id(other))?.up);
  let port = 2390;
  await scene.fill(6);
  for (let round = 0; round < 2; round++) {
    const absent = anyRunning();
    cluster.crash(absent);
    for (let steps = 1 + random.below(5); steps > 0; steps--) {
      await cluster.world.advance(3_000 + random.below(3_000));
      const [name, dice] = [anyRunning(), random.float()];
      if (dice < 0.35) await replace(name, `n${cluster.nodes.size + 1}`);
      else if (dice < 0.6) await outage(...new Set([name, anyRunning()]));
      else {
        await scene.move(name, port++);
        await rejoin(name);
      }
    }
    await rejoin(absent);
    await cluster.world.until('all members are connected', REJOIN_MS, () => cluster.names.every(isConnected));
    expect(await scene.values(6)).toEqual(new Set(['v']));
  }
  scene.close();
});
