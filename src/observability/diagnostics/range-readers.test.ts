import { expect, it } from 'vitest';
import { KVService, RangeRequest } from '../../../proto/gen/rpc.js';
import { CallRecord } from '../../rpc/call-record.js';
import { type MethodInfo, methodInfo } from '../../server/method-info.js';
import { RangeReaders, READERS_MAX } from './range-readers.js';

const MiB = 2 ** 20;

function setUp() {
  const clock = { nowMs: 0, monotonicMs: (): number => clock.nowMs };
  const readers = new RangeReaders(clock);
  const read = (peer: string, key: string, bytes: number): void => {
    const call = new CallRecord(KVService.range, { peer, commonName: undefined, metadata: new Map() }, 0);
    call.request = { ...RangeRequest.empty(), key: Buffer.from(key) };
    call.responseBytes = bytes;
    readers.completed(call, methodInfo(KVService.range) as MethodInfo<unknown>);
  };
  return { clock, readers, read };
}

it('adds up the large responses to one host, and forgets them after a minute', () => {
  const { clock, readers, read } = setUp();
  read('a:1', 'large', 9 * MiB);
  read('b:1', 'small', MiB - 1);
  clock.nowMs = 40_000;
  read('a:2', 'other', 2 * MiB);
  expect(readers.recent()).toMatchObject([
    { address: 'a:1', key: Buffer.from('large'), ranges: 2, bytes: 11 * MiB, largestBytes: 9 * MiB },
  ]);
  clock.nowMs = 61_000;
  expect(readers.recent()).toMatchObject([{ ranges: 1 }]);
  clock.nowMs = 200_000;
  expect(readers.recent()).toEqual([]);
});

it('is bounded, and keeps the heaviest caller', () => {
  const { readers, read } = setUp();
  for (let i = 0; i < 1_000; i++) read(`host${i}:1`, 'k'.repeat(10_000), i === 500 ? 50 * MiB : MiB);
  const recent = readers.recent();
  expect([recent.length, recent[0]?.address, recent[0]?.key.length]).toEqual([READERS_MAX, 'host500:1', 256]);
});
