import { afterEach, expect, it, vi } from 'vitest';
import { FakeCluster } from '../../test/support/fakes/group.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { Attacher } from './attacher.js';
import { HomeCalls } from './calls.js';
import { ATTACHED } from './lease-messages.js';

const usual = { ...limits };
afterEach(() => {
  Object.assign(limits, usual);
  vi.restoreAllMocks();
});

it('asks a remote partition again about the leases that its full cache has dropped, and counts them', async () => {
  Object.assign(limits, { acceptedLeasesMax: 2 });
  const { router, host } = new FakeCluster().leader;
  const ask = vi.spyOn(HomeCalls.prototype, 'ask').mockResolvedValue(ATTACHED);
  const attacher = new Attacher(router, host.runtime);
  const group = { isHere: false } as GroupHandle;
  for (const id of [1n, 2n, 1n, 3n, 1n])
    await attacher.attempt([{ group, leases: [id] }], 1_000, async () => ({ error: undefined }));
  expect(ask.mock.calls.map(([, id]) => id)).toEqual([1n, 2n, 3n, 1n]);
  expect(attacher.evictions).toBe(2);
});
