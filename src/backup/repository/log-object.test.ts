import { describe, expect, it } from 'vitest';
import { decodeLogObject, encodeLogObject } from './log-object.js';

async function all(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const out: Uint8Array[] = [];
  for await (const chunk of chunks) out.push(chunk);
  return out;
}

async function* inChunks(file: Buffer): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < file.length; at += 7) yield file.subarray(at, at + 7);
}

const BATCHES = [Buffer.from('first'), Buffer.alloc(0), Buffer.from('third')];
const encoded = async (): Promise<Buffer> => Buffer.concat(await all(encodeLogObject('key', BATCHES)));
const read = (file: Buffer, key = 'key') => all(decodeLogObject('path', key, BATCHES.length, inChunks(file)));

describe('a log object', () => {
  it('returns its batches', async () => {
    expect(await read(await encoded())).toEqual(BATCHES);
  });

  it('is rejected if it is truncated or has a flipped bit anywhere', async () => {
    const file = await encoded();
    for (let at = 0; at < file.length; at++) {
      await expect(read(file.subarray(0, at))).rejects.toThrow('the file is truncated');
      const flipped = Buffer.from(file);
      flipped[at] = (file[at] as number) ^ 4;
      await expect(read(flipped)).rejects.toThrow(/checksum does not match|not a log object|has format/);
    }
  });

  it('is rejected under another name, with extra data, or in a newer format', async () => {
    const file = await encoded();
    await expect(read(file, 'other')).rejects.toThrow('belongs to another backup');
    await expect(read(Buffer.concat([file, file]))).rejects.toThrow('unexpected data');
    file.writeUInt32LE(2, 16);
    await expect(read(file)).rejects.toThrow('path has format 2, this version reads 1');
  });
});
