// Commands that delete a few large values in a state whose keys are small on average.

import { afterEach, expect, it } from 'vitest';
import { DeleteRangeRequest, LeaseRevokeRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { TxnName, TxnOutcome, TxnState } from '../../proto/gen/txn.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { limits } from '../limits.js';
import { encodeGrant } from './format/command.js';
import { CommandKind, type MvccEvent, previousOf } from './state-machine-types.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const VALUE = Buffer.alloc(10_000, 'v');
const KEYS = Array.from({ length: 20 }, (_, i) => Buffer.from(`file/${10 + i}`));
const FILES = { key: Buffer.from('file/'), rangeEnd: Buffer.from('file0') };
const SMALL_KEYS = 400;

/** `events` are those that commands announce at once, instead of leaving them to a sweep. */
async function restarted(): Promise<{ replica: Replica; events: MvccEvent[] }> {
  Object.assign(limits, { massDeletionBytes: 2.5 * VALUE.length });
  const first = await Replica.on(new MemoryState());
  await first.run(CommandKind.leaseGrantExact, encodeGrant({ ID: 7n, TTL: 60 }));
  const small = Array.from({ length: SMALL_KEYS }, (_, i) => ({ requestPut: { key: Buffer.from(`small/${i}`) } }));
  const large = KEYS.map((key) => ({ requestPut: { key, value: VALUE, lease: 7n } }));
  await first.run(CommandKind.txn, TxnRequest.encode({ success: [...small, ...large] }));
  const replica = await Replica.on(first.state);
  const events: MvccEvent[] = [];
  replica.store.onEvents((all) => all.isPart || events.push(...all.events));
  return { replica, events };
}

it.each([
  ['a range deletion', CommandKind.deleteRange, DeleteRangeRequest.encode(FILES)],
  ['a transaction', CommandKind.txn, TxnRequest.encode({ success: [{ requestDeleteRange: FILES }] })],
  ['a revocation', CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: 7n })],
])('%s leaves large values to a sweep', async (_, kind, payload) => {
  const { replica, events } = await restarted();
  await replica.run(kind, payload);
  const [deletion] = await replica.store.history(3, 3, 1e9, true);
  expect(deletion?.events.map(({ prev }) => `${prev?.key} ${prev?.value}`)).toEqual(
    KEYS.map((key) => `${key} ${VALUE}`),
  );
  expect([events.length, replica.store.keyCount]).toEqual([0, SMALL_KEYS]);
});

it.each([true, false])('listed changes hold only the first replaced values (deletions: %s)', async (deleted) => {
  const { replica, events } = await restarted();
  const name = { ...TxnName.empty(), number: 1 };
  const changes = KEYS.map((key) => ({ key, deleted }));
  await replica.run(CommandKind.txnPrepare, TxnName.encode(name));
  await replica.run(CommandKind.txnCommit, TxnOutcome.encode({ name, state: TxnState.COMMITTED, changes }), 20);
  expect(events.filter(({ prev }) => prev?.value.length).length).toBe(3);
  if (deleted) expect(replica.state.files.blocksRead).toBe(3);
  expect(events.map((event) => `${previousOf(event)?.value}`)).toEqual(KEYS.map(() => `${VALUE}`));
});
