// Automatic membership, one scenario at a time. The `recipes` profile combines them with other faults.

import { afterEach, describe, expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { SIM_JOIN_TOKEN, StatefulSet } from '../../../jepsen-lite/sim/stateful-set.js';
import type { JoinRequestInit, JoinResponse } from '../../../proto/gen/peer.js';
import type { NodeConfig } from '../../../src/config.js';
import { joinRecordIn, readJoinRecord, writeJoinRecord } from '../../../src/data-directory/join-record.js';
import { identityFileIn } from '../../../src/data-directory/member-identity.js';
import { JoinChannel } from '../../../src/membership/automatic/channel.js';
import { sleep } from '../../../src/runtime/sleep.js';

const SETTLE_MS = 30_000;
/** Longer than a founding takes. */
const WAIT_MS = 8_000;

let cluster: SimCluster;
let set: StatefulSet;
/** The latest reason why each node waits, and all log messages. */
let reasons: Map<string, unknown>;
let messages: string[];

afterEach(() => {
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});

function createCluster(size: number, config: Partial<NodeConfig> = {}): void {
  reasons = new Map();
  messages = [];
  cluster = new SimCluster(1, size, config, {
    log: (node, _, message, { reason }) => {
      messages.push(reason === undefined ? message : `${message}: ${reason}`);
      if (message === 'waiting to join a cluster') reasons.set(node, reason);
    },
  });
}

function create(size: number, hasSizeFile = true, config: Partial<NodeConfig> = {}): void {
  createCluster(size, config);
  set = new StatefulSet(cluster, hasSizeFile);
}

const start = (...names: readonly string[]): void => names.forEach((name) => void cluster.start(name));
const settle = (): Promise<void> =>
  cluster.world.until('the members are the wanted nodes', SETTLE_MS, () => set.isSettled);
const call = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, SETTLE_MS);
const idOf = (name: string): bigint | undefined => cluster.node(name)?.services.memberId;
const hasIdentity = (name: string): Promise<boolean> => cluster.machine(name).disk.exists(identityFileIn(`/${name}`));
const memberCount = (): number | undefined => cluster.node('n1')?.services.router.system.store.memberTable.members.size;
const logged = (text: string): boolean => messages.some((message) => message.includes(text));
const readAt = (name: string): Promise<string | undefined> =>
  call(cluster.client('reader', { endpoints: [`${name}:2379`] }).kv.getText('key'));

async function found(size: number, hasSizeFile = true, config: Partial<NodeConfig> = {}): Promise<void> {
  create(size, hasSizeFile, config);
  start(...cluster.names);
  await settle();
  await call(cluster.client('writer').kv.put('key', 'value'));
}

/** Changes the size. The nodes that stay learn it two seconds after the surplus ones got SIGTERM, which never do. */
async function scale(size: number): Promise<void> {
  const surplus = set.resize(size);
  for (const name of surplus) set.terminate(name);
  await cluster.world.advance(2_000);
  for (const name of cluster.names) set.readings.set(name, size);
  await settle();
  await cluster.world.until('the surplus nodes exit', 5_000, () => !surplus.some((name) => cluster.runs(name)));
}

const request = async (to: string, body: JoinRequestInit): Promise<JoinResponse> =>
  (await call(
    new JoinChannel(cluster.machine('other').runtime(), () => [SIM_JOIN_TOKEN]).request(`${to}:2380`, body),
  )) as JoinResponse;

describe('founding', () => {
  it.each([true, false])('needs every expected node (size file: %s)', async (hasSizeFile) => {
    create(3, hasSizeFile);
    set.hidden.add('n3');
    start('n1', 'n2');
    await cluster.world.advance(WAIT_MS);
    expect(reasons.get('n1')).toBe('found 2 of the 3 empty members that are needed to bootstrap a cluster');
    // No seed names it, so the others learn of it from its requests.
    start('n3');
    await settle();
    expect(messages.filter((message) => message === 'bootstrapping a new cluster')).toHaveLength(3);
    expect(await cluster.machine('n1').disk.exists(joinRecordIn('/n1'))).toBe(false);
  });

  it.each([
    ['found no cluster to join', { bootstrapExpect: 0 }],
    ['n9:2380 does not respond', { seeds: async () => ({ addresses: ['n9:2380'] }) }],
    ['no address in DNS', { seeds: async () => ({ addresses: [], problem: 'no address in DNS' }) }],
  ])('does not happen: %s', async (reason, settings) => {
    create(1);
    set.overrides.set('n1', settings);
    start('n1');
    await cluster.world.advance(WAIT_MS);
    expect(reasons.get('n1')).toContain(reason);
    expect(await hasIdentity('n1')).toBe(false);
  });

  it('works with lookups of the seeds that take longer than an address is remembered', async () => {
    create(3);
    const seeds = () => sleep(cluster.world, 12_000).then(() => ({ addresses: ['n1:2380'] }));
    for (const name of cluster.names) set.overrides.set(name, { seeds });
    start(...cluster.names);
    await cluster.world.until('the nodes found a cluster', 150_000, () => set.isSettled);
  });

  it('keeps a promise through a restart, until its coordinator has abandoned it', async () => {
    create(3);
    start(...cluster.names);
    const { disk } = cluster.machine('n2');
    let hasPromised = false;
    disk.onData = (_, data) => {
      hasPromised ||= Buffer.from(data).includes('promise');
    };
    await cluster.world.until('n2 promises', WAIT_MS, () => hasPromised);
    for (const name of ['n1', 'n2']) cluster.crash(name);
    const { memberId = 0n, promise } = (await readJoinRecord('/n2', disk)) ?? {};
    start('n2');
    await cluster.world.advance(WAIT_MS);
    const members = [{ memberId: 7n, peerUrls: [peerUrlOf('n9')] }, { memberId }];
    expect((await request('n2', { proposal: { clusterId: 7n, members } })).proposal).toEqual(promise);
    start('n1');
    await settle();
    expect(cluster.node('n2')?.services.clusterId).not.toBe(promise?.clusterId);
  });

  it('is not repeated by the emptied founder of a cluster that has grown and is down', async () => {
    await found(1);
    await scale(3);
    for (const name of ['n2', 'n3']) cluster.crash(name);
    set.hidden.add('n2').add('n3');
    set.wipe('n1');
    start('n1');
    await cluster.world.advance(WAIT_MS);
    expect(await hasIdentity('n1')).toBe(false);
    set.hidden.clear();
    start('n2', 'n3');
    await settle();
    expect(await readAt('n1')).toBe('value');
  });

  it('waits while a node that has seen a cluster runs, and follows a restart of one node at a time', async () => {
    await found(3);
    for (const name of ['n1', 'n2']) set.wipe(name);
    start('n1', 'n2');
    await cluster.world.advance(2_000);
    for (const name of ['n3', 'n2', 'n1']) {
      expect(messages.filter((message) => message === 'bootstrapping a new cluster')).toHaveLength(3);
      set.wipe(name);
      start(name);
      await cluster.world.advance(WAIT_MS);
    }
    await settle();
    // The check cannot know that all data of the first cluster is gone.
    expect(cluster.failures.splice(0)).toEqual(Array(3).fill(expect.stringContaining('two clusters')));
  });

  it('is prevented by contact from a cluster that the seeds do not name', async () => {
    await found(1, false);
    for (const name of ['n2', 'n3']) set.overrides.set(name, { bootstrapExpect: 0 });
    set.resize(3);
    await settle();
    await cluster.world.advance(1_000);
    expect(messages.filter((message) => message.includes('more members than --bootstrap-expect'))).toHaveLength(1);
    set.hidden.add('n2').add('n3');
    set.wipe('n1');
    start('n1');
    await cluster.world.advance(WAIT_MS);
    expect(reasons.get('n1')).toContain('a cluster exists');
  });
});

describe('joining', () => {
  it('replaces an emptied member of a cluster from --initial-cluster, with authentication enabled', async () => {
    createCluster(3);
    await cluster.startAll();
    const { users } = cluster.client('operator');
    await call(users.add('root', 'secret'));
    await call(users.grantRole('root', 'root'));
    await call(users.enable());
    for (const name of cluster.names) cluster.crash(name);
    set = new StatefulSet(cluster);
    start(...cluster.names);
    await settle();
    const before = idOf('n2');
    set.wipe('n2');
    start('n2');
    await settle();
    expect(idOf('n2')).not.toBe(before);
  });

  it('replaces two of five members at once', async () => {
    await found(5, false);
    for (const name of ['n1', 'n4']) set.wipe(name);
    start('n1', 'n4');
    await settle();
    expect(await readAt('n4')).toBe('value');
  });

  it('needs one of the tokens', async () => {
    await found(1);
    let tokens = ['another token, of another cluster'];
    set.overrides.set('n2', { tokens: () => tokens });
    set.resize(2);
    await cluster.world.advance(WAIT_MS);
    expect([reasons.get('n2'), memberCount()]).toEqual([expect.stringContaining('has another join token'), 1]);
    tokens = [...tokens, SIM_JOIN_TOKEN];
    await settle();
  });

  it('removes no member for a request whose sender is not at the peer URL', async () => {
    await found(3);
    cluster.crash('n3');
    await cluster.world.advance(3_000);
    const clusterId = cluster.node('n1')?.services.clusterId ?? 0n;
    const candidate = { memberId: 7n, name: 'n-2', peerUrls: [peerUrlOf('n3')], clusterId };
    await request(cluster.leader ?? '', { candidate });
    await cluster.world.advance(3_000);
    expect((await request(cluster.leader ?? '', { candidate })).member?.reason).toContain('does not reach this node');
    expect(memberCount()).toBe(3);
  });

  it('replaces no member with a node of another name at its peer URL', async () => {
    await found(3, false);
    const before = idOf('n3') ?? 0n;
    set.wipe('n3');
    set.configs.set('n3', { name: 'stranger' });
    start('n3');
    await cluster.world.advance(WAIT_MS);
    expect(cluster.node('n1')?.services.router.system.store.memberTable.members.has(before)).toBe(true);
    expect(reasons.get('n3')).toContain('has the same peer URL but another name');
  });

  it('does not wait for a learner that never starts, and removes it later', async () => {
    await found(1);
    await call(cluster.client('operator').cluster.add([peerUrlOf('n9')], { learner: true }));
    set.readings.set('n1', 2);
    set.resize(2);
    await cluster.world.until('n2 is ready', 20_000, () => cluster.isReady('n2'));
    expect(memberCount()).toBe(3);
    await cluster.world.until('the learner is removed', 60_000, () => memberCount() === 2);
  });
});

describe('scaling', () => {
  it.each([
    [['eu', 'us', 'us', 'eu', 'eu'], true],
    [['eu', 'eu', 'us', 'us', 'eu'], false],
  ])('from %j to three reports a placement rule with one replica: %s', async (regions, isReported) => {
    create(5, true, { partitions: 0, grows: true });
    for (const [i, region] of regions.entries()) cluster.regions.set(`n${i + 1}`, region);
    start(...cluster.names);
    await settle();
    await call(cluster.client('operator').placement.set('placed/', { regions: ['eu'] }));
    await scale(3);
    expect(logged('loses its keys: the regions eu keep at most one voter')).toBe(isReported);
  });

  it('goes from 1 to 5 to 1 to 3 members, with encrypted volumes that are retained', async () => {
    await found(1, true, { partitions: 2, encryption: { keys: async () => [Buffer.alloc(32, 1)] } });
    await scale(5);
    const before = idOf('n2');
    for (const size of [3, 1, 3]) await scale(size);
    expect(idOf('n2')).not.toBe(before);
    expect(await readAt('n2')).toBe('value');
    expect(messages.filter((message) => message.includes('--leave-timeout'))).toEqual([]);
  });

  it('removes no member while another still reads the larger size', async () => {
    await found(3);
    for (const name of ['n1', 'n2']) set.readings.set(name, 2);
    await cluster.world.advance(WAIT_MS);
    expect(memberCount()).toBe(3);
    set.readings.set('n3', 2);
    await cluster.world.until('n3 waits', WAIT_MS, () => String(reasons.get('n3')).includes('leaves no place'));
    expect([memberCount(), await hasIdentity('n3')]).toEqual([2, true]);
  });

  it('delays neither a restart nor the stop of all members, but a stop that would cost the quorum', async () => {
    await found(3);
    set.terminate('n3');
    await cluster.world.until('n3 exits', 2_000, () => !cluster.runs('n3'));
    set.terminate('n2');
    await cluster.world.advance(WAIT_MS);
    expect(await readAt('n2')).toBe('value');
    await cluster.world.until('n2 exits after --leave-timeout', SETTLE_MS, () => !cluster.runs('n2'));
    start('n2', 'n3');
    await settle();
    for (const name of cluster.names) set.terminate(name);
    await cluster.world.until('all exit', 3_000, () => !cluster.names.some((name) => cluster.runs(name)));
  });

  it('delays a stop while another voter has a stalled disk', async () => {
    await found(3);
    cluster.machine('n3').disk.holdups.hang(['log']);
    await call(
      cluster
        .client('w', { endpoints: ['n1:2379'] })
        .kv.put('key', 'new')
        .catch(() => {}),
    );
    await cluster.world.advance(4_000);
    set.terminate('n2');
    await cluster.world.advance(4_000);
    expect(cluster.runs('n2')).toBe(true);
    cluster.machine('n3').disk.holdups.end();
    await cluster.world.until('n2 exits', 4_000, () => !cluster.runs('n2'));
  });

  it('keeps the data of a removed member unless its own cluster admits it', async () => {
    await found(2);
    for (const name of cluster.names) set.readings.set(name, 1);
    await cluster.world.until('n2 waits', WAIT_MS, () => String(reasons.get('n2')).includes('leaves no place'));
    set.wipe('n1');
    set.hidden.add('n2');
    start('n1');
    await cluster.world.until('n1 founds another cluster', WAIT_MS, () => cluster.isReady('n1'));
    expect(cluster.failures.splice(0)).toEqual([expect.stringContaining('two clusters')]);
    set.readings.set('n2', 2);
    await cluster.world.advance(WAIT_MS);
    expect([await hasIdentity('n2'), memberCount()]).toEqual([true, 1]);
    expect(reasons.get('n2')).toContain('belongs to another cluster');
  });

  it('removes a founder that never ran, once the cluster has too many members', async () => {
    create(3);
    start(...cluster.names);
    await cluster.world.until('n1 founds the cluster', WAIT_MS, () => logged('bootstrapping a new cluster'));
    cluster.crash('n3');
    await cluster.world.advance(70_000);
    expect(memberCount()).toBe(3);
    await scale(2);
  });

  it('finishes the deletion of old data after a crash', async () => {
    await found(3);
    cluster.crash('n3');
    const { disk } = cluster.machine('n3');
    await writeJoinRecord('/n3', disk, { memberId: 7n, peerUrls: [peerUrlOf('n3')], discarding: true });
    await disk.remove(identityFileIn('/n3'));
    start('n3');
    await settle();
    expect(idOf('n3')).toBe(7n);
  });
});

describe('mistakes', () => {
  it('does not promote a member that exits because of its flags', async () => {
    await found(1, true, { partitions: 2 });
    set.configs.set('n2', { routingRules: ['cells/ +1'] });
    set.readings.set('n1', 2);
    set.resize(2);
    await cluster.world.until('n2 exits', SETTLE_MS, () => cluster.failures.length > 0);
    expect(cluster.failures.splice(0)).toEqual([expect.stringContaining('routing rules')]);
    await cluster.world.advance(3_000);
    expect(await readAt('n1')).toBe('value');
    set.configs.clear();
    start('n2');
    await settle();
  });

  it('draws new IDs in copies of a volume that was waiting for a cluster', async () => {
    create(3);
    for (const name of cluster.names)
      await writeJoinRecord(`/${name}`, cluster.machine(name).disk, { memberId: 7n, peerUrls: [peerUrlOf('n1')] });
    start(...cluster.names);
    await settle();
    expect(idOf('n1')).toBe(7n);
  });

  it.each([
    [['n-1', 'n-2', 'n-3'], 3, 'no member has a name that ends in -0'],
    [['eu-0', 'us-0', 'us-1'], 1, 'two members have names that end in -0'],
  ])('removes none of %j for the size %i', async (names, size, reason) => {
    createCluster(3);
    await cluster.startAll();
    for (const name of cluster.names) cluster.crash(name);
    set = new StatefulSet(cluster);
    cluster.names.forEach((name, i) => {
      set.configs.set(name, { name: names[i] as string });
      set.readings.set(name, size);
    });
    start(...cluster.names);
    await cluster.world.advance(WAIT_MS);
    set.terminate('n3');
    await cluster.world.advance(WAIT_MS);
    expect([memberCount(), logged(`cannot be removed yet: ${reason}`)]).toEqual([3, true]);
  });

  it('reports a seed that belongs to another cluster', async () => {
    create(2, false);
    for (const name of cluster.names)
      set.overrides.set(name, { bootstrapExpect: 1, seeds: async () => ({ addresses: [] }) });
    start(...cluster.names);
    await cluster.world.advance(2 * WAIT_MS);
    expect(logged('a seed')).toBe(false);
    cluster.crash('n1');
    set.overrides.clear();
    start('n1');
    await cluster.world.advance(WAIT_MS);
    expect(logged('a seed belongs to another cluster')).toBe(true);
    expect(cluster.failures.splice(0)).toEqual([expect.stringContaining('two clusters')]);
  });

  it('reports members with another token, and does not wait for them to stop', async () => {
    await found(3);
    cluster.crash('n3');
    set.overrides.set('n3', { tokens: () => ['a token that the others lack'] });
    start('n3');
    await cluster.world.advance(WAIT_MS);
    expect(logged('a seed has another join token')).toBe(true);
    set.terminate('n3');
    await cluster.world.until('n3 exits', 2_000, () => !cluster.runs('n3'));
  });

  it('does not call a cluster lost whose members have another token', async () => {
    await found(3);
    set.wipe('n3');
    set.overrides.set('n3', { tokens: () => ['a token that the others lack'] });
    start('n3');
    await cluster.world.advance(WAIT_MS);
    expect(reasons.get('n3')).toBe('n1:2380 has another join token: compare --join-token-file');
  });

  it('does not delay a stop while the other members run without --join', async () => {
    createCluster(3);
    await cluster.startAll();
    cluster.crash('n3');
    set = new StatefulSet(cluster);
    start('n3');
    await settle();
    set.terminate('n3');
    await cluster.world.until('n3 exits', 2_000, () => !cluster.runs('n3'));
  });
});

describe('a partition without a quorum', () => {
  /** Returns two of the three voters of partition 1. */
  async function foundFive(): Promise<string[]> {
    await found(5, true, { partitions: 2, replicationFactor: 3 });
    return cluster.names.filter((name) => cluster.confOf(1)?.voters.includes(idOf(name) ?? 0n)).slice(0, 2);
  }

  async function recover(lost: readonly string[], ids: readonly (bigint | undefined)[]): Promise<void> {
    const { recovery } = cluster.node(cluster.names.find((name) => !lost.includes(name)) as string)!.services;
    const request = { lost: ids.map((id) => id?.toString(16) ?? '') };
    const { plan } = await call(recovery.recover({ ...request, confirm: '' }));
    await call(recovery.recover({ ...request, confirm: plan }));
  }

  it.each(['a volume returns', 'the partition is recovered'])('delays the replacements until %s', async (remedy) => {
    const lost = await foundFive();
    const [ids, first] = [lost.map(idOf), lost[0] as string];
    for (const name of lost) cluster.crash(name);
    for (const name of lost) cluster.detachVolume(name);
    cluster.emptiedMayServe = true;
    start(...lost);
    await cluster.world.advance(2 * WAIT_MS);
    expect(reasons.get(first)).toContain('needs a quorum in each of its partitions');
    if (remedy === 'a volume returns') {
      cluster.crash(first);
      cluster.reattachVolume(first);
      start(first);
    } else await recover(lost, ids);
    await cluster.world.until('all are ready', 60_000, () =>
      lost.every((name, i) => cluster.isReady(name) && idOf(name) !== ids[i]),
    );
    expect(await readAt(first)).toBe('value');
  });

  it('does not keep a member from joining, which need not copy every partition', async () => {
    for (const name of await foundFive()) cluster.crash(name);
    for (const name of cluster.names) set.readings.set(name, 6);
    set.resize(6);
    await cluster.world.until('n6 is ready', SETTLE_MS, () => cluster.isReady('n6'));
    start(...cluster.names);
    await settle();
  });

  it('keeps the data of members that return after its recovery', async () => {
    const lost = await foundFive();
    const ids = lost.map(idOf);
    for (const name of lost) cluster.crash(name);
    await cluster.world.advance(WAIT_MS);
    await recover(lost, ids);
    start(...lost);
    await cluster.world.advance(2 * WAIT_MS);
    for (const name of lost) expect(reasons.get(name)).toContain('only copy of acknowledged writes');
    expect(logged('deleting the data')).toBe(false);
    for (const name of lost) set.wipe(name);
    start(...lost);
    await settle();
  });
});
