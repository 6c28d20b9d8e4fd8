import { expect, it } from 'vitest';
import { Rests, SPEEDS } from './rests.js';

const MiB = 2 ** 20;
const BLOCK = [{ kv: { key: Buffer.alloc(100), value: Buffer.alloc(8_092) } }];

/** Reads `bytes` in blocks of a millisecond each, while clients write every `everyMs`. Resolves to the time that this takes. */
async function durationMs(bytes: number, writtenPerMs: number, everyMs = 1): Promise<number> {
  const list = { addedBytes: 0 };
  let nowMs = 0;
  const pass = (ms: number): void => {
    nowMs += ms;
    list.addedBytes = Math.floor(nowMs / everyMs) * everyMs * writtenPerMs;
  };
  const rests = new Rests(list, { rest: async () => pass(20) }, SPEEDS.removal);
  for (let read = 0; read < bytes; read += 8_192) {
    pass(1);
    await rests.after(BLOCK);
  }
  return nowMs;
}

it('never rests without writes, during short work, or when the writes are nearly as fast as the work', async () => {
  expect(await durationMs(64 * MiB, 0)).toBe(8_192);
  expect(await durationMs(MiB / 2, 500)).toBe(64);
  expect(await durationMs(64 * MiB, 3_000)).toBe(8_192);
});

it.each([1, 10, 20])('rests most of the time beside writes every %i ms, but stays ahead of them', async (everyMs) => {
  const ms = await durationMs(64 * MiB, 500, everyMs);
  expect(ms).toBeGreaterThan(2.5 * 8_192);
  expect(SPEEDS.removal * 500 * ms).toBeLessThan(64 * MiB);
});

it('loses little time to rare writes', async () => {
  expect(await durationMs(64 * MiB, 1, 200)).toBeLessThan(1.2 * 8_192);
});
