// The tests that every backup target must pass.

import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { MissingObjectError, type ObjectStore } from '../../../src/runtime/object-store.js';

const { signal } = new AbortController();
const MiB = 1024 * 1024;

async function read(store: ObjectStore, key: string): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of store.get(key, signal)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** `create` returns an empty store. */
export function objectStoreCompliance(create: () => ObjectStore): void {
  it('stores, lists and removes objects', async () => {
    const store = create();
    expect(await store.list('', signal)).toEqual([]);
    await store.put('a/log/1', [Buffer.from('on'), Buffer.from('e')], signal);
    await store.put('ab/2', [Buffer.from('second')], signal);
    expect(String(await read(store, 'a/log/1'))).toBe('one');
    expect(await store.list('a/', signal)).toEqual([{ key: 'a/log/1', bytes: 3 }]);
    await store.remove('a/log/1', signal);
    await store.remove('a/log/1', signal);
    expect(await store.list('', signal)).toEqual([{ key: 'ab/2', bytes: 6 }]);
    await expect(read(store, 'a/log/1')).rejects.toThrow(MissingObjectError);
  });

  it('shows a large object only when it is complete', async () => {
    const store = create();
    const chunk = randomBytes(3 * MiB + 1);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (let i = 0; i < 6; i++) yield chunk;
      expect(await store.list('', signal)).toEqual([]);
    }
    await store.put('large', chunks(), signal);
    expect((await read(store, 'large')).equals(Buffer.concat(Array(6).fill(chunk)))).toBe(true);
  });

  it('stores nothing if the source fails or the upload is cancelled', async () => {
    const store = create();
    const failure = new Error('the source failed');
    function* failing(): Generator<Uint8Array> {
      yield Buffer.alloc(9 * MiB);
      throw failure;
    }
    await expect(store.put('failed', failing(), signal)).rejects.toBe(failure);
    const cancel = new AbortController();
    function* cancelled(): Generator<Uint8Array> {
      yield Buffer.alloc(9 * MiB);
      cancel.abort(failure);
    }
    await expect(store.put('cancelled', cancelled(), cancel.signal)).rejects.toBe(failure);
    expect(await store.list('', signal)).toEqual([]);
  });
}
