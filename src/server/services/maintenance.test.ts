import { crc32 } from 'node:zlib';
import { expect, it, vi } from 'vitest';
import { MaintenanceService } from '../../../proto/gen/rpc.js';
import { FakeCaller } from '../../../test/support/fakes/call.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { createApi } from '../api.js';
import { createMethods } from '../methods.js';
import { hashOfAll } from './maintenance.js';

const of = (hashes: Record<number, number>): number =>
  hashOfAll(Object.entries(hashes).map(([id, hash]) => ({ id: Number(id), hash })));

it('the combined hash does not depend on which empty partitions a member includes', () => {
  expect(of({ 1: 7, 2: 0, 3: 0, 4: 0 })).toBe(of({ 1: 7 }));
  expect(of({ 1: 0, 2: 7, 3: 0, 4: 9 })).toBe(of({ 2: 7, 4: 9 }));
  expect(of({ 1: 0, 2: 0 })).toBe(of({ 2: 0 }));
});

it('the combined hash depends on which partition holds the data', () => {
  expect(of({ 1: 7, 2: 9 })).toBe(crc32(Buffer.from([7, 0, 0, 0, 9, 0, 0, 0])));
  expect(of({ 1: 7 })).not.toBe(of({ 2: 7 }));
});

it.each([
  ['finished defragmentation', () => Promise.resolve()],
  ['defragmentation failed', () => Promise.reject(new Error('no space left on device'))],
])('logs "%s" although the caller has given up', async (message, outcome) => {
  const node = await FakeNode.create();
  const lines: unknown[] = [];
  const log = (_: unknown, line: unknown): void => void lines.push(line);
  const { runtime } = node.services;
  const logger = Object.assign(Object.create(runtime.logger), { info: log, warn: log });
  const call = new FakeCaller(createMethods(createApi({ ...node.services, runtime: { ...runtime, logger } })));
  let finish = (): void => {};
  vi.spyOn(node.store, 'defragment').mockReturnValue(new Promise<void>((resolve) => (finish = resolve)).then(outcome));
  const request = call.cancellable(MaintenanceService.defragment.path, {});
  request.cancel();
  await expect(request.result).rejects.toThrow('canceled');
  expect(lines).toEqual(['starting defragmentation']);
  finish();
  await vi.waitFor(() => expect(lines).toEqual(['starting defragmentation', message]), LONG_WAIT);
});

it('defragments a partition that is no longer in use, but none that never was', async () => {
  const node = await FakeNode.create();
  const defragmented: number[] = [];
  const groupOf = (appliedIndex: number): unknown => ({
    store: { appliedIndex, defragment: async () => void defragmented.push(appliedIndex) },
  });
  vi.spyOn(node.store, 'defragment').mockResolvedValue();
  const call = new FakeCaller(createMethods(createApi(node.services)));
  const { router } = node.services;
  expect(router.inUse).toHaveLength(1);
  Object.assign(router, { groups: [...router.groups, groupOf(7), groupOf(0)] });
  await call.cancellable(MaintenanceService.defragment.path, {}).result;
  expect(defragmented).toEqual([7]);
});
