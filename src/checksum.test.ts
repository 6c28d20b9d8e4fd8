import { expect, it } from 'vitest';
import { crc32 } from './checksum.js';

it('continues a checksum, also over an empty buffer without memory', () => {
  const first = crc32('1234');
  const continued = crc32(new Uint8Array(new ArrayBuffer(0)), first);
  expect([continued, crc32(Buffer.from('56789'), continued)]).toEqual([first, 0xcbf43926]);
});
