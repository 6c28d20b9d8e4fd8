import { expect, it } from 'vitest';
import { crc32, crc32c } from './checksum.js';

it('continues a checksum, also over an empty buffer without memory', () => {
  const first = crc32('1234');
  const continued = crc32(new Uint8Array(new ArrayBuffer(0)), first);
  expect([continued, crc32(Buffer.from('56789'), continued)]).toEqual([first, 0xcbf43926]);
});

it('computes the CRC-32C in parts, of which one is empty', () => {
  const parts = [Buffer.from('1234'), new Uint8Array(new ArrayBuffer(0)), Buffer.from('56789')];
  expect(parts.reduce((sum, part) => crc32c(part, sum), 0)).toBe(0xe3069283);
});
