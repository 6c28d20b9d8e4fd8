// Commands with many deletions, which together exceed the keys that are deleted at once.

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { type RequestOpInit, TxnRequest } from '../../proto/gen/rpc.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { limits } from '../limits.js';
import { encodeGrant, encodeLeaseIds } from './format/command.js';
import { KeyIndex } from './state/key-index.js';
import { PendingDeletions } from './state/pending-deletions.js';
import { CommandKind } from './state-machine-types.js';

const GROUPS = Array.from({ length: 40 }, (_, i) => 10 + i);
const usual = { ...limits };
beforeEach(() => void Object.assign(limits, { massDeletionKeys: 32 }));
afterEach(() => {
  Object.assign(limits, usual);
  vi.restoreAllMocks();
});

const keysOf = (group: number, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${group}/${10 + i}`);

const txn = (replica: Replica, success: RequestOpInit[]): Promise<unknown> =>
  replica.run(CommandKind.txn, TxnRequest.encode({ success }));

const deletePrefixes = (replica: Replica): Promise<unknown> =>
  txn(
    replica,
    GROUPS.map((group) => ({
      requestDeleteRange: { key: Buffer.from(`${group}/`), rangeEnd: Buffer.from(`${group}0`) },
    })),
  );

const expireLeases = (replica: Replica): Promise<unknown> =>
  replica.run(CommandKind.leaseExpire, encodeLeaseIds(GROUPS.map(BigInt)));

/** Gives each group a prefix and a lease with `count` keys, and deletes them. Resolves to the number of sweeps. */
async function sweepsOf(count: number, deleteAll: (replica: Replica) => Promise<unknown>): Promise<number> {
  const replica = await Replica.on();
  const { store } = replica;
  for (const group of GROUPS)
    await replica.run(CommandKind.leaseGrantExact, encodeGrant({ ID: BigInt(group), TTL: 60 }));
  const putsOf = (group: number): RequestOpInit[] =>
    keysOf(group, count).map((key) => ({ requestPut: { key: Buffer.from(key), lease: BigInt(group) } }));
  await txn(replica, GROUPS.flatMap(putsOf));
  const { revision } = store;
  const ended = vi.spyOn(PendingDeletions.prototype, 'withoutOldest');
  await deleteAll(replica);
  await store.massDeletion;
  const history = await store.history(revision + 1, store.revision, 1e9, false);
  const deleted = history.flatMap(({ events }) => events.map(({ kv }) => String(kv.key)));
  expect([store.keyCount, deleted]).toEqual([0, GROUPS.flatMap((group) => keysOf(group, count))]);
  return ended.mock.calls.length;
}

it.each([
  ['prefixes', deletePrefixes],
  ['leases', expireLeases],
])('small %s get no sweeps, and larger ones do once the command has deleted many keys', async (_, deleteAll) => {
  for (const count of [1, 2, limits.sweptKeysMin - 1]) expect(await sweepsOf(count, deleteAll)).toBe(0);
  expect(await sweepsOf(limits.sweptKeysMin, deleteAll)).toBe(GROUPS.length - 2);
});

it('the ranges of one transaction enter and leave the lists of pending deletions together', async () => {
  const spies = [vi.spyOn(PendingDeletions.prototype, 'with'), vi.spyOn(KeyIndex.prototype, 'keepHidden')];
  await sweepsOf(limits.sweptKeysMin, deletePrefixes);
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});
