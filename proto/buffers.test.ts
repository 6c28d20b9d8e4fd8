import { expect, it } from 'vitest';
import { BufferPool, SLAB_BYTES, unpooled } from './buffers.js';

it('an unpooled copy has memory of exactly its length', () => {
  const copy = unpooled(Buffer.from('a key').subarray(2));
  expect([String(copy), copy.buffer.byteLength]).toEqual(['key', 3]);
});

it('the copies of a pool do not overlap, and fill their slabs', () => {
  const pool = new BufferPool();
  const given = Array.from({ length: 250 }, (_, i) => Buffer.alloc(i % 50 === 0 ? SLAB_BYTES + i : i, i));
  const copies = given.map((bytes) => pool.copy(bytes));
  expect(copies).toEqual(given);
  const retained = [...new Set(copies.map(({ buffer }) => buffer))].reduce((sum, slab) => sum + slab.byteLength, 0);
  expect(retained).toBeLessThan(Buffer.concat(given).length + SLAB_BYTES);
});
