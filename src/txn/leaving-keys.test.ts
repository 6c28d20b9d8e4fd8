import { afterEach, expect, it, vi } from 'vitest';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../../proto/gen/rpc.js';
import { TxnMove, TxnName } from '../../proto/gen/txn.js';
import { MovingCluster } from '../../test/support/fakes/moving-cluster.js';
import { limits } from '../limits.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { LeavingKeys } from './leaving-keys.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

it('does not move keys that a mass deletion has removed since the read-ahead, although their events are still to come', async () => {
  Object.assign(limits, { massDeletionKeys: 1 });
  const cluster = await MovingCluster.start();
  const keys = await cluster.fill(10);
  const group = cluster.partition(1);
  await group.propose(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: 7n, TTL: 600 }));
  for (const key of keys.slice(1)) await cluster.put(1, key, '1', 7n);
  const { store } = group;
  const onEvents = store.onEvents.bind(store);
  store.onEvents = (listener) => onEvents((batch) => void (batch.isPart || listener(batch)));
  const leaving = new LeavingKeys(group, 3, cluster.scheduler.host().runtime.timers);
  cluster.transactions.movePage = () => new Promise(() => {});
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.advance(100);
  await leaving.answer(TxnMove.encode({}));
  await group.propose(CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: 7n }));
  const name = { term: 9, number: 1 };
  await group.propose(CommandKind.txnPrepare, TxnName.encode(name));
  const page = await leaving.answer(TxnMove.encode({ name }));
  expect(page.keys?.map(({ kv }) => String(kv?.key))).toEqual([keys[0]]);
  cluster.close();
});

it('reads only one page of the keys that were written since the read-ahead', async () => {
  const cluster = await MovingCluster.start();
  const keys = (await cluster.fill(10)).toSorted();
  const group = cluster.partition(1);
  const leaving = new LeavingKeys(group, 3, cluster.scheduler.host().runtime.timers);
  cluster.transactions.movePage = () => new Promise(() => {});
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.advance(100);
  await leaving.answer(TxnMove.encode({}));
  for (const key of keys) await cluster.put(1, key, 'v'.repeat(limits.movePageBytes / 2));
  const name = { term: 9, number: 1 };
  await group.propose(CommandKind.txnPrepare, TxnName.encode(name));
  const current = vi.spyOn(group.store, 'current');
  const page = await leaving.answer(TxnMove.encode({ name }));
  expect([...(page.keys ?? []).map(({ kv }) => kv?.key), page.end].map(String)).toEqual(keys.slice(0, 3));
  expect(current).toHaveBeenCalledTimes(2);
  cluster.close();
});
