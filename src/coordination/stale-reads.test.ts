// Locks and elections whose reads are overtaken by a compaction, or by their own watch.

import { expect, it, vi } from 'vitest';
import { DeleteRangeRequest, PutRequest } from '../../proto/gen/rpc.js';
import { Coordinated, track } from '../../test/support/fakes/coordination.js';
import { FakeCluster } from '../../test/support/fakes/group.js';
import { exclusive } from '../lock-queue/candidate.js';
import { CommandKind } from '../mvcc/state-machine-types.js';

const NAME = Buffer.from('n');
const never = new AbortController().signal;

/** Lease 1 holds the name, and the next read finds its revision compacted. */
async function beforeCompaction(): Promise<Coordinated> {
  const node = new Coordinated([1n, 2n]);
  const { store, cluster } = node;
  await node.done(node.elections.campaign(NAME, 1n, NAME, never));
  vi.spyOn(store, 'rangeAt').mockImplementationOnce(async (request, revision) => {
    await cluster.leader.group.propose(CommandKind.put, PutRequest.encode({ key: Buffer.from('other') }));
    store.compact(store.revision);
    return store.rangeAt(request, revision);
  });
  return node;
}

it('Leader reads again if its revision is compacted', async () => {
  const node = await beforeCompaction();
  const { error, value } = await node.done(node.elections.leader(NAME));
  expect(error).toBeUndefined();
  expect(value).toMatchObject({ kv: { lease: 1n }, revision: 3 });
});

it('a try-lock reads again if its revision is compacted', async () => {
  const node = await beforeCompaction();
  const tried = node.kinds.acquire({ name: NAME, lease: 2n, admission: exclusive, onlyTry: true }, never);
  expect(await node.done(tried)).toEqual({ settled: true, value: undefined, error: undefined });
});

it('a waiter gets the lock if its watch is ahead of the local replica, as after that has moved here', async () => {
  const cluster = new FakeCluster(2);
  const [local, remote] = [cluster.members[0]!, cluster.members[1]!];
  const node = new Coordinated([1n, 2n], cluster, remote);
  const held = await node.done(node.locks.lock(NAME, 1n, never));
  const waiter = track(node.locks.lock(NAME, 2n, never));
  await node.settle();
  local.applyPaused = true;
  await node.done(remote.group.propose(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: held.value!.key })));
  local.applyPaused = false;
  local.applyAll();
  await cluster.scheduler.advance(100);
  expect(String(waiter.value?.key)).toBe('n/2');
});
