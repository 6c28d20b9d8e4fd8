// Random HPACK header blocks, many of them almost valid.

import { expect } from 'vitest';
import { HEADER_BLOCK_BYTES_MAX } from '../../src/net/http2/frames.js';
import { HpackDecoder, HpackError } from '../../src/net/http2/hpack.js';
import { HeadReader, type RequestHead, readHead } from '../../src/net/listener/request-headers.js';
import type { Random } from '../../src/runtime/ports.js';

const NAMES = [':method', ':path', ':scheme', 'te', 'content-type', 'a', 'grpc-timeout', 'content-length', ''];
const VALUES = ['POST', '/t.S/Echo', 'http', 'trailers', 'application/grpc', '5', '1S', 'é', ''];

const oneOf = <T>(random: Random, values: readonly T[]): T => values[random.below(values.length)] as T;

/** Encodes a string literal, occasionally with a wrong length or a false Huffman flag. */
function text(random: Random, value: string): Buffer {
  const bytes = Buffer.from(value, 'latin1');
  const length = random.below(200) === 0 ? random.below(300) : bytes.length;
  const huffman = random.below(200) === 0 ? 0x80 : 0;
  return Buffer.concat([Buffer.from(length < 127 ? [length | huffman] : [127 | huffman, length - 127]), bytes]);
}

function field(random: Random): Buffer {
  if (random.below(60) === 0) return Buffer.from([random.below(256), random.below(256)]);
  switch (random.below(6)) {
    case 0:
    case 1:
      return Buffer.from([0x80 | (1 + random.below(random.below(9) === 0 ? 65 : 61))]);
    case 2:
      return Buffer.concat([Buffer.from([0x41 + random.below(61)]), text(random, oneOf(random, VALUES))]);
    default: {
      const kind = oneOf(random, [0x40, 0x10, 0x00]);
      return Buffer.concat([
        Buffer.from([kind]),
        text(random, oneOf(random, NAMES)),
        text(random, oneOf(random, VALUES)),
      ]);
    }
  }
}

function outcome(read: () => RequestHead | undefined): RequestHead | undefined | string {
  try {
    return read();
  } catch (error) {
    // Any other error would be uncaught in the server.
    if (!(error instanceof HpackError)) throw error;
    return error.message;
  }
}

/** Checks that caching earlier blocks does not change the result, and that an invalid block throws only HpackError. */
export function readBlocks(random: Random): void {
  const reader = new HeadReader(new Map());
  const decoder = new HpackDecoder(HEADER_BLOCK_BYTES_MAX);
  const blocks = Array.from({ length: 6 }, () => {
    const resized = random.below(6) === 0 ? [Buffer.from([0x20 | random.below(31)])] : [];
    return Buffer.concat([...resized, ...Array.from({ length: random.below(8) }, () => field(random))]);
  });
  for (let n = 0; n < 20; n++) {
    const block = oneOf(random, blocks);
    const expected = outcome(() => {
      const headers = decoder.decode(block);
      return headers && readHead(headers, new Map());
    });
    expect(outcome(() => reader.read(block))).toEqual(expected);
    // A decoding error closes the connection.
    if (typeof expected === 'string') return;
  }
}
