import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LevelBatch, NativeBatches } from './level-batch.js';
import type { Db } from './pinned.js';
import { StoreWrites } from './write-order.js';

let db: Db;
let batch: () => LevelBatch;
const b = (text: string): Buffer => Buffer.from(text);
const content = async (): Promise<string[]> => (await db.iterator().all()).map((entry) => entry.join('='));

beforeEach(async () => {
  db = new ClassicLevel(mkdtempSync(join(tmpdir(), 'level-batch-')), {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
  });
  await db.open();
  const [natives, writes] = [new NativeBatches(db), new StoreWrites(async () => {})];
  batch = () => new LevelBatch(natives, writes, true, (write) => write());
});

afterEach(async () => {
  await db.close();
  rmSync(db.location, { recursive: true });
});

it('copies keys and values when they are added', async () => {
  const [one, bytes] = [batch(), b('a')];
  one.put(bytes, bytes);
  one.put(bytes.fill('b'), bytes);
  bytes.fill('c');
  await one.write({ sync: false });
  expect(await content()).toEqual(['a=a', 'b=b']);
});

it('reuses a native batch without its earlier records', async () => {
  const created = vi.spyOn(db as unknown as { _chainedBatch(): unknown }, '_chainedBatch');
  const [first, second] = [batch(), batch()];
  first.put(b('a'), b('1'));
  await first.write({ sync: true });
  await db.del(b('a'));
  second.put(b('b'), b('2'));
  await second.write({ sync: false });
  expect(await content()).toEqual(['b=2']);
  expect(created).toHaveBeenCalledTimes(1);
});

it('finishes a write that began before the database was closed, and rejects a later one', async () => {
  const [early, late] = [batch(), batch()];
  early.put(b('a'), b('1'));
  late.put(b('b'), b('2'));
  await Promise.all([early.write({ sync: false }), db.close()]);
  await expect(late.write({ sync: false })).rejects.toThrow('stopped');
  await db.open();
  expect(await content()).toEqual(['a=1']);
});
