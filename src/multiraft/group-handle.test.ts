import { expect, it } from 'vitest';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { PeerMethod } from './group-handle.js';

it.each(Object.entries({ PeerMethod, CommandKind }))('%s uses each number once', (_, table) => {
  const numbers: number[] = Object.values(table);
  expect(numbers.filter((number, i) => numbers.indexOf(number) !== i)).toEqual([]);
});
