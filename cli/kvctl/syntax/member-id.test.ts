import { expect, test } from 'vitest';
import type { Context } from '../context.js';
import { fromUtf8 } from '../text.js';
import { resolveMemberId } from './member-id.js';

const names = { 1: 'node1', 2: 'db1', 3: 'twin', 4: 'twin', 5: '', 6: '1', 7: 'zürich' };
const members = Object.entries(names).map(([id, name]) => ({ ID: BigInt(id), name, peerURLs: [`http://h${id}:2380`] }));
const resolve = (argument: string): Promise<bigint> =>
  resolveMemberId({ ask: async () => ({ members }) } as unknown as Context, fromUtf8(argument));

test.each([
  ['node1', 1n],
  ['db1', 2n],
  ['zürich', 7n],
  ['5', 5n],
  ['0000000000000001', 1n],
  ['FFFFFFFFFFFFFFFF', 2n ** 64n - 1n],
  ['999', 0x999n],
])('%s is member %i', async (argument, id) => {
  expect(await resolve(argument)).toBe(id);
});

test.each([
  ['twin', '"twin" matches 2 members; use one of these IDs: 0000000000000003 (http://h3:2380), 0000000000000004'],
  ['1', '"1" matches 2 members'],
  ['nobody', 'no member has the name or ID "nobody"; members: "node1", "db1", "twin", "twin", 5,'],
  ['', 'no member has the name or ID ""'],
  ['10000000000000000', 'no member has the name or ID'],
])('%j is refused', async (argument, message) => {
  await expect(resolve(argument)).rejects.toThrow(message);
});
