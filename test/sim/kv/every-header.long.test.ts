// Calls every RPC whose response has a header at a member that lags, between two writes at the leader.

import { expect, it } from 'vitest';
import type { HeaderPromise } from '../../../jepsen-lite/checkers/headers.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { Exchange } from '../../../jepsen-lite/workloads/exchange.js';
import type { ResponseHeader } from '../../../proto/gen/rpc.js';
import { RPCS } from '../../../proto/gen/rpcs.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import type { NodeConfig } from '../../../src/config.js';
import { REQUESTS } from '../../support/fakes/requests.js';

type Name = keyof typeof RPCS;
type Response = { header?: ResponseHeader; rangeResponse?: Response } & Record<string, unknown>;
type Method = MethodDescriptor<object, object, Response, object>;

/**
 * Besides the checker's promises: `logged` is `current` with one partition and `known` with several, and `system` is
 * `current` only if the system group stores the keys. `zero` is a header without a revision, and `absent` is no header.
 * A pattern is the error of an RPC that never succeeds.
 */
type Expected = HeaderPromise | 'logged' | 'system' | 'zero' | 'absent' | RegExp;

const CALL_MS = 60_000;
/** Multiplies the latency of messages to the member that lags. */
const LAG = 30;
const WRITTEN = 'other/x';
const LEASE = 7n;
const ROOT = { username: 'root', password: 'pw' };

const methodOf = (name: Name): Method => RPCS[name] as unknown as Method;

function hasHeader(name: Name): boolean {
  const empty = methodOf(name).response.decode(new Uint8Array());
  return 'header' in empty || 'rangeResponse' in empty;
}

class Scene {
  readonly cluster: SimCluster;
  readonly called = new Set<Name>();
  readonly problems: string[] = [];
  /** The member that receives the calls. */
  member = '';
  /** The revision of the latest write between two calls. */
  revision = 0;
  readonly #isSingle: boolean;

  constructor(size: number, config: Partial<NodeConfig>) {
    this.cluster = new SimCluster(1, size, { ...config, region: 'eu' });
    this.#isSingle = (config.partitions ?? 1) <= 1;
  }

  async start(): Promise<void> {
    const { cluster } = this;
    await cluster.startAll();
    await this.placed();
    this.member = cluster.names.find((name) => name !== cluster.leader) as string;
    for (const name of cluster.names) if (name !== this.member) cluster.network.slow(name, this.member, LAG);
  }

  placed(): Promise<unknown> {
    return this.cluster.world.until('replicas are placed', CALL_MS, () => this.cluster.isPlaced);
  }

  /** Sends the RPC's sample request with `fields`, and checks the header of the first response. */
  async call(name: Name, expected: Expected, fields: object = {}, member = this.member): Promise<Response> {
    const { world } = this.cluster;
    const method = methodOf(name);
    const request = { ...REQUESTS[method.path]?.[1], ...fields };
    const connection = this.cluster.connection('caller', { endpoints: [`${member}:2379`], credentials: ROOT });
    const exchange = new Exchange(connection, method);
    this.called.add(name);
    // Connect and log in first, so that the member has no time to catch up after the write.
    await world.wait(connection.unary(RPCS['Maintenance.status'], {}, 'read', {}), CALL_MS);
    const before = await this.#write();
    const options = { timeoutMs: CALL_MS };
    const sent = method.responseStream ? exchange.next(request) : connection.unary(method, request, 'write', options);
    const response = await world.wait(
      sent.catch((error: Error) => error),
      CALL_MS,
    );
    exchange.close();
    connection.close();
    const after = await this.#write();
    if (response instanceof Error) {
      if (!(expected instanceof RegExp && expected.test(response.message))) this.problems.push(`${name}: ${response}`);
      return {};
    }
    const revision = (response.rangeResponse ?? response).header?.revision;
    const isFrom = (least: number): boolean => revision !== undefined && revision >= least && revision < after;
    const holds = {
      exact: isFrom(before + 1),
      current: isFrom(before),
      logged: isFrom(this.#isSingle ? before : 1),
      system: isFrom(this.cluster.partitions === 1 ? before : 1),
      known: isFrom(1),
      zero: revision === 0,
      absent: revision === undefined,
    };
    if (expected instanceof RegExp || !holds[expected]) {
      this.problems.push(`${name}: revision ${revision} between writes at ${before} and ${after} is not ${expected}`);
    }
    return response;
  }

  async #write(): Promise<number> {
    const { cluster } = this;
    const client = cluster.client('writer', { endpoints: [`${cluster.leader}:2379`], credentials: ROOT });
    this.revision = (await cluster.world.wait(client.kv.put(WRITTEN, ''), CALL_MS)).revision;
    client.close();
    return this.revision;
  }

  idOf(name: string | undefined): bigint | undefined {
    return this.cluster.node(name ?? '')?.services.memberId;
  }
}

type Row = readonly [Name, Expected, fields?: object];

const KEYS: readonly Row[] = [
  ['KV.put', 'exact'],
  ['KV.range', 'current'],
  ['KV.rangeStream', 'current'],
  ['KV.deleteRange', 'exact', { rangeEnd: Buffer.from('l') }],
  ['KV.txn', 'exact', { compare: [], success: [{ requestPut: { key: Buffer.from('p') } }] }],
  ['Watch.watch', 'known'],
  ['Lease.leaseGrant', 'logged', { ID: LEASE, TTL: 600 }],
  ['Lease.leaseKeepAlive', 'known', { ID: LEASE }],
  ['Lease.leaseTimeToLive', 'known', { ID: LEASE }],
  ['Lease.leaseLeases', 'known'],
  ['Sessions.grant', 'logged', { ttlMs: 600_000 }],
  ['Time.revisionAt', 'current'],
  ['Time.timeOf', 'current'],
];

const OPERATIONS: readonly Row[] = [
  ['Maintenance.status', 'known'],
  ['Maintenance.snapshot', 'known'],
  ['Maintenance.hash', 'known'],
  ['Maintenance.hashKV', 'known'],
  ['Maintenance.alarm', 'known', { action: 0 }],
  ['Maintenance.defragment', 'absent'],
  ['Maintenance.downgrade', /version/],
  ['Limits.set', 'known', { limit: { name: 'l', rate: 1_000 } }],
  ['Limits.get', 'known'],
  ['Limits.list', 'known'],
  ['Limits.delete', 'known'],
  ['Usage.stored', 'known'],
  ['Usage.traffic', 'known'],
  ['Partitions.list', 'known'],
  ['Partitions.locate', 'known'],
  ['Routing.list', 'known'],
  ['Routing.check', 'known'],
  ['Placement.list', 'known'],
];

const USERS: readonly Row[] = [
  ['Auth.roleAdd', 'system'],
  ['Auth.roleGrantPermission', 'system'],
  ['Auth.roleGet', 'system'],
  ['Auth.roleList', 'system'],
  ['Auth.userAdd', 'system', { password: 'a' }],
  ['Auth.userChangePassword', 'system', { password: 'b' }],
  ['Auth.userGrantRole', 'system'],
  ['Auth.userGet', 'system'],
  ['Auth.userList', 'system'],
  ['Auth.userRevokeRole', 'system'],
  ['Auth.roleRevokePermission', 'system'],
  ['Auth.roleDelete', 'system'],
  ['Auth.userDelete', 'system'],
  ['Auth.userAdd', 'system', { name: 'root', password: ROOT.password }],
  ['Auth.userGrantRole', 'system', { user: 'root', role: 'root' }],
  ['Auth.authEnable', 'system'],
  ['Auth.authenticate', 'known', { name: 'root', password: ROOT.password }],
  ['Auth.authStatus', 'system'],
  ['Auth.authDisable', 'system'],
];

const PARTITIONS: readonly Row[] = [
  ['Partitions.show', 'known', { partition: 1 }],
  ['Partitions.ring', 'known'],
  ['Partitions.balance', 'known'],
  ['Routing.add', 'known'],
  ['Routing.remove', 'known'],
  ['Partitions.merge', 'known', { from: 4, into: 3 }],
  ['Partitions.split', 'known', { from: 3, to: 4 }],
];

async function callAll(scene: Scene, rows: readonly Row[]): Promise<void> {
  for (const [name, expected, fields] of rows) await scene.call(name, expected, fields);
}

async function coordinate(scene: Scene): Promise<void> {
  const lease = LEASE;
  const { key } = await scene.call('Lock.lock', 'exact', { lease });
  await scene.call('Lock.unlock', 'exact', { key });
  const { key: held, token } = await scene.call('Locks.acquire', 'exact', { lease });
  await scene.call('Locks.release', 'exact', { key: held, token });
  const { leader } = await scene.call('Election.campaign', 'exact', { lease });
  await scene.call('Election.leader', 'current');
  await scene.call('Election.observe', 'current');
  await scene.call('Election.proclaim', 'exact', { leader });
  await scene.call('Election.resign', 'exact', { leader });
  await scene.call('KV.put', 'exact', { lease });
  await scene.call('Lease.leaseRevoke', 'exact', { ID: lease });
}

async function changeMembers(scene: Scene): Promise<void> {
  const { cluster } = scene;
  await scene.call('Cluster.memberList', 'zero');
  const peerURLs = ['http://n9:2380'];
  const { member } = await scene.call('Cluster.memberAdd', 'zero', { peerURLs, isLearner: true });
  const { ID } = member as { ID: bigint };
  await scene.call('Cluster.memberUpdate', 'zero', { ID, peerURLs });
  cluster.addNode('n9', ID);
  void cluster.start('n9');
  await scene.placed();
  await scene.call('Cluster.memberPromote', 'zero', { ID });
  await scene.placed();
  cluster.forget('n9');
  await scene.call('Cluster.memberRemove', 'zero', { ID });
  await scene.placed();
}

async function moveReplicas(scene: Scene): Promise<void> {
  const { cluster } = scene;
  const voters = cluster.confOf(2)?.voters ?? [];
  const toMember = cluster.names.map((name) => scene.idOf(name)).find((id) => !voters.includes(id ?? 0n));
  await scene.call('Partitions.move', 'known', { partition: 2, fromMember: voters[0], toMember });
  await scene.placed();
  // Lose the quorum of a partition other than the writer's.
  const votersOf = (id = 0): string[] =>
    cluster.names.filter((name) => cluster.confOf(id)?.voters.includes(scene.idOf(name) ?? 0n));
  const needed = votersOf(cluster.node(scene.member)?.services.router.forKey(Buffer.from(WRITTEN)).id);
  const spare = (id: number): string[] =>
    votersOf(id)
      .filter((name) => name !== scene.member && name !== cluster.leader)
      .slice(0, 2);
  const lost = [1, 2, 3, 4].map(spare).find((two) => two.length === 2 && two.some((name) => !needed.includes(name)));
  for (const name of lost ?? []) cluster.crash(name);
  await cluster.world.advance(10_000);
  await scene.call('Partitions.recover', 'known', { lost });
}

async function callCommon(scene: Scene): Promise<void> {
  const { cluster } = scene;
  await scene.start();
  await callAll(scene, [...KEYS, ...OPERATIONS, ...USERS]);
  await coordinate(scene);
  const compacted = scene.revision;
  const { header } = await scene.call('KV.compact', 'logged', { revision: compacted });
  expect(header?.revision).toBeGreaterThanOrEqual(compacted);
  await scene.call('Maintenance.moveLeader', 'known', { targetID: scene.idOf(cluster.leader) }, cluster.leader);
}

it('gives every RPC the header revision that it promises', async () => {
  const single = new Scene(3, { partitions: 1 });
  await callCommon(single);
  const growing = new Scene(3, { partitions: 0, grows: true });
  await callCommon(growing);
  await growing.call('Placement.set', 'known');
  await growing.call('Placement.remove', 'known');
  await growing.call('Placement.pinSequencer', 'known');
  const several = new Scene(5, { partitions: 4, replicationFactor: 3 });
  await callCommon(several);
  await changeMembers(several);
  await callAll(several, PARTITIONS);
  await moveReplicas(several);
  const scenes = [single, growing, several];
  expect(scenes.map(({ problems, cluster }) => [...problems, ...cluster.failures])).toEqual([[], [], []]);
  const isForgotten = (name: Name): boolean => hasHeader(name) && !scenes.some(({ called }) => called.has(name));
  expect((Object.keys(RPCS) as Name[]).filter(isForgotten)).toEqual([]);
});

it.each([1, 4])(
  'names the hashed revision in the header of a hash, while others write: %i partitions',
  async (partitions) => {
    const scene = new Scene(3, { partitions });
    await scene.start();
    const { cluster, member } = scene;
    const client = cluster.client('c', { endpoints: [`${member}:2379`] });
    const writer = cluster.client('w', { endpoints: [`${cluster.leader}:2379`] });
    let isOver = false;
    const write = async (): Promise<void> => {
      while (!isOver) await writer.kv.put(WRITTEN, '');
    };
    const compare = async (): Promise<void> => {
      for (let round = 0; round < 3; round++) {
        const { header, hash } = await client.call(RPCS['Maintenance.hash'], {}, 'read');
        expect((await client.maintenance.hashKv(header?.revision, { withHistory: true })).hash).toBe(hash);
        const newest = await client.maintenance.hashKv();
        expect(newest.header?.revision).toBe(newest.hashRevision);
      }
      isOver = true;
    };
    await cluster.world.wait(Promise.all([write(), compare()]), CALL_MS);
    cluster.closeClients();
  },
);
