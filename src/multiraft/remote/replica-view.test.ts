import { expect, it } from 'vitest';
import { PutRequest } from '../../../proto/gen/rpc.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { errors } from '../../errors.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { atLeader, localOrRemote, ReplicaView } from './replica-view.js';

const GONE = errors.replicaGone().message;

async function open() {
  const replica = await Replica.on();
  const { store, state } = replica;
  const put = () => replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('k') }));
  await put();
  const group = { store, isHere: true, leadership: { term: 1, leader: 2n, isLeader: false, ready: false } };
  /** Replaces the state: index 0 discards the replica, and any other index installs a snapshot. */
  const replaceState = async (index: number): Promise<void> => {
    await store.suspend();
    await state.replace().finish({ index, term: 1 });
    await store.reload();
  };
  return { group, put, replaceState };
}

it('fails once its replica was discarded, also after another one has arrived', async () => {
  const { group, put, replaceState } = await open();
  const view = ReplicaView.of(group);
  expect(view?.store.keyCount).toBe(1);
  await replaceState(0);
  await put();
  expect(() => view?.store).toThrow(GONE);
  expect(ReplicaView.of(group)?.store.keyCount).toBe(1);
});

it('outlives a snapshot, which only moves the state forward', async () => {
  const { group, replaceState } = await open();
  const view = ReplicaView.of(group);
  await replaceState(9);
  expect(view?.store.appliedIndex).toBe(9);
});

it('exists only for an active replica that has applied what the caller has seen', async () => {
  const { group } = await open();
  const wanted = [{ index: 1, revision: 2, routingRank: 1 }, { index: 2 }, { revision: 3 }, { routingRank: 2 }];
  expect(wanted.map((applied) => ReplicaView.of(group, applied) !== undefined)).toEqual([true, false, false, false]);
  group.isHere = false;
  expect(ReplicaView.of(group)).toBeUndefined();
  group.leadership.isLeader = true;
  expect(ReplicaView.of(group)?.isGone).toBe(false);
});

it('a read falls back to the leader, or the next leader, if the replica is discarded meanwhile', async () => {
  const { group, put, replaceState } = await open();
  const count = () => replaceState(0).then(() => group.store.keyCount);
  expect(await localOrRemote(ReplicaView.of(group), count, async () => 1)).toBe(1);
  await put();
  await expect(atLeader(group, count)).rejects.toThrow(errors.leaderChanged().message);
});
