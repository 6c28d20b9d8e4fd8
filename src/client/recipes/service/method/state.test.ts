import { expect, it } from 'vitest';
import { Codec, typed } from '../../../collection/codec.js';
import type { Kv } from '../../../kv/kv.js';
import { StmAttempt } from '../../../stm/stm.js';
import { Layout } from '../../ownership/layout.js';
import { Memory } from '../reads/memory.js';
import { changeOf } from '../stored/entry.js';
import { keysOf } from '../stored/keys.js';
import { CellCollection } from './state.js';
import { StateUse } from './state-use.js';

const keys = keysOf(new Layout('cells'), 'north');
const codec = new Codec(`${keys.state}free/`, typed<number>());

it.each([
  [10_000, 1],
  [16, 2 ** 20],
])('a cell with %i values of %i bytes takes no more until one is deleted', (length, bytes) => {
  const stored = { value: Buffer.alloc(bytes), createRevision: 1, modRevision: 1, version: 1, lease: 0n };
  const kvs = Array.from({ length }, (_, id) => ({ ...stored, key: Buffer.from(codec.keyOf(String(id))) }));
  const memory = Memory.of(keys, kvs.map(changeOf), 1);
  const free = new CellCollection(new StmAttempt({} as Kv, {}), memory, codec, new StateUse(memory));
  expect(() => free.put('new', 1)).toThrow('the state of "north" would exceed 10000 values or 16 MiB');
  free.put('1', 7);
  free.delete('0');
  free.put('new', 8);
  expect([free.get('1'), free.get('new'), free.size]).toEqual([7, 8, length]);
  expect([free.delete('new'), free.delete('new')]).toEqual([true, false]);
});
