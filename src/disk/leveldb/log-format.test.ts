// Tries every position of a record's end around the end of a sector, where random tests seldom put it.

import { expect, it } from 'vitest';
import { crc32c } from '../../checksum.js';
import { encodeRecord, masked, readRecords } from './log-format.js';
import { records } from './manifest.js';

const ENDS = Array.from({ length: 41 }, (_, i) => 492 + i);

/** An unfragmented record of this size, with its header. */
function record(bytes: number): Buffer {
  const data = Buffer.alloc(bytes, 1);
  data.writeUInt16LE(bytes - 7, 4);
  data.writeUInt32LE(masked(crc32c(data.subarray(6))));
  return data;
}

it('a log may end in 16 or more zeros, wherever they begin', () => {
  for (const end of ENDS) {
    for (const following of [8, 600]) {
      for (let at = end - 40; at < end && at + 16 <= end + following; at++) {
        const log = Buffer.concat([record(100), record(end - 100), record(following)]).fill(0, at);
        expect(readRecords(log), `from ${at} of ${end}`).toEqual({ end: 100, fault: 'blank', at: 100 });
      }
    }
  }
});

it('the last sector of a log may be unwritten, however few of its bytes belong to the file', () => {
  for (const end of ENDS.filter((end) => end > 512))
    expect(readRecords(record(end).fill(0, 512)).fault, `${end} bytes`).toBe('blank');
});

it('zeros after a record do not explain a changed byte in it', () => {
  const log = Buffer.concat([record(512).fill(3, 50, 51), Buffer.alloc(600)]);
  expect(readRecords(log).fault).toBe('damage');
});

it('a few zeros at the end of a record are damage, if the rest of their sector was written', () => {
  for (const end of ENDS.filter((end) => end !== 513)) {
    const damaged = record(end).fill(0, end - 1);
    expect(readRecords(damaged).fault, `${end} bytes`).toBe('damage');
    expect(readRecords(Buffer.concat([damaged, record(600)])).fault, `${end} bytes`).toBe('damage');
  }
});

it('appends a record at any distance from the end of a block', () => {
  const edit = Buffer.alloc(77, 5);
  for (let left = 0; left < 100; left++) {
    const first = encodeRecord(Buffer.alloc(32_768 - 7 - left, 1), 0);
    const file = Buffer.concat([first, encodeRecord(edit, first.length)]);
    expect([readRecords(file).end, [...records(file)][1]?.[0]]).toEqual([file.length, edit]);
  }
});
