// Clients that keep running while their cluster is restored, recovered or replaced by its standby.

import { afterEach, describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { simEnvironment } from '../../../jepsen-lite/sim/environment.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import type { CompareInit } from '../../../proto/gen/rpc.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { INCARNATION } from '../../../proto/metadata.js';
import type { RestoreOptions } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import {
  type Client,
  type ConnectionOptions,
  Fence,
  type Keys,
  type OwnedResource,
  op,
  textOf,
  type WatchBatch,
  type Watcher,
  WatchRestoredError,
  when,
} from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { StandbyScene } from '../backup/standby-scene.js';

const WAIT_MS = 30_000;
/** No lease expires during a test. */
const TTL_SECONDS = 120;
const RESTORED = 'the cluster has been restored or replaced: open a new session';

let cluster: SimCluster;
afterEach(() => {
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});

const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, WAIT_MS);
const until = (holds: () => boolean): Promise<void> => cluster.world.until(String(holds), WAIT_MS, holds);
const connect = (name: string, options: Partial<ConnectionOptions> = {}): Client => cluster.client(name, options);

async function start(config: Partial<NodeConfig> = {}): Promise<Client> {
  cluster = new SimCluster(1, 1, config);
  await cluster.startAll();
  return connect('app');
}

/** Takes a snapshot. Returns a function that restores it, by default with its own revisions. */
async function save(): Promise<(how?: Partial<RestoreOptions>) => Promise<void>> {
  const pieces: Uint8Array[] = [];
  const read = async (): Promise<void> => {
    for await (const piece of cluster.client('operator').maintenance.snapshot()) pieces.push(piece);
  };
  await wait(read());
  async function* file(): AsyncGenerator<Uint8Array> {
    yield* pieces;
  }
  return async (how) => {
    await wait(restoreInPlace(cluster, () => new SnapshotReader('file', file()), how));
    await cluster.startAll();
  };
}

/** Returns the branch that a guarded transaction took, as the store has recorded it. */
async function branchOf({ kv }: Keys, guard: CompareInit): Promise<string> {
  const txn = kv.txn().if(guard).do(op.put('branch', 'do')).else(op.put('branch', 'else'));
  await wait(txn.commit());
  return textOf((await wait(kv.get('branch')))?.value ?? Buffer.of());
}

function follow(watch: Watcher): { batches: WatchBatch[]; error?: unknown } {
  const seen: { batches: WatchBatch[]; error?: unknown } = { batches: [] };
  const run = async (): Promise<void> => {
    for await (const batch of watch) seen.batches.push(batch);
  };
  run().catch((error) => Object.assign(seen, { error }));
  return seen;
}

function join(client: Client, name: string, run: (cell: OwnedResource) => unknown) {
  const options = { name, session: () => client.lease.session(TTL_SECONDS), onError: () => {} };
  return wait(client.ownership.group('cells').join(options, run));
}

describe.each([
  ['a new cluster ID', false],
  ['the same cluster ID', true],
])('after a restore with %s', (_, isRepeated) => {
  /** Two restores of one snapshot give the same cluster ID. */
  async function saveForClients(): ReturnType<typeof save> {
    const restore = await save();
    if (isRepeated) await restore();
    return restore;
  }

  it('watches fail and caches drop undone values, even if their revisions are issued again', async () => {
    const admin = await start();
    await wait(admin.kv.put('config/limit', 'good'));
    const restore = await saveForClients();
    const client = connect('reader', { pipelining: true }).namespace('config/');
    const cache = await wait(client.cache(''));
    const seen = follow((await wait(client.snapshotThenWatch(''))).watch);
    const values: (string | undefined)[] = [];
    cache.onChange((changes) => values.push(...changes.map(({ kv }) => kv && textOf(kv.value))));
    const bad = await wait(admin.kv.put('config/limit', 'bad'));
    await until(() => values.length === 1);
    cluster.machine('reader').freeze();
    await restore();
    expect((await wait(admin.kv.put('config/limit', 'new'))).revision).toBe(bad.revision);
    cluster.machine('reader').thaw();
    await until(() => values.length === 3);
    expect(values).toEqual(['bad', undefined, 'new']);
    expect([seen.batches.length, seen.error]).toEqual([1, expect.any(WatchRestoredError)]);
    await wait(admin.kv.put('config/limit', 'later'));
    await until(() => values.at(-1) === 'later');
  });

  it('a watch fails if its cluster stops right after the first event', async () => {
    const admin = await start();
    const restore = await saveForClients();
    const { revision } = await wait(admin.kv.put('k', 'undone'));
    const events = connect('reader').watch.key('k', { startRevision: revision })[Symbol.asyncIterator]();
    await wait(events.next().then(() => cluster.names.map((name) => cluster.crash(name))));
    await restore();
    await expect(wait(events.next())).rejects.toThrow(WatchRestoredError);
  });

  it('the guard of a paused owner fails although the next owner has the same token', async () => {
    await wait((await start()).ownership.group('cells').add(['north']));
    const restore = await saveForClients();
    const cells: OwnedResource[] = [];
    const [old, next] = [connect('old'), connect('next')];
    await join(old, 'old', (cell) => cells.push(cell));
    await until(() => cells.length === 1);
    cluster.machine('old').freeze();
    await restore();
    await join(next, 'next', (cell) => cells.push(cell));
    await until(() => cells.length === 2);
    const [stale, current] = cells as [OwnedResource, OwnedResource];
    expect(stale.token).toBe(current.token);
    // The old owner's client has not noticed anything yet, so only the server can refuse its guard.
    expect([await branchOf(next, stale.guard()), stale.signal.aborted]).toEqual(['else', false]);
    expect(await branchOf(next, current.guard())).toBe('do');
    cluster.machine('old').thaw();
    await until(() => stale.signal.aborted);
    expect(await branchOf(old, stale.guard())).toBe('else');
    expect([stale.signal.reason.message, current.held]).toEqual([RESTORED, true]);
  });

  it('an idle client writes, watches and opens a session as if nothing had happened', async () => {
    const client = await start();
    const restore = await saveForClients();
    await wait((await wait(client.lease.session())).close());
    await restore();
    const watch = client.watch.key('k');
    const seen = follow(watch);
    await wait(watch.ready);
    await wait(client.kv.put('k', 'v'));
    await until(() => seen.batches.length === 1);
    await wait((await wait(client.lease.session())).close());
    await restore();
    const session = await wait(client.lease.session());
    await cluster.world.advance(100);
    expect([session.alive, await wait(client.lease.list())]).toEqual([true, [session.lease]]);
  });
});

it('ends sessions and revokes their leases, so that released locks and claims do not return', async () => {
  const client = await start({ partitions: 2 });
  const session = await wait(client.lease.session(TTL_SECONDS, { guarded: true, graceMs: 60_000 }));
  const keys = client.namespace('app/');
  const leader = await wait(keys.election.campaign('leader', 'a', session));
  const queue = keys.queue.open('jobs');
  await wait(queue.enqueue('job'));
  const job = await wait(queue.claim(session));
  const restore = await save();
  await wait(leader.resign());
  await wait(job.ack());
  cluster.machine('app').freeze();
  await restore();
  const other = connect('other');
  expect(await branchOf(other, when.held({ key: `app/${textOf(leader.key)}`, token: leader.token }))).toBe('do');
  for (const guard of [leader.guard(), when.held(leader), job.guard()])
    expect(await branchOf(other, guard)).toBe('else');
  await expect(wait(other.atomically((tx) => job.ackIn(tx)))).rejects.toThrow('belongs to another cluster');
  cluster.machine('app').thaw();
  await until(() => session.signal.aborted);
  expect(session.signal.reason.message).toBe(RESTORED);
  const again = await wait(queue.claim(await wait(client.lease.session())));
  expect([again.id, await wait(keys.election.leader('leader'))]).toEqual([job.id, undefined]);
  expect(await wait(client.lease.list())).not.toContain(session.lease);
});

it('gives no worker an older token after a restore that bumps the revision', async () => {
  const client = await start();
  await wait(client.ownership.group('cells').add(['north', 'south']));
  const fence = new Fence();
  const accepted: number[] = [];
  let started = 0;
  const run = ({ id, token }: OwnedResource): void => {
    started++;
    fence.check(id, token);
    accepted.push(token);
  };
  const first = await join(client, 'first', run);
  await until(() => first.owned.length === 2);
  const restore = await save();
  const second = await join(client, 'second', run);
  await until(() => second.owned.length === 1);
  await wait(second.leave());
  await until(() => first.owned.length === 2);
  await restore({ bumpRevision: 1_000, markCompacted: true });
  await until(() => accepted.filter((token) => token > 1_000).length === 2);
  expect([started, first.owned.length]).toEqual([accepted.length, 2]);
});

it('notices a forced new cluster, but not a restart', async () => {
  const config = { forceNewCluster: false };
  const client = await start(config);
  const session = await wait(client.lease.session(TTL_SECONDS));
  const lock = await wait(client.lock.acquire('lock', session));
  for (const [isForced, branch] of [
    [false, 'do'],
    [true, 'else'],
  ] as const) {
    cluster.crash('n1');
    config.forceNewCluster = isForced;
    await cluster.startAll();
    await cluster.world.advance(1_000);
    expect([await branchOf(client, lock.guard()), session.signal.aborted]).toEqual([branch, isForced]);
  }
});

it('refuses malformed metadata, and a request that names any other history', async () => {
  await start();
  const connection = cluster.connection('raw');
  const put = (names: string) =>
    wait(connection.unary(KVService.put, { key: Buffer.of(1) }, 'write', { metadata: { [INCARNATION]: names } }));
  const own = `${cluster.node('n1')?.services.clusterId.toString(16)}-0`;
  await expect(put('x')).rejects.toThrow('hexkeep-incarnation is malformed');
  await expect(put(`${own},1-0`)).rejects.toThrow('was made for another cluster');
  expect((await put(own)).header?.revision).toBe(2);
});

it.each([
  ['lost nothing', false],
  ['was forced', true],
])('a client that moves to a standby whose promotion %s', async (_, force) => {
  const scene = new StandbyScene(1);
  cluster = scene.source;
  await cluster.startAll();
  await scene.startAll();
  let prefix = 'n';
  const environment = simEnvironment(cluster.machine('app').runtime(), (endpoint) => prefix + endpoint.slice(1));
  const client = connect('app', { environment });
  const session = await wait(client.lease.session(TTL_SECONDS));
  const lock = await wait(client.lock.acquire('lock', session));
  const seen = follow(client.watch.key('branch'));
  await scene.reaches(lock.token);
  // The client's watch reaches the standby while that is still following.
  prefix = 's';
  for (const name of cluster.names) {
    cluster.crash(name);
    await cluster.startAll();
  }
  await cluster.world.advance(3_000);
  expect([await wait(client.kv.get('branch')), session.alive]).toEqual([undefined, true]);
  await scene.promote({ force });
  await cluster.world.advance(1_000);
  expect([session.alive, seen.error]).toEqual(force ? [false, expect.any(WatchRestoredError)] : [true, undefined]);
  expect(await branchOf(client, lock.guard())).toBe(force ? 'else' : 'do');
  await cluster.world.advance(1_000);
  expect(seen.batches).toHaveLength(force ? 0 : 1);
});
