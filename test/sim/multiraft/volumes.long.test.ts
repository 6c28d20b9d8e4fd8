// Members on older snapshots and on clones of volumes, and healthy members that must not be taken for one.

import { afterEach, describe, expect, it } from 'vitest';
import type { DiskSnapshot } from '../../../jepsen-lite/runtime/sim-disk.js';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { StatefulSet } from '../../../jepsen-lite/sim/stateful-set.js';
import type { NodeConfig } from '../../../src/config.js';
import { identityFileIn, refusalFileIn } from '../../../src/data-directory/member-identity.js';

const SETTLE_MS = 40_000;
const WAIT_MS = 6_000;

let cluster: SimCluster;
let set: StatefulSet;
/** The cluster's settings. A test may change them for the next start. */
let config: { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };
let messages: string[];

afterEach(() => {
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});

function create(size: number, given: Partial<NodeConfig> = {}): void {
  [config, messages] = [{ strictReconfigCheck: false, ...given }, []];
  cluster = new SimCluster(1, size, config, {
    log: (node, _, message, { reason }) => void messages.push(`${node}: ${message}: ${reason}`),
  });
}

const call = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, SETTLE_MS);
const at = (name: string) => cluster.client('client', { endpoints: [`${name}:2379`] });
const put = (name: string, value: string) => call(at(name).kv.put('key', value));
const get = (name: string) => call(at(name).kv.getText('key'));
const idOf = (name: string): bigint => cluster.node(name)?.services.memberId ?? 0n;
const logged = (text: string): boolean => messages.some((message) => message.includes(text));
const has = (name: string, file: (dataDir: string) => string) => cluster.machine(name).disk.exists(file(`/${name}`));
const snapshotOf = (name: string): DiskSnapshot => cluster.machine(name).disk.snapshot();
const start = (...names: readonly string[]): void => names.forEach((name) => void cluster.start(name));
const ready = (name: string) => cluster.world.until(`${name} is ready`, SETTLE_MS, () => cluster.isReady(name));
const settle = () => cluster.world.until('the members are the wanted nodes', SETTLE_MS, () => set.isSettled);
const follower = (): string => cluster.names.find((name) => name !== cluster.leader) as string;

async function founded(size: number, given: Partial<NodeConfig> = {}): Promise<void> {
  create(size, given);
  await cluster.startAll();
  await put('n1', 'first');
  await cluster.world.advance(1_000);
}

async function joined(size: number, given: Partial<NodeConfig> = {}, hasSizeFile = true): Promise<void> {
  create(size, given);
  set = new StatefulSet(cluster, hasSizeFile);
  start(...cluster.names);
  await settle();
  await put('n1', 'first');
  await cluster.world.advance(1_000);
}

async function add(name: string, learner = false): Promise<void> {
  await call(at('n1').cluster.add([peerUrlOf(name)], { learner }));
  cluster.addNode(name);
  start(name);
  await ready(name);
}

async function scaleTo(size: number): Promise<void> {
  for (const name of cluster.names) set.readings.set(name, size);
  set.resize(size);
  await settle();
}

function restartOn(name: string, snapshot: DiskSnapshot): void {
  cluster.crash(name);
  cluster.machine(name).disk.restore(snapshot);
  start(name);
}

/** Resolves to the reason why a node has stopped by itself. */
async function exitOf(name: string): Promise<string> {
  await cluster.world.until(`${name} exits`, SETTLE_MS, () => cluster.failures.length > 0);
  const failures = cluster.failures.splice(0);
  expect(failures).toEqual([expect.stringContaining(`${name} stopped by itself`)]);
  return failures[0] as string;
}

/** Restarts a follower on a snapshot that lacks a write which it has acknowledged. */
async function rollBackFollower(): Promise<{ name: string; id: bigint; current: DiskSnapshot }> {
  const name = follower();
  const [id, older] = [idOf(name), snapshotOf(name)];
  await put(name, 'second');
  await cluster.world.advance(1_000);
  const current = snapshotOf(name);
  restartOn(name, older);
  return { name, id, current };
}

describe('a follower on an older snapshot', () => {
  it.each([1, 4])(
    'stops, is not counted, and stays out until its volume returns (%i partitions)',
    async (partitions) => {
      await founded(3, { partitions });
      const { name, id, current } = await rollBackFollower();
      expect(await exitOf(name)).toMatch(
        new RegExp(`out of date: it acknowledged entry .*member remove ${id.toString(16)}`),
      );
      const other = cluster.leader as string;
      expect([cluster.node(other)?.services.failuresTolerated(), await get(other)]).toEqual([0, 'second']);
      // No leader is left that knows what it has acknowledged.
      for (const one of cluster.names) cluster.crash(one);
      start(...cluster.names);
      expect(await exitOf(name)).toContain(`delete ${refusalFileIn(`/${name}`)}`);
      restartOn(name, current);
      expect(await get(name)).toBe('second');
    },
  );

  it('catches up with a leader to which it has acknowledged nothing', async () => {
    await founded(3);
    const name = cluster.leader as string;
    const older = snapshotOf(name);
    await put(name, 'second');
    await cluster.world.advance(100);
    restartOn(name, older);
    await ready(name);
    expect(await get(name)).toBe('second');
  });

  it('is not refused for good with --unsafe-no-fsync', async () => {
    await founded(3, { unsafeNoFsync: true });
    const { name } = await rollBackFollower();
    expect(await exitOf(name)).toContain('kvctl move-leader');
    const leader = cluster.leader as string;
    await call(
      at(leader).maintenance.moveLeader(idOf(cluster.names.find((n) => n !== name && n !== leader) as string)),
    );
    start(name);
    await ready(name);
    expect(await get(name)).toBe('second');
  });

  it('is not refused for good with --unsafe-no-fsync if it is the only voter of a partition', async () => {
    await founded(3, { unsafeNoFsync: true, partitions: 3, replicationFactor: 1 });
    await cluster.world.until('the replicas are placed', SETTLE_MS, () => cluster.isPlaced);
    const name = follower();
    const older = snapshotOf(name);
    await call(at(name).users.add('user', 'secret'));
    await cluster.world.advance(1_000);
    restartOn(name, older);
    expect([await exitOf(name), await has(name, refusalFileIn)]).toEqual([
      expect.stringContaining('move-leader'),
      false,
    ]);
  });

  it.each([true, false])('replaces itself with --join, also after a crash (size file: %s)', async (hasSizeFile) => {
    await joined(3, { encryption: { keys: async () => [Buffer.alloc(32, 1)] } }, hasSizeFile);
    const { name, id } = await rollBackFollower();
    await cluster.world.until('its removal begins', WAIT_MS, () => logged('removing a member'));
    cluster.crash(name);
    start(name);
    await settle();
    expect([idOf(name) === id, await get(name), await has(name, refusalFileIn)]).toEqual([false, 'second', false]);
  });

  it('stops and keeps its data with --join if it is the only voter of a partition', async () => {
    await joined(3, { partitions: 3, replicationFactor: 1 });
    const name = follower();
    const isOnlyVoter = () => [1, 2, 3].some((id) => `${cluster.confOf(id)?.voters}` === `${idOf(name)}`);
    await cluster.world.until('it has a partition of its own', SETTLE_MS, isOnlyVoter);
    await cluster.world.advance(1_000);
    const older = snapshotOf(name);
    await call(at(name).users.add('user', 'secret'));
    await cluster.world.advance(1_000);
    restartOn(name, older);
    expect(await exitOf(name)).toMatch(/out of date: it acknowledged entry .*kvctl snapshot save/);
    expect([await has(name, identityFileIn), logged('removing a member')]).toEqual([true, false]);
  });

  it('keeps its data with --join while the others have no quorum', async () => {
    await joined(3);
    const leader = cluster.leader as string;
    const { name } = await rollBackFollower();
    await cluster.world.until('it finds out', WAIT_MS, () => logged('joining the cluster as a new member'));
    cluster.crash(leader);
    await cluster.world.advance(3 * WAIT_MS);
    expect([await has(name, identityFileIn), logged('deleting the data')]).toEqual([true, false]);
    start(leader);
    await settle();
  });
});

describe('the first member on a snapshot from when it was the only voter', () => {
  it.each(['alone', 'with a learner'])('stops and disturbs no other member (%s)', async (when) => {
    await founded(1);
    let older = snapshotOf('n1');
    await add('n2', true);
    if (when === 'with a learner') older = snapshotOf('n1');
    await call(at('n1').cluster.promote(idOf('n2')));
    await add('n3');
    cluster.crash('n1');
    await cluster.world.advance(WAIT_MS);
    await put('n2', 'second');
    const term = cluster.status('n2')?.term;
    restartOn('n1', older);
    expect(await exitOf('n1')).toMatch(/it is the only voter here.*kvctl snapshot save/);
    expect([await get('n2'), cluster.status('n2')?.term, await has('n1', refusalFileIn)]).toEqual([
      'second',
      term,
      true,
    ]);
  });

  it.each(['--join', '--initial-cluster'])('never serves if %s names the others, and keeps its data', async (flag) => {
    await joined(1);
    const older = snapshotOf('n1');
    await scaleTo(3);
    // The others no longer contact it.
    await call(at('n2').cluster.update(idOf('n1'), [peerUrlOf('elsewhere')]));
    cluster.crash('n1');
    await cluster.world.advance(WAIT_MS);
    if (flag === '--initial-cluster') {
      cluster.launcher = undefined;
      config.initialCluster = cluster.names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] }));
    }
    messages = [];
    restartOn('n1', older);
    expect(await exitOf('n1')).toContain('is an older copy');
    expect([logged('n1: ready to serve'), await has('n1', identityFileIn)]).toEqual([false, true]);
  });

  it('is not confused with a member that was left alone by removals', async () => {
    await founded(3);
    const older = snapshotOf('n3');
    for (const name of ['n3', 'n2']) {
      cluster.forget(name);
      await call(at('n1').cluster.remove(idOf(name)));
    }
    await cluster.world.advance(WAIT_MS);
    restartOn('n3', older);
    await cluster.world.advance(WAIT_MS);
    expect([await get('n1'), cluster.runs('n3')]).toEqual(['first', false]);
  });
});

describe('a cluster of one that was founded during an interrupted scale-down', () => {
  async function foundedAgain(): Promise<void> {
    await joined(3);
    for (const name of ['n2', 'n3']) cluster.crash(name);
    set.wipe('n1');
    set.readings.set('n1', 1);
    set.overrides.set('n1', { seeds: async () => ({ addresses: ['n1:2380'] }) });
    start('n1');
    await ready('n1');
    await put('n1', 'alone');
    cluster.failures.length = 0;
  }
  const forgetSecondCluster = (): void => {
    cluster.failures.splice(0, Infinity, ...cluster.failures.filter((failure) => !failure.startsWith('two clusters')));
  };

  it('stops when the first cluster has a quorum again, and joins it once it is emptied', async () => {
    await foundedAgain();
    start('n2', 'n3');
    await ready('n2');
    await ready('n3');
    await cluster.world.advance(100);
    forgetSecondCluster();
    expect(await exitOf('n1')).toMatch(/founded a cluster of its own.*kvctl snapshot save/);
    expect(await has('n1', identityFileIn)).toBe(true);
    set.wipe('n1');
    set.overrides.clear();
    set.readings.clear();
    start('n1');
    await settle();
    expect(await get('n1')).toBe('first');
  });

  it('is not stopped by a former member without a quorum', async () => {
    await foundedAgain();
    start('n2');
    await cluster.world.advance(2 * WAIT_MS);
    forgetSecondCluster();
    expect(await get('n1')).toBe('alone');
  });
});

describe('a clone of a volume', () => {
  /** Starts the node n4, by default with the next ordinal, on a clone of the volume of n1. */
  function startClone(name = `n-${cluster.names.length}`): void {
    set.configs.set('n4', { name, dataDir: '/n1' });
    cluster.addNode('n4');
    cluster.machine('n4').disk.restore(snapshotOf('n1'));
    for (const name of cluster.names) set.readings.set(name, cluster.names.length);
    start('n4');
  }

  it('of a sole voter is refused and kept, because it may have accepted writes', async () => {
    await joined(1);
    startClone();
    expect(await exitOf('n4')).toMatch(/this directory is a copy.*kvctl snapshot save/);
    expect(await cluster.machine('n4').disk.exists(identityFileIn('/n1'))).toBe(true);
  });

  it('keeps its original from serving beside it, after a sole voter has moved with it', async () => {
    await joined(1);
    cluster.crash('n1');
    startClone('n-0');
    await ready('n4');
    await put('n4', 'second');
    start('n1');
    expect(await exitOf('n1')).toContain('is running at n4:2380 too');
    expect(await get('n4')).toBe('second');
  });

  it('joins as a new member while its original runs', async () => {
    await joined(3);
    const id = idOf('n1');
    startClone();
    await settle();
    expect([idOf('n1'), logged('so this directory is a copy'), await get('n4')]).toEqual([id, true, 'first']);
  });

  it('is refused and kept while its original is down', async () => {
    await joined(3);
    cluster.crash('n1');
    startClone();
    expect(await exitOf('n4')).toContain('("n-0") at http://n1:2380, but this is "n-3" at http://n4:2380');
    expect(await cluster.machine('n4').disk.exists(identityFileIn('/n1'))).toBe(true);
    start('n1');
    await ready('n1');
  });
});

describe('a member with other flags than the member table has', () => {
  const moved = { listenPeerUrls: [peerUrlOf('moved')], advertisePeerUrls: [peerUrlOf('moved')] };

  async function restartWith(name: string, flags: Partial<NodeConfig>): Promise<void> {
    cluster.crash(name);
    set.configs.set(name, flags);
    start(name);
    await ready(name);
    expect(await get(name)).toBe('first');
  }

  it('starts without its name and peer URL if the listed URL leads to it', async () => {
    await joined(3, {}, false);
    const listenPeerUrls = [`${peerUrlOf('n2')}/`];
    await restartWith('n2', { name: 'default', listenPeerUrls, advertisePeerUrls: ['http://localhost:2380'] });
    expect(logged('do not lead to this member')).toBe(false);
  });

  it('starts with a new name and URL after an update that it has missed', async () => {
    await joined(3, {}, false);
    const [name, id] = [follower(), idOf(follower())];
    cluster.crash(name);
    await call(at(cluster.leader as string).cluster.update(id, moved.advertisePeerUrls));
    await restartWith(name, { name: 'renamed', ...moved });
  });

  it('runs under its name at another URL, and asks for the update', async () => {
    await joined(3, {}, false);
    // The member with the lowest ID opens all its connections.
    const name = cluster.names.reduce((a, b) => (idOf(a) < idOf(b) ? a : b));
    await restartWith(name, moved);
    expect(logged(`kvctl member update ${idOf(name).toString(16)} --peer-urls=http://moved:2380`)).toBe(true);
  });
});

it('does not force again after a full disk has made a forced member reopen its stores', async () => {
  await founded(1);
  config.forceNewCluster = true;
  const restart = async (): Promise<bigint | undefined> => {
    cluster.crash('n1');
    start('n1');
    await ready('n1');
    return cluster.node('n1')?.services.router.system.store.memberTable.incarnation;
  };
  const incarnation = await restart();
  const [before, { holdups }] = [cluster.node('n1')?.services, cluster.machine('n1').disk];
  holdups.fill({ reserveBytes: 0, fails: true });
  await put('n1', 'second').catch(() => {});
  holdups.end();
  await cluster.world.until('n1 reopens', SETTLE_MS, () => cluster.node('n1')?.services !== before);
  expect(await restart()).toBe(incarnation);
});

it('lets a surplus member leave on SIGTERM after a full disk has made it reopen its stores', async () => {
  await joined(3);
  const [before, { holdups }] = [cluster.node('n3')?.services, cluster.machine('n3').disk];
  holdups.fill({ reserveBytes: 0, fails: true });
  await put('n1', 'second').catch(() => {});
  await cluster.world.advance(1_000);
  holdups.end();
  await cluster.world.until('n3 reopens', SETTLE_MS, () => cluster.node('n3')?.services !== before);
  await cluster.world.until('n3 serves', SETTLE_MS, () => cluster.serves('n3'));
  // The others still read 3, so only n3 can ask for its removal.
  set.readings.set('n3', 2);
  for (const name of set.resize(2)) set.terminate(name);
  await cluster.world.until('n3 exits', WAIT_MS, () => !cluster.runs('n3'));
  await cluster.world.advance(1_000);
  expect(cluster.node('n1')?.services.router.system.store.memberTable.members.size).toBe(2);
});

describe('--force-new-cluster on an empty member', () => {
  it.each([1, 3])('founds nothing with --initial-cluster, also beside an empty founder (%i members)', async (size) => {
    create(size);
    start(...cluster.names.slice(1, 2));
    await cluster.world.advance(1_000);
    config.forceNewCluster = true;
    for (let attempt = 0; attempt < 2; attempt++) {
      start('n1');
      expect(await exitOf('n1')).toContain('has no data to recover');
    }
  });

  it('founds nothing with --join, and joins the survivor that is forced instead', async () => {
    await joined(3);
    await get('n3');
    for (const name of cluster.names) cluster.crash(name);
    for (const name of ['n1', 'n2']) set.wipe(name);
    set.configs.set('n1', { forceNewCluster: true });
    set.readings.set('n1', 1);
    set.hidden.add('n2').add('n3');
    start('n1');
    await cluster.world.advance(2 * WAIT_MS);
    expect([await has('n1', identityFileIn), logged('has no data to recover')]).toEqual([false, true]);
    set.readings.clear();
    set.hidden.clear();
    set.configs.set('n3', { forceNewCluster: true });
    start('n2', 'n3');
    await settle();
    expect(await get('n1')).toBe('first');
  });
});
