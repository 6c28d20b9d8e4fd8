// The peer port of a cluster with a login. Each door is also tried without one, which shows that the stranger can use it.

import { describe, expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { nodeDeps } from '../../../jepsen-lite/sim/node-deps.js';
import { StatefulSet } from '../../../jepsen-lite/sim/stateful-set.js';
import { type Attempt, Stranger, TACTICS } from '../../../jepsen-lite/sim/stranger.js';
import { Frame } from '../../../proto/gen/peer.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import type { Node } from '../../../src/node/node.js';
import type { Link } from '../../../src/runtime/ports.js';
import { HEALTHY_MS } from '../membership/membership-scene.js';

const ROOT = { username: 'root', password: 'pw' };
const SECRET = 'a value that only users may read';
/** A value of this size is stored in a segment. */
const LARGE = 'v'.repeat(2_000);
const NO_PROOF = 'did not prove that it comes from that member';

class Scene extends SimCluster {
  readonly refusals: string[] = [];

  static async of(hasLogin: boolean, prepare: (scene: Scene) => void = () => {}, size = 3): Promise<Scene> {
    const scene = new Scene(1, size, { snapshotCount: 5, catchUpEntries: 2 });
    scene.onLog = (message, { reason }) => void (message === 'refused a peer' && scene.refusals.push(String(reason)));
    prepare(scene);
    await scene.startAll();
    await scene.wait(scene.via('n1').kv.put('secret', SECRET));
    if (hasLogin && scene.credentials === undefined) await scene.enableLogin();
    return scene;
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.world.wait(promise, 30_000);
  }

  via(name: string): Client {
    return this.client('c', { endpoints: [`${name}:2379`], retryWrites: true, callTimeoutMs: 20_000 });
  }

  async enableLogin(): Promise<void> {
    const { users } = this.via('n1');
    await this.wait(users.add(ROOT.username, ROOT.password));
    await this.wait(users.grantRole(ROOT.username, 'root'));
    await this.wait(users.enable());
    this.credentials = ROOT;
  }

  /** Gives every member --auth-root-password-file. */
  requireLogin(): void {
    const { startNode } = this;
    this.startNode = (config, runtime, deps) => startNode(config, runtime, { ...deps, rootPassword: ROOT.password });
    this.credentials = ROOT;
  }

  stranger(): Promise<Stranger> {
    return this.wait(Stranger.of(this.machine('stranger').runtime(), 'n1'));
  }

  /** Lets nobody dial the member. */
  hide(name: string): void {
    for (const other of this.names) this.network.blockDials(other, name, 'refused');
  }

  async add(name: string): Promise<void> {
    await this.world.advance(HEALTHY_MS);
    await this.wait(this.via('n1').cluster.add([peerUrlOf(name)]));
    this.addNode(name);
  }

  async restart(name: string): Promise<void> {
    this.crash(name, false);
    void this.start(name);
    await this.expectServing(name);
  }

  async expectServing(name: string): Promise<void> {
    await this.world.until(`${name} serves`, 30_000, () => this.serves(name));
    expect(String((await this.wait(this.via(name).kv.get('secret')))?.value)).toBe(SECRET);
    expect(this.failures).toEqual([]);
  }

  get areConnected(): boolean {
    const all = this.names.map((name) => this.node(name)?.services);
    return all.every((one) => all.every((other) => one === other || (other && one?.peer(other.memberId)?.up)));
  }
}

const attemptsOf = (at: string, as: string): Attempt[] => TACTICS.map((tactic) => ({ at, as, tactic }));

describe.each([
  ['without a login can', false],
  ['with a login cannot', true],
])('a stranger to a cluster %s', (_, hasLogin) => {
  it('take the place of a member in a stream, whether that runs or not', async () => {
    const scene = await Scene.of(hasLogin);
    const stranger = await scene.stranger();
    const admitted = (attempts: Attempt[]) => scene.wait(Promise.all(attempts.map((a) => stranger.isAdmitted(a))));
    // One of the two has the smaller ID.
    const running = await admitted([...attemptsOf('n1', 'n2'), ...attemptsOf('n2', 'n1')]);
    scene.crash('n3');
    const stopped = await admitted(attemptsOf('n1', 'n3'));
    const isIn = [running.slice(0, TACTICS.length), running.slice(TACTICS.length), stopped].map((all) =>
      all.includes(true),
    );
    expect(isIn).toEqual([!hasLogin, !hasLogin, !hasLogin]);
    expect(scene.refusals.join().includes(NO_PROOF)).toBe(hasLogin);
  });

  it('copy the keys as if for a repair', async () => {
    const scene = await Scene.of(hasLogin);
    const stranger = await scene.stranger();
    for (const attempt of attemptsOf('n1', 'n2')) {
      const copied = await scene.wait(stranger.copy(attempt));
      expect([copied.includes(SECRET), copied.length > 0]).toEqual([!hasLogin, !hasLogin]);
    }
  });

  it('get the state and write to it, in the place of a member that was added but not started', async () => {
    const scene = await Scene.of(hasLogin);
    await scene.add('n4');
    const runtime = scene.machine('stranger').runtime();
    const config: NodeConfig = { ...scene.copyOfConfig('n4'), listenPeerUrls: [peerUrlOf('stranger')] };
    const node: Node = await scene.wait(scene.startNode(config, runtime, nodeDeps(scene, runtime)));
    await scene.world.advance(8_000);
    const { store } = node.services.router.system;
    expect([store.appliedIndex > 0, store.memberTable.members.get(node.services.memberId)?.name]).toEqual(
      hasLogin ? [false, undefined] : [true, 'n4'],
    );
  });

  it('make a member without a leader dial it', async () => {
    const scene = await Scene.of(hasLogin);
    const stranger = await scene.stranger();
    let isDialed = false;
    await scene
      .machine('stranger')
      .runtime()
      .network.listen('stranger:2380', (link) => {
        isDialed = true;
        link.close();
      });
    for (const name of ['n2', 'n3']) scene.crash(name);
    await scene.world.advance(4_000);
    await scene.wait(Promise.all(attemptsOf('n1', 'n2').map((each) => stranger.announce(each, peerUrlOf('stranger')))));
    expect(isDialed).toBe(!hasLogin);
  });

  it('stop a member by calling its data outdated', async () => {
    const scene = await Scene.of(hasLogin);
    const stranger = await scene.stranger();
    scene.crash('n3');
    await scene.restart('n1');
    await scene.wait(Promise.all(attemptsOf('n1', 'n3').map((each) => stranger.accuse(each))));
    expect(scene.runs('n1')).toBe(hasLogin);
  });
});

describe('a stranger is kept out', () => {
  it('of a member that has always been alone, which it can stop only just after a start, and not for good', async () => {
    const scene = await Scene.of(true, undefined, 1);
    const stranger = await scene.stranger();
    const disown = () => scene.wait(stranger.disown({ at: 'n1', as: 'n2', tactic: 'ignores' }));
    await disown();
    expect(scene.runs('n1')).toBe(false);
    scene.failures.length = 0;
    await scene.wait(scene.start('n1'));
    await scene.world.advance(61_000);
    await disown();
    await scene.expectServing('n1');
  });

  it('from the moment when enabling the login returns, although it was connected', async () => {
    const scene = await Scene.of(false);
    const stranger = await scene.stranger();
    const { users } = scene.via('n1');
    await scene.wait(users.add(ROOT.username, ROOT.password));
    await scene.wait(users.grantRole(ROOT.username, 'root'));
    scene.crash('n3');
    await scene.wait(scene.via('n1').kv.get('secret'));
    const visits = ['n1', 'n2'].map((at) => stranger.connect({ at, as: 'n3', tactic: 'signs nothing' }));
    await scene.world.advance(2_000);
    expect(visits.map(({ isClosed, frames }) => !isClosed && frames.length > 3)).toEqual([true, true]);
    await scene.wait(users.enable());
    expect(visits.map(({ isClosed }) => isClosed)).toEqual([true, true]);
  });

  it('of a new member that does not have the user table yet', async () => {
    const scene = await Scene.of(true);
    await scene.add('n4');
    const stranger = await scene.stranger();
    const { startNode } = scene;
    scene.startNode = async (...args) => {
      const node = await startNode(...args);
      for (const other of ['n1', 'n2', 'n3']) scene.network.cut('n4', other);
      return node;
    };
    await scene.wait(scene.start('n4'));
    expect(await scene.wait(stranger.isAdmitted({ at: 'n4', as: 'n1', tactic: 'signs with an empty key' }))).toBe(
      false,
    );
    expect(scene.node('n4')?.services.auth.enabled).toBe(false);
    scene.network.healAll();
    await scene.expectServing('n4');
  });

  it('of a member that has missed the login, as soon as a peer reaches that member', async () => {
    const scene = await Scene.of(false);
    const stranger = await scene.stranger();
    scene.crash('n3');
    await scene.enableLogin();
    for (const other of ['n1', 'n2']) scene.network.cut('n3', other);
    await scene.wait(scene.start('n3'));
    const visits = ['n1', 'n2'].map((as) => stranger.connect({ at: 'n3', as, tactic: 'signs nothing' }));
    await scene.world.advance(500);
    expect(visits.map(({ isClosed }) => isClosed)).toEqual([false, false]);
    scene.network.healAll();
    await scene.expectServing('n3');
    expect(visits.map(({ isClosed }) => isClosed)).toEqual([true, true]);
  });

  it('from the first start with a root password, also before there is a quorum', async () => {
    const scene = new Scene(1, 3);
    scene.requireLogin();
    await scene.wait(scene.start('n1'));
    const stranger = await scene.stranger();
    const admitted = await scene.wait(Promise.all(attemptsOf('n1', 'n2').map((each) => stranger.isAdmitted(each))));
    expect(admitted).not.toContain(true);
    await scene.startAll();
    expect(scene.failures).toEqual([]);
  });
});

it('a stranger causes no more calls back than it keeps connections open', async () => {
  const scene = await Scene.of(true);
  const stranger = await scene.stranger();
  scene.crash('n3');
  let callsBack = 0;
  const holdCallBack = (link: Link): void =>
    link.onFrame((bytes) => {
      if (Frame.decode(bytes).query?.challenge === undefined) return;
      callsBack++;
      link.onClose(() => callsBack--);
    });
  await scene.wait(scene.machine('n3').runtime().network.listen('n3:2380', holdCallBack));
  const visits = Array.from({ length: 20 }, () => stranger.connect({ at: 'n1', as: 'n3', tactic: 'signs nothing' }));
  await scene.world.advance(100);
  expect(callsBack).toBe(20);
  for (const { link } of visits.slice(1)) link.close();
  await scene.world.advance(100);
  expect(callsBack).toBe(1);
});

describe('members of a cluster with a login', () => {
  it('enable it and reconnect without an election or a refusal', async () => {
    const scene = await Scene.of(false);
    await scene.world.advance(3_000);
    const term = scene.status('n1')?.term;
    await scene.enableLogin();
    await scene.world.advance(1_000);
    const peer = scene.node('n1')?.services.peer(scene.node('n2')?.services.memberId ?? 0n);
    const reconnects = peer?.reconnects ?? 0;
    for (const [a, b] of ['12', '13', '23']) scene.network.reset(`n${a}`, `n${b}`);
    await scene.world.advance(10);
    expect(peer?.reconnects).toBeGreaterThan(reconnects);
    await scene.world.advance(3_000);
    expect([scene.areConnected, scene.status('n1')?.term, scene.refusals]).toEqual([true, term, []]);
  });

  it.each(['n1', 'n2', 'n3'])('stay connected to %s, which cannot be dialed, through its restart', async (name) => {
    const scene = await Scene.of(true, (scene) => scene.hide(name));
    await scene.world.advance(3_000);
    expect(scene.areConnected).toBe(true);
    await scene.restart(name);
    await scene.world.until('all are connected', 3_000, () => scene.areConnected);
  });

  it.each(['n2', 'n3'])('take back %s, which has missed the end of the login and cannot be dialed', async (name) => {
    const scene = await Scene.of(true, (scene) => scene.hide(name));
    await scene.world.advance(6_000);
    scene.crash(name, false);
    await scene.wait(scene.via('n1').users.disable());
    scene.credentials = undefined;
    await scene.restart(name);
    await scene.world.until('all are connected', 3_000, () => scene.areConnected);
    expect(scene.refusals).toEqual([]);
  });

  it('admit a new member once they can dial it, and say so until then', async () => {
    const scene = await Scene.of(true);
    await scene.add('n4');
    scene.hide('n4');
    void scene.start('n4');
    await scene.world.advance(5_000);
    const { memberId = 0n } = scene.node('n4')?.services ?? {};
    expect(scene.node('n1')?.services.peer(memberId)).toMatchObject({ up: false, isUnproven: true });
    expect(scene.refusals.join()).toContain('reach it at its peer URL');
    scene.network.healAll();
    await scene.expectServing('n4');
  });

  it('accept the join token from a member that has missed the login and cannot be dialed', async () => {
    const scene = await Scene.of(false, (scene) => void new StatefulSet(scene));
    scene.crash('n3');
    await scene.enableLogin();
    scene.hide('n3');
    await scene.restart('n3');
  });

  it('supply the repair of a member whose state, with the key in it, is damaged', async () => {
    const scene = await Scene.of(true);
    for (let i = 0; i < 12; i++) await scene.wait(scene.via('n1').kv.put(`k${i}`, LARGE));
    await scene.world.advance(6_000);
    scene.crash('n3', false);
    scene.sick.add('n3');
    const files = scene.machine('n3').disk.blockFiles('/n3/member/state');
    expect(files.size).toBeGreaterThan(0);
    files.clear();
    await scene.restart('n3');
    expect(String((await scene.wait(scene.via('n3').kv.get('k0')))?.value)).toBe(LARGE);
  });

  it('stop their sole founder if it has lost its data, although it has a login of its own', async () => {
    const scene = await Scene.of(true, (scene) => scene.requireLogin(), 1);
    for (const name of ['n2', 'n3']) {
      await scene.add(name);
      await scene.restart(name);
    }
    scene.crash('n1');
    scene.emptiedMayServe = true;
    scene.detachVolume('n1');
    await scene.wait(scene.start('n1'));
    await scene.world.until('the founder stops', 10_000, () => !scene.runs('n1'));
  });
});
