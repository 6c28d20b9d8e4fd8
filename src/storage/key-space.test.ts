import { crc32 } from 'node:zlib';
import { expect, it } from 'vitest';
import type { StoreBatch } from '../runtime/ports.js';
import { KeySpace } from './key-space.js';

it.each([0, 1, 64, 65, 1_020, 1_021, 70_000])('stores %i bytes after the CRC-32 of key and value', (length) => {
  const bytes = (step: number): Buffer => Buffer.from(Array.from({ length }, (_, i) => (i * step + 200) & 0xff));
  const [name, value] = [bytes(7), bytes(13)];
  const records: Buffer[] = [];
  const put: StoreBatch['put'] = (key, stored) => void records.push(Buffer.from(key), Buffer.from(stored));
  const space = new KeySpace(3, 9);
  space.put({ put } as StoreBatch, name, value);
  const [key, stored] = records as [Buffer, Buffer];
  expect(key.equals(space.key(name))).toBe(true);
  expect(stored.readUInt32LE(0)).toBe(crc32(Buffer.concat([key, value])));
  expect(space.verified(name, stored)?.equals(value)).toBe(true);
  expect(new KeySpace(3, 10).verified(name, stored)).toBeUndefined();
});
