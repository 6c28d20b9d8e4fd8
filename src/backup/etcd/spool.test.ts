import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { fileSpool } from './spool.js';

it('returns its blocks in order, detects wrong data, and closes its file', async () => {
  let stored = Buffer.alloc(0);
  const file = {
    path: 'the spool',
    size: 0,
    append: async (data: Uint8Array) => {
      stored = Buffer.concat([stored, data]);
    },
    read: async (position: number, bytes: number) => stored.subarray(position, position + bytes),
    close: vi.fn(),
  };
  const spool = fileSpool(file);
  const blocks = [Buffer.of(1, 2), Buffer.of(3), Buffer.of(4, 5, 6)];
  for (const block of blocks) await spool.add(block);
  expect(await Readable.from(spool.blocks()).toArray()).toEqual(blocks);
  stored[4] = 0;
  await expect(Readable.from(spool.blocks()).toArray()).rejects.toThrow('a part of a snapshot is damaged');
  await spool.close();
  expect(file.close).toHaveBeenCalledOnce();
});
