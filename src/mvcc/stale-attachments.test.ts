// Earlier releases could leave a key attached to a lease that it no longer has. Replicas choose for themselves whether
// to sweep a deletion, so both ways must treat such a key alike.

import { afterEach, expect, it } from 'vitest';
import { LeaseGrantRequest, PutRequest } from '../../proto/gen/rpc.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { limits } from '../limits.js';
import { encodeLeaseIds } from './format/command.js';
import { attachmentKey } from './format/state-records.js';
import { CommandKind } from './state-machine-types.js';
import { ATTACHED } from './tables/lease-table.js';

const KEY = Buffer.from('k');
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

/** Expires leases of a key that has two. Resolves to the revision, and to whether the key is visible at the response. */
async function expire(massDeletionKeys: number, ids: readonly bigint[]): Promise<[number, boolean]> {
  Object.assign(limits, { massDeletionKeys });
  const before = await Replica.on();
  for (const ID of [1n, 2n]) await before.run(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID, TTL: 60 }));
  await before.run(CommandKind.put, PutRequest.encode({ key: KEY, lease: 2n }));
  const batch = before.state.batch();
  batch.put(attachmentKey(1n, KEY), ATTACHED);
  await before.state.write(batch);
  const replica = await Replica.on(before.state);
  let isVisible = true;
  replica.store.onApplied(() => {
    isVisible = replica.store.current('k') !== null;
  });
  await replica.run(CommandKind.leaseExpire, encodeLeaseIds(ids));
  return [replica.store.revision, isVisible];
}

it.each([[[1n]], [[1n, 2n]]])('deletes a key with a stale attachment alike in a sweep (%#)', async (ids) => {
  expect(await expire(0, ids)).toEqual(await expire(100, ids));
});
