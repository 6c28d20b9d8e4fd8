import { expect, it } from 'vitest';
import type { ChangeBatchInit } from '../../../proto/gen/changes.js';
import { EventType } from '../../../proto/gen/kv.js';
import { CompactionRequest, LeaseGrantRequest, LeaseRevokeRequest, PutRequest } from '../../../proto/gen/rpc.js';
import { UserTable } from '../../../proto/gen/users.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { encodePieces, encodeSource, encodeStep } from '../format/standby-commands.js';
import { CommandKind } from '../state-machine-types.js';

const PUT = PutRequest.encode({ key: Buffer.from('own') });

const put = (key: string, modRevision: number, more = {}) => ({
  kv: { key: Buffer.from(key), value: Buffer.from('v'), modRevision, createRevision: modRevision, version: 1, ...more },
});
const deletion = (key: string, modRevision: number) => ({
  type: EventType.DELETE,
  kv: { key: Buffer.from(key), modRevision },
});
const errorOf = async (replica: Replica, kind: CommandKind, payload: Uint8Array): Promise<string | undefined> =>
  (await replica.run(kind, payload)).error?.message;
const send = (replica: Replica, batch: ChangeBatchInit, step = replica.store.standby.step) =>
  errorOf(replica, CommandKind.standbyChanges, encodePieces(step, batch, 1 << 20)[0] as Buffer);

async function following(): Promise<Replica> {
  const replica = await Replica.on();
  await replica.run(CommandKind.standbyBegin, encodeSource(0xabn));
  await replica.run(CommandKind.standbyLoaded, encodeStep(0, 0));
  return replica;
}

it('copies revisions, history, leases and the compaction revision', async () => {
  const replica = await following();
  const { store } = replica;
  const events = [put('a', 2), put('b', 5, { lease: 7n }), deletion('a', 5)];
  expect(await send(replica, { after: 1, revision: 6, events, leases: [{ ID: 7n, ttl: 30 }] })).toBeUndefined();
  expect([store.revision, store.keyCount, store.lease(7n)?.ttlSeconds]).toEqual([6, 1, 30]);
  const history = await store.history(1, 6, 100, true);
  expect(history.map(({ revision, events }) => [revision, events.map(({ type }) => type)])).toEqual([
    [2, ['put']],
    [5, ['put', 'delete']],
  ]);
  await send(replica, { after: 6, revision: 6, leases: [{ ID: 7n, ttl: 40 }], compactRevision: 5 });
  expect([store.lease(7n)?.ttlSeconds, store.leaseKeys(7n).map(String), store.compactRevision]).toEqual([40, ['b'], 5]);
  await send(replica, { after: 6, revision: 7, events: [deletion('b', 7)], hasAllLeases: true });
  expect([store.lease(7n), store.keyCount]).toEqual([undefined, 0]);
});

it('rejects a gap, a repeated batch and events out of order', async () => {
  const replica = await following();
  await send(replica, { after: 1, revision: 1, leases: [{ ID: 7n, ttl: 30 }] });
  expect(await send(replica, { after: 1, revision: 1, endedLeases: [7n] }, 0)).toMatch(
    /it has number 0, and the next is 1/,
  );
  expect(await send(replica, { after: 2, revision: 3, events: [put('a', 3)] })).toMatch(
    /from revision 2 to 3, and this cluster is at 1/,
  );
  expect(await send(replica, { after: 1, revision: 3, events: [put('a', 3), put('b', 2)] })).toMatch(/order/);
  expect([replica.store.revision, replica.store.keyCount, replica.store.lease(7n)?.id]).toEqual([1, 0, 7n]);
});

it('applies a batch of several pieces at once, even across a restart', async () => {
  const replica = await following();
  const piecesOf = (key: string) => encodePieces(0, { after: 1, revision: 2, events: [put(key, 2), put('z', 2)] }, 16);
  const [pieces, others] = [piecesOf('a'), piecesOf('b')];
  await replica.run(CommandKind.standbyChanges, others[0] as Buffer);
  for (const piece of pieces.slice(0, -1)) await replica.run(CommandKind.standbyChanges, piece);
  expect(replica.store.keyCount).toBe(0);
  const restarted = await Replica.on(replica.state);
  expect(await errorOf(restarted, CommandKind.standbyChanges, others.at(-1) as Buffer)).toMatch(/out of order/);
  expect(await errorOf(restarted, CommandKind.standbyChanges, pieces.at(-1) as Buffer)).toBeUndefined();
  expect([restarted.store.keyCount, restarted.store.current('a')?.kv.modRevision]).toEqual([2, 2]);
});

it('is read-only until it is promoted, and takes no changes afterwards', async () => {
  const replica = await following();
  for (const [kind, payload] of [
    [CommandKind.put, PUT],
    [CommandKind.compact, CompactionRequest.encode({ revision: 1 })],
    [CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: 1n, TTL: 5 })],
    [CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: 1n })],
  ] as const)
    expect(await errorOf(replica, kind, payload)).toMatch(/read-only/);
  for (const revision of [100, 200])
    expect(await errorOf(replica, CommandKind.standbyPromote, encodeStep(0, revision))).toBeUndefined();
  expect((await replica.run(CommandKind.put, PUT)).revision).toBe(101);
  expect(await send(replica, { after: 101, revision: 102 })).toMatch(/promoted/);
  await replica.run(CommandKind.standbyBegin, encodeSource(0xabn));
  expect(replica.store.standby.isReadOnly).toBe(false);
});

it('refuses a cluster with data, another source, and promotion during the first load', async () => {
  const [used, loading] = [await Replica.on(), await Replica.on()];
  await used.run(CommandKind.put, PUT);
  expect(await errorOf(used, CommandKind.standbyBegin, encodeSource(1n))).toMatch(/data of its own/);
  await loading.run(CommandKind.standbyBegin, encodeSource(1n));
  expect(await errorOf(loading, CommandKind.standbyBegin, encodeSource(2n))).toMatch(
    /a standby of cluster 1, but its source's URLs lead to cluster 2/,
  );
  expect(await errorOf(loading, CommandKind.standbyPromote, encodeStep(0, 0))).toMatch(/first load/);
});

it('keeps a lease that has ended for as long as keys refer to it', async () => {
  const replica = await following();
  await send(replica, { after: 1, revision: 2, events: [put('a', 2, { lease: 7n })] });
  expect([replica.store.lease(7n)?.revoking, replica.store.leaseKeys(7n).length]).toEqual([true, 1]);
  await send(replica, { after: 2, revision: 3, events: [deletion('a', 3)] });
  expect(replica.store.lease(7n)).toBeUndefined();
});

it('applies a key migration only where the rest of the history is missing', async () => {
  const replica = await following();
  const [left, arrived] = [
    (key: string) => ({ ...deletion(key, 5), came: 5 }),
    (key: string, modRevision: number) => ({ ...put(key, modRevision), came: 5 }),
  ];
  const events = [put('both', 2), put('gone', 3), left('both'), left('gone'), arrived('both', 2), arrived('new', 4)];
  expect(await send(replica, { after: 1, revision: 5, events })).toBeUndefined();
  const { store } = replica;
  expect(['both', 'gone', 'new'].map((key) => store.current(key)?.kv.modRevision)).toEqual([2, undefined, 4]);
  expect((await store.history(1, 5, 100, true)).map(({ revision }) => revision)).toEqual([2, 3]);
});

it('keeps tokens valid when users are copied again, unless the password has changed', async () => {
  const replica = await following();
  const { users } = replica.store;
  const copy = async (password: string, secret: string) => {
    const table = {
      revision: 5,
      enabled: true,
      secret: Buffer.from(secret),
      users: [{ name: 'u', password, since: 5 }],
    };
    await send(replica, { after: 1, revision: 1, users: UserTable.decode(UserTable.encode(table)) });
    return { revision: users.revision, since: users.users.get('u')?.since, secret: String(Buffer.from(users.secret)) };
  };
  const first = await copy('old', 'first');
  expect(await copy('old', 'second')).toEqual(first);
  const changed = await copy('new', 'third');
  expect(changed).toEqual({ revision: first.revision + 1, since: first.revision + 1, secret: 'first' });
  expect(await copy('new', 'fourth')).toEqual(changed);
});

it('refuses a source that has been recovered under the same cluster ID', async () => {
  const replica = await Replica.on();
  for (const payload of [encodeSource(0n), encodeSource(1n, 5n), encodeSource(0n)])
    expect(await errorOf(replica, CommandKind.standbyBegin, payload)).toBeUndefined();
  expect(await errorOf(replica, CommandKind.standbyBegin, encodeSource(1n, 6n))).toMatch(/recovered/);
});
