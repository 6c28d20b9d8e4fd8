import { expect, it } from 'vitest';
import type { Entry } from '../raft/raft-types.js';
import { entriesIn, RecordKind, RecordWriter } from './log-records.js';

it('does not return entries that a later record of the same batch has replaced', () => {
  const writer = new RecordWriter();
  const write = (first: number, last: number, term: number, kind: RecordKind): void => {
    const entries: Entry[] = [];
    for (let index = first; index <= last; index++) entries.push({ index, term, type: 0, data: Buffer.alloc(3) });
    writer.entries(7, entries, 0, entries.length, kind);
  };
  write(5, 9, 1, RecordKind.entries);
  write(8, 8, 2, RecordKind.entries);
  write(2, 4, 1, RecordKind.moved);
  const found = (from: number): string =>
    entriesIn(writer.data, 7, from, 100)
      .map(({ index, term }) => `${index}.${term}`)
      .join(' ');
  expect([2, 5, 7, 8, 10].map(found)).toEqual(['2.1 3.1 4.1', '5.1 6.1 7.1', '7.1', '8.2', '']);
});
