import { expect, it, vi } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { RangeRequest } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { ownKeysAt } from './key-pages.js';

const KVS = ['a', 'b'].map((key): KeyValue => ({ ...KeyValue.empty(), key: Buffer.from(key) }));

/** Reads a partition whose first attempts fail after one key. */
function readWith(error: Error, failures: number) {
  let attempts = 0;
  const rangeAt = vi.fn<GroupHandle['reader']['rangeAt']>(async (_request, _revision, take) => {
    await take?.(KVS.slice(0, 1));
    if (attempts++ < failures) throw error;
    return { header: undefined, kvs: KVS.slice(1), more: true, count: 3 };
  });
  const group = { reader: { closedRevision: async () => 9, rangeAt } } as unknown as GroupHandle;
  return { rangeAt, page: ownKeysAt({ inUse: [group] }, 7)(RangeRequest.empty()) };
}

it('reads a page again from its start if the member that streamed it has gone', async () => {
  const { rangeAt, page } = readWith(errors.rangeCursorGone(), 1);
  expect(await page).toEqual({ kvs: KVS, more: true });
  expect(rangeAt.mock.calls.map(([, revision]) => revision)).toEqual([7, 7]);
});

it.each([
  ['rangeCursorGone', 5],
  ['compacted', 1],
] as const)('fails with %s at attempt %i', async (name, attempts) => {
  const error = errors[name]();
  const { rangeAt, page } = readWith(error, Number.POSITIVE_INFINITY);
  await expect(page).rejects.toBe(error);
  expect(rangeAt).toHaveBeenCalledTimes(attempts);
});
