import { describe, expect, it } from 'vitest';
import { realRandom } from '../../runtime/real.js';
import { nameOfKey } from './data-keys.js';
import { openFile, sealFile } from './sealed-file.js';

const [KEY, OTHER] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
const TEXTS = ['first', 'second', 'x'.repeat(1_500_000)];

async function* piecesOf(data: Uint8Array, bytes = 100_000): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < data.length; at += bytes) yield data.subarray(at, at + bytes);
}

async function all(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const found: Uint8Array[] = [];
  for await (const piece of pieces) found.push(piece);
  return Buffer.concat(found);
}

async function* texts(): AsyncGenerator<Uint8Array> {
  for (const text of TEXTS) yield Buffer.from(text);
}

const open = (data: Uint8Array, keys?: readonly Uint8Array[]): Promise<Buffer> =>
  all(openFile('FILE', piecesOf(data), keys, realRandom));

describe('an encrypted file', async () => {
  const sealed = await all(sealFile(texts(), KEY, realRandom));

  it('returns its content only with the right key', async () => {
    expect(sealed.includes('second')).toBe(false);
    expect((await open(sealed, [OTHER, KEY])).toString()).toBe(TEXTS.join(''));
    await expect(open(sealed)).rejects.toThrow(
      `FILE is encrypted with the key ${nameOfKey(KEY)}: give --encryption-key-file`,
    );
    await expect(open(sealed, [OTHER])).rejects.toThrow('wrong encryption key: FILE');
  });

  it('is passed through unchanged if it is not encrypted', async () => {
    const plain = Buffer.concat(TEXTS.map((text) => Buffer.from(text)));
    expect((await open(plain, [KEY])).equals(plain)).toBe(true);
    expect((await open(Buffer.from('short'))).toString()).toBe('short');
  });

  it('is rejected if it is damaged, truncated or reordered', async () => {
    const damaged = Buffer.from(sealed);
    damaged[sealed.length >> 1] = (damaged[sealed.length >> 1] as number) ^ 1;
    await expect(open(damaged, [KEY])).rejects.toThrow(/FILE: piece \d is damaged/);
    const lengths = [sealed.readUInt32LE(32) + 4];
    lengths.push(sealed.readUInt32LE(32 + (lengths[0] as number)) + 4);
    const [first = 0, second = 0] = lengths;
    const [head, a, b, rest] = [
      sealed.subarray(0, 32),
      sealed.subarray(32, 32 + first),
      sealed.subarray(32 + first, 32 + first + second),
      sealed.subarray(32 + first + second),
    ];
    await expect(open(Buffer.concat([head, a, b]), [KEY])).rejects.toThrow('FILE: the file is truncated');
    await expect(open(Buffer.concat([head, b, a, rest]), [KEY])).rejects.toThrow('FILE: piece 0 is damaged');
    await expect(open(Buffer.concat([head, a, rest]), [KEY])).rejects.toThrow('FILE: piece 1 is damaged');
  });
});
