// Membership changes in simulated clusters with one and with several partitions.

import { describe, expect, it } from 'vitest';
import { peerUrlOf } from '../../../jepsen-lite/sim/cluster.js';
import { HEALTHY_MS, Scene } from './membership-scene.js';

describe.each([1, 4])('with %i partitions', (partitions) => {
  it('a cluster grows, loses its leader permanently, and keeps its data', async () => {
    const scene = await Scene.of(11 + partitions, 3, partitions);
    await scene.fill(60);
    await scene.add('n4');
    await scene.whole();
    await scene.settles('n1 n2 n3 n4 | ');
    await scene.cluster.world.advance(HEALTHY_MS);
    await scene.add('n5');
    await scene.whole();
    await scene.settles('n1 n2 n3 n4 n5 | ');
    await scene.cluster.world.advance(HEALTHY_MS);
    const gone = [scene.cluster.leader as string];
    await scene.remove(gone[0] as string);
    await scene.cluster.world.advance(HEALTHY_MS);
    gone.push(scene.cluster.leader as string);
    await scene.remove(gone[1] as string);
    await scene.settles(`${scene.cluster.names.join(' ')} | `);
    expect(await scene.values(60)).toEqual(new Set(['v']));
    const { members } = await scene.wait(scene.client.cluster.members().then((all) => ({ members: all })));
    expect(members.map((m) => m.name).sort()).toEqual([...scene.cluster.names].sort());
    await scene.cluster.world.advance(5_000);
    const reasons = scene.stopped.filter((line) => line.includes('permanently removed from the cluster'));
    expect(reasons.map((line) => line.slice(0, 2)).sort()).toEqual(gone.sort());
    // A removed member that restarts is refused, with the reason.
    scene.stopped.length = 0;
    void scene.cluster.start(gone[0] as string);
    await scene.cluster.world.until('it stops', 30_000, () => scene.stopped.length > 0);
    expect(scene.stopped[0]).toContain('kvctl member add');
    scene.close();
  });

  it('a learner replicates, serves only some requests, and is promoted once it is in sync', async () => {
    const scene = await Scene.of(21 + partitions, 3, partitions);
    await scene.fill(60);
    const member = await scene.wait(scene.client.cluster.add([peerUrlOf('n4')], { learner: true }));
    const id = member!.ID;
    expect(await scene.outcome(scene.client.cluster.promote(id))).toBe(
      '9 etcdserver: can only promote a learner member which is in sync with leader',
    );
    expect(await scene.outcome(scene.client.cluster.add([peerUrlOf('n5')], { learner: true }))).toBe(
      '9 etcdserver: too many learner members in cluster',
    );
    scene.cluster.addNode('n4');
    void scene.cluster.start('n4');
    await scene.whole();
    await scene.settles('n1 n2 n3 | n4');
    const own = scene.cluster.client('d', { endpoints: ['n4:2379'], callTimeoutMs: 2_000 });
    expect(await scene.outcome(own.kv.put('k', 'v'))).toContain('rpc not supported for learner');
    await scene.cluster.world.until('it has every partition', 30_000, () => scene.cluster.isPlaced);
    await scene.wait(scene.client.cluster.promote(id));
    await scene.settles('n1 n2 n3 n4 | ');
    expect(await scene.outcome(own.kv.put('k', 'v'))).toBe('ok');
    expect(await scene.outcome(scene.client.cluster.promote(id))).toBe(
      '9 etcdserver: can only promote a learner member',
    );
    scene.close();
  });

  it('refuses the changes that etcd refuses, with the same errors', async () => {
    const scene = await Scene.of(31 + partitions, 3, partitions);
    const { cluster } = scene.client;
    const add = (name: string) => scene.outcome(cluster.add([peerUrlOf(name)]));
    expect(await add('n2')).toBe('9 etcdserver: Peer URLs already exists');
    expect(await scene.outcome(cluster.update(scene.id('n1'), [peerUrlOf('n2')]))).toBe(
      '9 etcdserver: Peer URLs already exists',
    );
    const notFound = '5 etcdserver: member not found';
    expect(await scene.outcome(cluster.remove(7n))).toBe(notFound);
    expect(await scene.outcome(cluster.promote(7n))).toBe(notFound);
    expect(await scene.outcome(cluster.update(7n, [peerUrlOf('x')]))).toBe(notFound);
    scene.cluster.crash('n3');
    await scene.cluster.world.advance(3_000);
    // With two of three members up, no live member may be removed and none may be added.
    expect(await scene.outcome(cluster.remove(scene.id('n2')))).toBe('14 etcdserver: unhealthy cluster');
    expect(await add('n4')).toBe('14 etcdserver: unhealthy cluster');
    await scene.wait(scene.cluster.start('n3'));
    await scene.whole();
    await scene.settles('n1 n2 n3 | ');
    // Three started members are a quorum of five, but not of six.
    await scene.cluster.world.advance(HEALTHY_MS);
    expect([await add('n4'), await add('n5')]).toEqual(['ok', 'ok']);
    expect(await add('n6')).toBe('9 etcdserver: re-configuration failed due to not enough started members');
    expect(await scene.outcome(cluster.add([peerUrlOf('n6')], { learner: true }))).toBe(
      '14 etcdserver: unhealthy cluster',
    );
    scene.close();
  });

  it('adds a fifth member while one of four is down', async () => {
    const scene = await Scene.of(41 + partitions, 4, partitions);
    const down = scene.cluster.names.find((name) => name !== scene.cluster.leader) as string;
    const id = scene.id(down);
    scene.cluster.crash(down);
    await scene.cluster.world.advance(3_000);
    await scene.add('n5');
    await scene.cluster.world.until('the new member serves', 30_000, () => scene.cluster.serves('n5'));
    await scene.fill(10);
    scene.cluster.forget(down);
    await scene.wait(scene.client.cluster.remove(id));
    expect(await scene.values(10)).toEqual(new Set(['v']));
    scene.close();
  });

  it('a change continues when the leader crashes in the middle of it', async () => {
    for (const afterMs of [1, 3, 10, 30, 100, 200, 300]) {
      const scene = await Scene.of(51 + partitions, 4, partitions);
      const victim = scene.cluster.names.find((n) => n !== scene.cluster.leader) as string;
      const id = scene.id(victim);
      scene.cluster.forget(victim);
      const removed = scene.outcome(scene.client.cluster.remove(id));
      await scene.cluster.world.advance(afterMs);
      const leader = scene.cluster.leader as string;
      scene.cluster.crash(leader);
      await scene.cluster.world.advance(2_000);
      await scene.wait(scene.cluster.start(leader));
      // The change may or may not have been committed, but it must not be left half done.
      const said = await removed;
      await scene.cluster.world.advance(3_000);
      const members = await scene.wait(scene.client.cluster.members());
      const gone = !members.some((m) => m.ID === id);
      if (said === 'ok') expect(gone).toBe(true);
      const names = scene.cluster.names.join(' ');
      await scene.settles(gone ? `${names} | ` : `${[...scene.cluster.names, victim].sort().join(' ')} | `);
      scene.close();
    }
  });

  it('a cluster grows from one member to three while serving, and shrinks back to one', async () => {
    const scene = await Scene.of(61 + partitions, 1, partitions);
    await scene.fill(30);
    const second = await scene.wait(scene.client.cluster.add([peerUrlOf('n2')]));
    // The new member has not started, which does not affect the running one.
    await scene.cluster.world.advance(3_000);
    await scene.fill(30, 'w');
    expect(await scene.outcome(scene.client.cluster.add([peerUrlOf('n3')]))).toContain('not enough started members');
    await scene.wait(scene.client.cluster.remove(second!.ID));
    await scene.settles('n1 | ');
    for (const name of ['n2', 'n3']) {
      await scene.add(name);
      await scene.whole();
      await scene.cluster.world.advance(HEALTHY_MS);
    }
    await scene.settles('n1 n2 n3 | ');
    scene.client = scene.cluster.client('d');
    await scene.fill(30, 'x');
    for (const name of ['n1', 'n3']) {
      await scene.remove(name);
      await scene.cluster.world.advance(HEALTHY_MS);
    }
    await scene.settles('n2 | ');
    const last = scene.cluster.client('e', { endpoints: ['n2:2379'] });
    expect((await scene.wait(last.kv.get('k7')))?.value.toString()).toBe('x');
    expect(await scene.outcome(last.cluster.remove(scene.id('n2')))).toContain('not enough started members');
    scene.close();
  });

  it('a member that is down is replaced by another one', async () => {
    const scene = await Scene.of(41 + partitions, 3, partitions);
    await scene.fill(60);
    const lost = scene.id('n3');
    scene.cluster.crash('n3');
    scene.cluster.forget('n3');
    await scene.cluster.world.advance(3_000);
    await scene.wait(scene.client.cluster.remove(lost));
    await scene.settles('n1 n2 | ');
    await scene.cluster.world.advance(HEALTHY_MS);
    await scene.add('n4');
    await scene.whole();
    await scene.settles('n1 n2 n4 | ');
    // A member takes its peers from its stored state, not from its flags.
    for (const name of ['n1', 'n2', 'n4']) scene.cluster.crash(name);
    for (const name of ['n2', 'n4']) void scene.cluster.start(name);
    await scene.cluster.world.advance(5_000);
    expect(await scene.values(60)).toEqual(new Set(['v']));
    scene.close();
  });
});

describe('a removal whose replica can only move to a member that is down (M2)', () => {
  it.each(['that member returns', 'that member is removed', 'the leaving one stops'])('ends when %s', async (event) => {
    const scene = await Scene.of(1, 6, 0, { grows: true });
    const { cluster } = scene;
    const holds = (name: string) => cluster.confOf(1)?.voters.includes(scene.id(name));
    const spare = cluster.names.find((name) => !holds(name)) as string;
    const [leaving, other] = cluster.names.filter(holds) as [string, string];
    const [spareId, leavingId] = [scene.id(spare), scene.id(leaving)];
    scene.client = cluster.client('c', { endpoints: [`${other}:2379`], callTimeoutMs: 8_000 });
    cluster.crash(spare);
    await expect(scene.remove(leaving)).rejects.toThrow('request timed out');
    expect(holds(leaving)).toBe(true);
    await scene.fill(3);

    if (event === 'that member returns') void cluster.start(spare);
    else if (event === 'that member is removed') await scene.wait(scene.client.cluster.remove(spareId));
    else cluster.crash(leaving);
    const { store } = cluster.node(other)!.services.router.system;
    await cluster.world.until('the removal ends', 5_000, () => store.memberTable.removed.has(leavingId));
    expect(await scene.values(3)).toEqual(new Set(['v']));
    scene.close();
  });
});
