// A put without a lease takes a fast path that bypasses WriteTxn. The results must be the same.

import { expect, it } from 'vitest';
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  type PutRequestInit,
  TxnRequest,
} from '../../proto/gen/rpc.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { CommandKind } from './state-machine-types.js';

const LEASE = 7n;
const key = Buffer.from('k');
const value = Buffer.from('v');

it('a put has the same effect alone as inside a transaction', async () => {
  const [alone, within] = [await Replica.on(), await Replica.on()];
  for (const replica of [alone, within])
    await replica.run(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: LEASE, TTL: 60 }));
  const puts: PutRequestInit[] = [
    { key, ignoreLease: true },
    { key, value },
    { key, value, prevKv: true },
    { key, value, lease: LEASE },
    { key, value, ignoreLease: true },
    { key, ignoreValue: true, lease: LEASE },
    { key, ignoreValue: true },
    { key, value, lease: LEASE },
    { key, value },
  ];
  for (const [i, put] of puts.entries()) {
    const one = await alone.run(CommandKind.put, PutRequest.encode(put));
    const other = await within.run(CommandKind.txn, TxnRequest.encode({ success: [{ requestPut: put }] }));
    const responses = other.response.kind === 'txn' ? other.response.txn.responses : [];
    const before = one.response.kind === 'put' ? one.response.put.prevKv : undefined;
    expect([one.error?.message, before], `put ${i}`).toEqual([other.error?.message, responses[0]?.responsePut?.prevKv]);
    const [kept, expected] = [alone, within].map(({ store }) => [store.current('k'), store.leaseKeys(LEASE)]);
    expect(kept, `put ${i}`).toEqual(expected);
  }
});

it('the key of an event does not keep the previous value in memory', async () => {
  const replica = await Replica.on();
  const large = Buffer.alloc(1024 * 1024);
  const held: number[] = [];
  replica.store.onEvents(({ events }) => {
    for (const { kv } of events) held.push(kv.key.buffer.byteLength);
  });
  for (const [kind, payload] of [
    [CommandKind.put, PutRequest.encode({ key, value })],
    [CommandKind.deleteRange, DeleteRangeRequest.encode({ key })],
  ] as const) {
    await replica.run(CommandKind.put, PutRequest.encode({ key, value: large }));
    await (await replica.store.frozen()).close();
    await replica.run(kind, payload);
  }
  expect(held.map((bytes) => bytes < large.length)).toEqual([true, true, true, true]);
});
