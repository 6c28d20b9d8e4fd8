// Tests a key that is put and deleted in one transaction, by sibling nested transactions.

import { describe, expect, it, onTestFinished } from 'vitest';
import {
  CompactionRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  TxnRequest,
} from '../../proto/gen/rpc.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { limits } from '../limits.js';
import { CommandKind, type MvccEvent } from './state-machine-types.js';

const KEY = Buffer.from('k');
const LEASE = 7n;

const nested = (...requests: readonly object[]): Uint8Array =>
  TxnRequest.encode({ success: requests.map((op) => ({ requestTxn: { success: [op] } })) });
const COMES_AND_GOES = nested(
  { requestPut: { key: KEY, value: Buffer.from('new'), lease: LEASE } },
  { requestDeleteRange: { key: KEY } },
);
const put = (value: string): Uint8Array => PutRequest.encode({ key: KEY, value: Buffer.from(value) });

async function open(): Promise<Replica> {
  const replica = await Replica.on();
  await replica.run(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: LEASE, TTL: 60 }));
  return replica;
}

describe('a key that is put and deleted in one transaction', () => {
  it('is attached to no lease afterwards, so a later put of it survives the revocation', async () => {
    const replica = await open();
    const { store } = replica;
    await replica.run(CommandKind.txn, COMES_AND_GOES);
    expect([store.current('k'), store.leaseKeys(LEASE)]).toEqual([null, []]);
    await replica.run(CommandKind.put, put('of somebody else'));
    await replica.run(CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: LEASE }));
    expect(store.current('k')?.kv.value.toString()).toBe('of somebody else');
  });

  it('is counted once, whether or not it existed before', async () => {
    for (const before of [[], ['old']]) {
      const replica = await open();
      const { store } = replica;
      for (const value of before) await replica.run(CommandKind.put, put(value));
      await replica.run(CommandKind.txn, COMES_AND_GOES);
      expect([store.keyCount, store.sizeInUseBytes]).toEqual([0, 0]);
    }
  });

  it('does not make a large deletion hold its other keys in memory', async () => {
    const { massDeletionKeys } = limits;
    onTestFinished(() => void Object.assign(limits, { massDeletionKeys }));
    Object.assign(limits, { massDeletionKeys: 1 });
    const replica = await open();
    const { store } = replica;
    const success = [...'ijlm'].map((name) => ({ requestPut: { key: Buffer.from(name) } }));
    await replica.run(CommandKind.txn, TxnRequest.encode({ success }));
    const listed: string[] = [];
    store.onEvents(({ events }) => listed.push(events.map(({ kv }) => kv.key).join('')));
    const all = { key: Buffer.from('a'), rangeEnd: Buffer.from('z') };
    await replica.run(CommandKind.txn, nested({ requestPut: { key: KEY } }, { requestDeleteRange: all }));
    const [{ events = [] } = {}] = await store.history(3, 3, 99, false);
    expect(events.map(({ type, kv }) => `${type === 'put' ? '+' : '-'}${kv.key}`).join('')).toBe('+k-i-j-k-l-m');
    expect(listed).toEqual(['kk', 'ij', 'lm']);
  });

  it('has the same events in history as listeners received, and leaves no history after a compaction', async () => {
    const replica = await open();
    const { store } = replica;
    const announced: (readonly MvccEvent[])[] = [];
    store.onEvents(({ events }) => announced.push(events));
    await replica.run(CommandKind.put, put('old'));
    await replica.run(CommandKind.txn, COMES_AND_GOES);
    const at = store.revision;
    const told = async (): Promise<unknown> => (await store.history(at, at, 10, true))[0]?.events;
    expect(await told()).toEqual(announced[1]?.map((event) => ({ ...event, replaced: undefined })));
    expect(announced[1]?.map(({ replaced }) => replaced?.value.toString())).toEqual([undefined, 'new']);
    expect(announced[1]?.map(({ prev }) => prev?.value.toString())).toEqual(['old', 'old']);
    const compact = async (revision: number): Promise<void> => {
      const { response } = await replica.run(CommandKind.compact, CompactionRequest.encode({ revision }));
      if (response.kind === 'compact') await response.physical;
    };
    await compact(at);
    expect(await told()).toEqual(announced[1]?.map((event) => ({ ...event, prev: undefined, replaced: undefined })));
    await replica.run(CommandKind.put, put('next'));
    await compact(at + 1);
    const { sizeBytes } = store;
    const fresh = await open();
    await fresh.run(CommandKind.put, put('next'));
    expect(sizeBytes).toBe(fresh.store.sizeBytes);
  });
});
