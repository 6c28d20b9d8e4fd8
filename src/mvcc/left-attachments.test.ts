// Earlier releases could leave keys whose lease is gone. If the ID is granted again, those keys must not belong to the
// new lease, whether or not the member has restarted since.

import { describe, expect, it } from 'vitest';
import { LeaseGrantRequest, LeaseRevokeRequest, PutRequest } from '../../proto/gen/rpc.js';
import { TxnName, TxnOutcome } from '../../proto/gen/txn.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { encodeLeaseLives } from './format/command.js';
import { attachmentKey } from './format/state-records.js';
import { CommandKind } from './state-machine-types.js';
import { ATTACHED } from './tables/lease-table.js';

const KEY = Buffer.from('k');
const LEASE = 7n;
const GRANT = LeaseGrantRequest.encode({ ID: LEASE, TTL: 60 });
const NAME = { term: 1, number: 1 };

/**
 * Applies a log in which a partition deletes a lease while it is prepared for a transaction that attaches a key to that
 * lease.
 */
async function runEarlierLog(replica: Replica): Promise<void> {
  await replica.run(CommandKind.leaseGrant, GRANT);
  const life = encodeLeaseLives([replica.store.lease(LEASE)!]);
  await replica.run(CommandKind.txnPrepare, TxnName.encode(NAME));
  await replica.run(CommandKind.leaseRevoking, life);
  await replica.run(CommandKind.leaseDrop, life);
  const changes = [{ key: KEY, value: Buffer.from('left'), lease: LEASE }];
  await replica.run(CommandKind.txnCommit, TxnOutcome.encode({ name: NAME, changes }), 5);
}

/** Opens a new replica on the disk of `replica`, as a restart would. */
const restarted = (replica: Replica): Promise<Replica> => Replica.on(replica.state, true);

async function revoke(replica: Replica, revision: number): Promise<unknown> {
  await replica.run(CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: LEASE }), revision);
  return replica.store.current('k')?.kv.value.toString();
}

describe('a key whose lease is gone', () => {
  it('is not attached to the next lease with that ID, whether or not the member has restarted', async () => {
    const steady = await Replica.on(new MemoryState(), true);
    await runEarlierLog(steady);
    await steady.run(CommandKind.leaseGrant, GRANT);
    expect(steady.store.leaseKeys(LEASE)).toEqual([]);
    const started = await restarted(steady);
    expect(started.store.leaseKeys(LEASE)).toEqual([]);
    expect(await revoke(started, 9)).toBe('left');
  });

  it.each([CommandKind.leaseGrant, CommandKind.leaseStub])(
    'is not attached to a new lease or stub by a record that an earlier release left on disk (%i)',
    async (kind) => {
      const state = new MemoryState();
      const before = await Replica.on(state, true);
      await before.run(CommandKind.put, PutRequest.encode({ key: KEY, value: Buffer.from('left') }), 5);
      const batch = state.batch();
      batch.put(attachmentKey(LEASE, KEY), ATTACHED);
      await state.commit(batch, { index: 1, term: 1 });
      const upgraded = await restarted(before);
      const life = encodeLeaseLives([{ id: LEASE, grantIndex: 3 }]);
      await upgraded.run(kind, kind === CommandKind.leaseStub ? life : GRANT);
      const again = await restarted(upgraded);
      expect([upgraded, again].map(({ store }) => store.leaseKeys(LEASE))).toEqual([[], []]);
    },
  );

  it('leaves no attachment record if it was deleted without being detached', async () => {
    const before = await Replica.on(new MemoryState(), true);
    await before.run(CommandKind.leaseGrant, GRANT);
    const batch = before.state.batch();
    batch.put(attachmentKey(LEASE, KEY), ATTACHED);
    await before.state.commit(batch, { index: 1, term: 1 });
    const upgraded = await restarted(before);
    await revoke(upgraded, 5);
    await upgraded.run(CommandKind.leaseGrant, GRANT);
    expect((await restarted(upgraded)).store.leaseKeys(LEASE)).toEqual([]);
  });
});
