import { crc32 as zlibCrc32 } from 'node:zlib';

// An older Node.js would refuse a named import of crc32c without naming the release that has it.
const zlib = process.getBuiltinModule('node:zlib');

// Without this check, the first call would fail while a store is read, where the failure could pass for damage.
if (!('crc32c' in zlib)) throw new Error('Hexkeep needs Node.js 26.14 or later, which has zlib.crc32c');

/**
 * The CRC-32 of `data`, continued from `initial`. For an empty buffer, Node's function may return 0 instead of `initial`,
 * depending on how the buffer was allocated and used.
 */
export const crc32 = (data: string | Uint8Array, initial = 0): number =>
  data.length === 0 ? initial : zlibCrc32(data, initial);

/** The CRC-32C of `data`, continued from `initial`. LevelDB and etcd use it. Node's types do not declare it yet. */
export const crc32c = zlib.crc32c as (data: Uint8Array, initial?: number) => number;
