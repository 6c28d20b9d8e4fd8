// The audit log names the keys that leases, locks and elections delete, with one partition and with several.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { createApi } from '../../../src/server/api.js';
import { Audit } from '../../../src/server/audit/audit.js';
import { createMethods } from '../../../src/server/methods.js';
import { FakeCaller } from '../../support/fakes/call.js';

const PUT = '/etcdserverpb.KV/Put';
const GRANT = '/etcdserverpb.Lease/LeaseGrant';
const REVOKE = '/etcdserverpb.Lease/LeaseRevoke';
const KEYS = Array.from({ length: 8 }, (_, i) => `k${i}`);
const b = (text: string): Buffer => Buffer.from(text);

interface Entry {
  readonly commonName?: string;
  readonly method: string;
  readonly target?: { readonly ID?: string; readonly lease?: string };
  readonly deleted?: readonly { readonly key: string; readonly count?: number }[];
}

/** Requests go to the first member. */
async function started(nodes: number, partitions: number, filter = '') {
  const cluster = new SimCluster(3, nodes, { partitions, replicationFactor: 3, gatherLeaders: false });
  await cluster.startAll();
  const logs: Entry[][] = [];
  const [caller] = cluster.names.map((name) => {
    const services = cluster.node(name)?.services as NodeServices;
    const log: Entry[] = [];
    logs.push(log);
    const file = { write: (line: string) => log.push(JSON.parse(line)), written: 0, lost: 0, close: async () => {} };
    return new FakeCaller(createMethods(createApi(services, new Audit(services, file, filter))));
  }) as [FakeCaller];
  const call = (path: string, request: object) => cluster.world.wait(caller.unary(path, request), 20_000);
  const pass = (ms: number) => cluster.world.advance(ms);
  return { cluster, caller, call, pass, logs, log: logs[0] as Entry[] };
}

/** Formats every logged deletion as `user method lease key`. */
const deletions = (log: readonly Entry[]): string[] =>
  log
    .flatMap(({ commonName = '-', method, target, deleted = [] }) =>
      deleted.map(({ key }) => `${commonName} ${method} ${target?.ID} ${key}`),
    )
    .sort();

describe.each([
  [1, 1],
  [3, 4],
])('with %i members and %i partitions', (nodes, partitions) => {
  it('a revocation logs, once, the keys that were attached at that moment', async () => {
    const { cluster, caller, call, pass, log, logs } = await started(nodes, partitions);
    await call(GRANT, { ID: 10n, TTL: 600 });
    for (const key of [...KEYS, 'detached']) await call(PUT, { key: b(key), lease: 10n });
    await call(PUT, { key: b('detached') });
    await cluster.world.wait(Promise.allSettled([1, 2].map(() => caller.unary(REVOKE, { ID: 10n }))), 20_000);
    await pass(1_000);
    expect(deletions(log)).toEqual(KEYS.map((key) => `client ${REVOKE} a ${key}`));
    for (const other of logs.slice(1)) expect(deletions(other)).toEqual(KEYS.map((key) => `- LeaseEnd a ${key}`));

    // When the same ID is granted again and expires, the expiry is not attributed to the earlier revoker.
    log.length = 0;
    await call(GRANT, { ID: 10n, TTL: 3 });
    for (const key of KEYS) await call(PUT, { key: b(key), lease: 10n });
    await pass(6_000);
    expect(deletions(log)).toEqual(KEYS.map((key) => `- LeaseEnd a ${key}`));
  });

  it('the expiry of a session logs the same lease ID as its grant', async () => {
    const { call, pass, log } = await started(nodes, partitions);
    const { lease } = await call('/hexkeep.v1.Sessions/Grant', { ttlMs: 1_500 });
    await call(PUT, { key: b('k'), lease });
    await pass(4_000);
    expect(log[0]?.target?.lease).toBe(lease.toString(16));
    expect(deletions(log)).toEqual([`- LeaseEnd ${lease.toString(16)} k`]);
  });

  it('an unlock, release or resignation logs its key only if it deleted the key', async () => {
    const { call, log } = await started(nodes, partitions);
    const { ID: lease } = await call(GRANT, { TTL: 600 });
    expect(log[0]?.target?.ID).toBe(lease.toString(16));
    const { key } = await call('/v3lockpb.Lock/Lock', { name: b('lock'), lease });
    const held = await call('/hexkeep.v1.Locks/Acquire', { name: b('other'), lease });
    const { leader } = await call('/v3electionpb.Election/Campaign', { name: b('election'), lease });
    log.length = 0;
    await call('/v3electionpb.Election/Resign', { leader: { ...leader, rev: leader.rev + 1 } });
    for (const [path, request] of [
      ['/v3lockpb.Lock/Unlock', { key }],
      ['/hexkeep.v1.Locks/Release', { key: held.key, token: held.token }],
      ['/v3electionpb.Election/Resign', { leader }],
    ] as const) {
      for (let i = 0; i < 2; i++) await call(path, request);
    }
    const once = (name: Uint8Array) => [[{ key: Buffer.from(name).toString(), count: 1 }], undefined];
    expect(log.map(({ deleted }) => deleted)).toEqual([undefined, ...[key, held.key, leader.key].flatMap(once)]);
  });

  it('two concurrent unlocks do not both claim the deletion', async () => {
    const { cluster, caller, call, log } = await started(nodes, partitions);
    const { ID: lease } = await call(GRANT, { TTL: 600 });
    const { key } = await call('/v3lockpb.Lock/Lock', { name: b('lock'), lease });
    log.length = 0;
    await cluster.world.wait(Promise.all([1, 2].map(() => caller.unary('/v3lockpb.Lock/Unlock', { key }))), 20_000);
    const deleted = log.flatMap((entry) => entry.deleted ?? []);
    expect(deleted[0]?.key).toBe(Buffer.from(key).toString());
    expect(deleted.filter(({ count }) => count !== undefined)).toEqual([]);
  });

  it('a prefix filter selects a revocation by its keys', async () => {
    const { call, pass, log } = await started(nodes, partitions, 'prefix=k1');
    for (const ID of [1n, 2n]) {
      await call(GRANT, { ID, TTL: 600 });
      await call(PUT, { key: b(`k${ID}`), lease: ID });
      await call(REVOKE, { ID });
    }
    await pass(1_000);
    expect(deletions(log)).toEqual([`client ${REVOKE} 1 k1`]);
  });
});

it('some member logs each key, even if the revoking member has no replica of it', async () => {
  const { call, pass, log, logs } = await started(5, 8);
  await pass(60_000);
  const keys = Array.from({ length: 30 }, (_, i) => `k${i}`).sort();
  await call(GRANT, { ID: 10n, TTL: 600 });
  for (const key of keys) await call(PUT, { key: b(key), lease: 10n });
  await call(REVOKE, { ID: 10n });
  await pass(1_000);
  expect(deletions(log).length).toBeLessThan(keys.length);
  const named = deletions(logs.flat()).map((line) => line.split(' ').slice(2).join(' '));
  expect(named.sort()).toEqual(keys.flatMap((key) => Array(3).fill(`a ${key}`)));
});
