import { describe, expect, it } from 'vitest';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { seeds } from '../../../test/support/seeds.js';
import type { Random } from '../../runtime/ports.js';
import { type Header, HpackDecoder, HpackError, TABLE_BYTES_DEFAULT } from './hpack.js';

const LIST_BYTES_MAX = 64 * 1024;
const bytes = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex');

describe('HPACK', () => {
  it('decodes the examples of RFC 7541, with and without Huffman codes', () => {
    const expected = [[], [['cache-control', 'no-cache']], [['custom-key', 'custom-value']]].map((last, i) => [
      [':method', 'GET'],
      [':scheme', i === 2 ? 'https' : 'http'],
      [':path', i === 2 ? '/index.html' : '/'],
      [':authority', 'www.example.com'],
      ...last,
    ]);
    for (const blocks of [
      [
        '8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d',
        '8286 84be 5808 6e6f 2d63 6163 6865',
        '8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65',
      ],
      [
        '8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff',
        '8286 84be 5886 a8eb 1064 9cbf',
        '8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf',
      ],
    ]) {
      const decoder = new HpackDecoder(LIST_BYTES_MAX);
      expect(blocks.map((block) => decoder.decode(bytes(block)))).toEqual(expected);
    }
  });

  it('rejects a header list over the size limit, and still decodes the next block', () => {
    const decoder = new HpackDecoder(1_000);
    // One large field is added to the table and then referenced many times.
    const long = Buffer.concat([bytes('4001 61 7f 49'), Buffer.alloc(200, 'v')]);
    expect(decoder.decode(Buffer.concat([long, Buffer.alloc(60_000, 0xbe)]))).toBeUndefined();
    expect(decoder.decode(bytes('be'))).toEqual([['a', 'v'.repeat(200)]]);
  });

  it('keeps its table in sync with a randomized encoder', () => {
    for (const seed of seeds(200)) {
      const random = seeded(seed);
      const encoder = new AnyEncoder(random);
      const decoder = new HpackDecoder(LIST_BYTES_MAX);
      for (let i = 0; i < 30; i++) {
        const headers = Array.from({ length: random.below(6) }, () => anyHeader(random));
        expect(decoder.decode(encoder.encode(headers)), `seed ${seed}, block ${i}`).toEqual(headers);
      }
    }
  });

  it('either decodes arbitrary input or throws HpackError', () => {
    for (const seed of seeds(300)) {
      const random = seeded(seed);
      const encoder = new AnyEncoder(random);
      const decoder = new HpackDecoder(LIST_BYTES_MAX);
      try {
        for (let i = 0; i < 20; i++) {
          const block = encoder.encode([anyHeader(random), anyHeader(random)]);
          for (let n = random.below(3); n > 0; n--) block[random.below(block.length)] = random.below(256);
          decoder.decode(block.subarray(0, random.below(8) === 0 ? random.below(block.length) : undefined));
        }
      } catch (error) {
        expect(error, `seed ${seed}`).toBeInstanceOf(HpackError);
      }
    }
  });
});

/** Draws from few names and values so that they repeat. Some headers are larger than a small table. */
function anyHeader(random: Random): Header {
  return [`n${random.below(12)}`, 'v'.repeat(random.below(10) === 0 ? 5_000 : random.below(9) * random.below(40))];
}

/** An encoder that picks randomly among all representations except Huffman coding. */
class AnyEncoder {
  readonly #random: Random;
  #table: Header[] = [];
  #tableBytesMax = TABLE_BYTES_DEFAULT;

  constructor(random: Random) {
    this.#random = random;
  }

  encode(headers: readonly Header[]): Buffer {
    const out: number[] = [];
    for (let n = this.#random.below(8) - 5; n > 0; n--) {
      this.#tableBytesMax = this.#random.below(TABLE_BYTES_DEFAULT + 1);
      this.#evict();
      integer(out, 5, 0x20, this.#tableBytesMax);
    }
    for (const header of headers) this.#field(out, header);
    return Buffer.from(out);
  }

  #field(out: number[], header: Header): void {
    const [name, value] = header;
    const whole = this.#table.findIndex((entry) => entry[0] === name && entry[1] === value);
    if (whole >= 0 && this.#random.below(4) > 0) {
      integer(out, 7, 0x80, 62 + whole);
      return;
    }
    const named = this.#random.below(2) === 0 ? -1 : this.#table.findIndex((entry) => entry[0] === name);
    const enters = this.#random.below(3) > 0;
    const form = this.#random.below(2) === 0 ? 0x00 : 0x10;
    integer(out, enters ? 6 : 4, enters ? 0x40 : form, named < 0 ? 0 : 62 + named);
    if (named < 0) text(out, name);
    text(out, value);
    if (!enters) return;
    this.#table.unshift(header);
    this.#evict();
  }

  /** Evicts the oldest entries until the rest fit (RFC 7541, section 4.4). */
  #evict(): void {
    let size = 0;
    const kept = this.#table.findIndex(([name, value]) => {
      size += name.length + value.length + 32;
      return size > this.#tableBytesMax;
    });
    if (kept >= 0) this.#table = this.#table.slice(0, kept);
  }
}

function text(out: number[], value: string): void {
  integer(out, 7, 0, value.length);
  for (const byte of Buffer.from(value)) out.push(byte);
}

function integer(out: number[], prefixBits: number, first: number, value: number): void {
  const max = 2 ** prefixBits - 1;
  if (value < max) {
    out.push(first | value);
    return;
  }
  out.push(first | max);
  let rest = value - max;
  for (; rest >= 128; rest >>>= 7) out.push((rest & 127) | 128);
  out.push(rest);
}
