// Tests that every kind of client command is rejected if it was authorized before the last loss of permissions, that
// is, if its fence is too low (U6).

import { expect, it } from 'vitest';
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  TxnRequest,
} from '../../proto/gen/rpc.js';
import { EMPTY } from '../../proto/wire.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { encodeCheck } from './apply/authorization.js';
import { encodeGrant, encodeLeaseLives, encodeOwnedGrant } from './format/command.js';
import { NO_END } from './format/key-range.js';
import { CommandKind } from './state-machine-types.js';

const FENCE = 9;
const LEASE = 7n;
const STUB = { id: 8n, grantIndex: 1 };
const key = Buffer.from('k');
const grant = { ID: 1n, TTL: 5 };
const permitted = [{ start: '', end: NO_END }];

it.each<[keyof typeof CommandKind, Uint8Array]>([
  ['put', PutRequest.encode({ key })],
  ['deleteRange', DeleteRangeRequest.encode({ key })],
  ['txn', TxnRequest.encode({ success: [{ requestDeleteRange: { key } }] })],
  ['leaseGrant', LeaseGrantRequest.encode(grant)],
  ['leaseGrantExact', encodeGrant(grant)],
  ['leaseGrantOwned', encodeOwnedGrant(grant, { name: 'alice', revision: 3 })],
  ['leaseRevoke', LeaseRevokeRequest.encode({ ID: LEASE })],
  ['leaseRevokeChecked', encodeCheck({ id: LEASE, grantIndex: 1, version: 0, permitted })],
  ['leaseCloseStub', encodeCheck({ ...STUB, version: 1, permitted })],
])('U6: %s is rejected if it was authorized before a loss of permissions', async (kind, payload) => {
  const replica = await Replica.on();
  await replica.run(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: LEASE, TTL: 5 }));
  await replica.run(CommandKind.leaseStub, encodeLeaseLives([STUB]));
  await replica.run(CommandKind.put, PutRequest.encode({ key, lease: LEASE }));
  await replica.run(CommandKind.raiseFence, EMPTY, 0, FENCE);
  const { revision } = replica.store;

  const stale = await replica.run(CommandKind[kind], payload, 0, FENCE - 1);
  expect(stale.error?.message).toBe('etcdserver: revision of auth store is old');
  expect(replica.store.revision).toBe(revision);
  expect((await replica.run(CommandKind[kind], payload, 0, FENCE)).error).toBeUndefined();
});
