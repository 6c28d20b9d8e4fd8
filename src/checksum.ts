import { crc32 as zlibCrc32 } from 'node:zlib';

/**
 * The CRC-32 of `data`, continued from `initial`. For an empty buffer, Node's function may return 0 instead of `initial`,
 * depending on how the buffer was allocated and used.
 */
export const crc32 = (data: string | Uint8Array, initial = 0): number =>
  data.length === 0 ? initial : zlibCrc32(data, initial);
