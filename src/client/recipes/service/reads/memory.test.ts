import { expect, it } from 'vitest';
import { Layout } from '../../ownership/layout.js';
import { type Change, changeOf } from '../stored/entry.js';
import { keysOf } from '../stored/keys.js';
import { Memory } from './memory.js';

const keys = keysOf(new Layout('cells'), 'north');
const FREE = `${keys.state}free/`;

const put = (key: string, createRevision: number, modRevision = createRevision): Change =>
  changeOf({ key: Buffer.from(key), value: Buffer.from('1'), createRevision, modRevision, version: 1, lease: 0n });
const deletion = (name: string, revision: number): Change => ({ name, entry: undefined, revision });
const idsOf = (memory: Memory): string[] => Array.from(memory.table(FREE).keys(), (name) => name.slice(FREE.length));

it('lists the values by their age, and has no other keys', () => {
  const found = [put(FREE, 5), put(`${FREE}a`, 4), put(`${FREE}b`, 2), put(`${FREE}c`, 3), put(keys.wake, 1)];
  const memory = Memory.of(keys, found, 5);
  expect([idsOf(memory), memory.values]).toEqual([['b', 'c', 'a'], 3]);
  memory.with(put(`${FREE}b`, 2, 6)).with(put(`${FREE}c`, 8));
  expect([idsOf(memory), memory.values]).toEqual([['b', 'a', 'c'], 3]);
  for (const id of ['a', 'b', 'c', 'missing']) memory.with(deletion(FREE + id, 9));
  expect([idsOf(memory), memory.values, memory.bytes]).toEqual([[], 0, 0]);
});

it('has the revision of its read or of its last change', () => {
  const memory = Memory.of(keys, [put(`${FREE}a`, 2)], 5);
  expect(memory.revision).toBe(5);
  expect(memory.with(put(`${FREE}b`, 7)).revision).toBe(7);
  expect(memory.with(deletion(`${FREE}b`, 8)).revision).toBe(8);
});

it('is replaced instead of changed while it is in use', async () => {
  const memory = Memory.of(keys, [put(`${FREE}a`, 2)], 5);
  const next = await memory.unchanged(() => memory.with(put(`${FREE}b`, 6)).with(deletion(`${FREE}a`, 7)));
  expect([idsOf(memory), memory.revision, idsOf(next), next.revision]).toEqual([['a'], 5, ['b'], 7]);
  expect(next.with(put(`${FREE}c`, 8))).toBe(next);
});
