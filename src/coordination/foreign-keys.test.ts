import { expect, it, onTestFinished, vi } from 'vitest';
import { Coordinated, track } from '../../test/support/fakes/coordination.js';

const never = new AbortController().signal;

it('lets a non-candidate key under the prefix block the queue as etcd does, and logs it once per interval', async () => {
  const node = new Coordinated([1n, 2n, 3n]);
  const warn = vi.spyOn(node.cluster.leader.host.runtime.logger, 'warn');
  onTestFinished(() => warn.mockRestore());
  await node.done(node.locks.lock(Buffer.from('plain'), 1n, never));
  track(node.locks.lock(Buffer.from('plain'), 2n, never));
  await node.settle();
  expect(warn).not.toHaveBeenCalled();

  node.store.put('job/state', 'new');
  const waiters = [1n, 2n].map((lease) => track(node.locks.lock(Buffer.from('job'), lease, never)));
  await node.settle();
  expect(waiters.map(({ settled }) => settled)).toEqual([false, false]);
  const leader = await node.done(node.elections.leader(Buffer.from('job')));
  expect(leader.value?.kv.key).toEqual(Buffer.from('job/state'));
  // One line is from the Lock service, and one from the Election service.
  expect(warn.mock.calls.map(([fields]) => fields['key'])).toEqual(['"job/state"', '"job/state"']);
});
