import { Registry } from '@prometheus-io/client';
import { beforeEach, expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { MayChange, RevisionEvents } from '../../mvcc/state-machine-types.js';
import { Sources } from '../sources.js';
import { addLockMetrics } from './lock-queues.js';

let registry: Registry;
let emit: (events: RevisionEvents) => void;
let reset: () => void;
let deleteMany: (mayChange: MayChange) => void;
let nowMs: number;
const leadership = { isLeader: true };

beforeEach(() => {
  registry = new Registry();
  nowMs = 0;
  leadership.isLeader = true;
  const store = {
    onEvents: (fn: typeof emit) => (emit = fn),
    onReset: (fn: () => void) => (reset = fn),
    onKeysMoved() {},
    onMassDeletion: (fn: typeof deleteMany) => (deleteMany = fn),
    current: () => null,
  };
  const group = { store, leadership, onMoved() {} } as unknown as GroupHandle;
  addLockMetrics(new Sources(registry), [group], { monotonicMs: () => nowMs, wallMs: () => 0 });
});

function apply(type: 'put' | 'delete', key: string, fields: Partial<KeyValue> = {}): void {
  const kv = { ...KeyValue.empty(), key: Buffer.from(key), ...fields };
  emit({ revision: 1, events: [{ type, sub: 0, kv, prev: undefined }] });
}
const join = (key: string, lease: number, value = ''): void =>
  apply('put', key, { lease: BigInt(lease), version: 1, value: Buffer.from(value) });

async function figures(): Promise<{ waiters: number; admitted: number; seconds: number }> {
  const text = await registry.metrics();
  const value = (name: string) => Number(new RegExp(`^hexkeep_lock_${name} (.*)$`, 'm').exec(text)?.[1]);
  return { waiters: value('waiters'), admitted: value('wait_seconds_count'), seconds: value('wait_seconds_sum') };
}

it('measures a wait until the holder leaves, and not that of a candidate who gives up', async () => {
  for (const lease of [10, 11, 12]) join(`job/${lease.toString(16)}`, lease);
  expect(await figures()).toEqual({ waiters: 2, admitted: 1, seconds: 0 });
  nowMs = 2_000;
  apply('delete', 'job/b');
  expect(await figures()).toEqual({ waiters: 1, admitted: 1, seconds: 0 });
  nowMs = 3_000;
  apply('delete', 'job/a');
  expect(await figures()).toEqual({ waiters: 0, admitted: 2, seconds: 3 });
});

it('admits readers together, and as many holders as a semaphore has permits', async () => {
  for (const [i, mark] of ['r', 'r', '', 'r'].entries()) join(`rw/${mark}${i + 1}`, i + 1);
  for (const lease of [1, 2, 3]) join(`pool/${lease}`, lease, '2');
  expect(await figures()).toMatchObject({ waiters: 3, admitted: 4 });
  for (const key of ['rw/r1', 'rw/r2']) apply('delete', key);
  expect(await figures()).toMatchObject({ waiters: 2, admitted: 5 });
  for (const key of ['rw/3', 'pool/2']) apply('delete', key);
  expect(await figures()).toMatchObject({ waiters: 0, admitted: 7 });
});

it('ignores other keys and rewrites', async () => {
  join('job/1', 0);
  join('job/2', 3);
  join('4', 4);
  apply('put', 'job/5', { lease: 5n, version: 2 });
  expect(await figures()).toEqual({ waiters: 0, admitted: 0, seconds: 0 });
});

it('reports only on the leader, including waits that began before its term', async () => {
  leadership.isLeader = false;
  join('job/1', 1);
  join('job/2', 2);
  expect(await figures()).toEqual({ waiters: 0, admitted: 0, seconds: 0 });
  leadership.isLeader = true;
  nowMs = 5_000;
  apply('delete', 'job/1');
  expect(await figures()).toEqual({ waiters: 0, admitted: 1, seconds: 5 });
});

it('follows a bounded number of candidates, and forgets them when a snapshot replaces the state', async () => {
  for (let i = 1; i <= limits.lockCandidatesMeasuredMax + 10; i++) join(`job/${i.toString(16)}`, i);
  expect((await figures()).waiters).toBe(limits.lockCandidatesMeasuredMax - 1);
  reset();
  join('job/1', 1);
  expect(await figures()).toMatchObject({ waiters: 0, admitted: 2 });
});

it('does not count a candidate as waiting for keys that a mass deletion has removed, and announces later', async () => {
  for (const key of ['job/1', 'job/2', 'other/1', 'other/2']) join(key, Number(key.at(-1)));
  deleteMany(({ start }) => start.startsWith('job/'));
  join('job/3', 3);
  nowMs = 5_000;
  for (const key of ['job/1', 'job/2']) apply('delete', key);
  expect(await figures()).toEqual({ waiters: 1, admitted: 3, seconds: 0 });
});
