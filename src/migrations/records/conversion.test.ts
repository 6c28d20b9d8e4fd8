// States in the layout of release 0.1.0, which are converted before a store loads them.

import { expect, it } from 'vitest';
import { checkStore } from '../../../jepsen-lite/checking/store.js';
import { PutRequest } from '../../../proto/gen/rpc.js';
import { type MemoryState, SlowState } from '../../../test/support/fakes/memory-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { turn } from '../../../test/support/fakes/scheduler.js';
import { CorruptionError } from '../../errors.js';
import { quotaBytesLeft } from '../../mvcc/eval/request-checks.js';
import { getCounters, putCounters } from '../../mvcc/format/state-records.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { migrateState } from '../old-state.js';
import { convertToRecords, convertToSegments, hasRecords, hasSegments } from './conversion.js';
import { changeKey } from './version-blocks.js';

const VALUE_BYTES = 1_000;
const quotaBytes = 10 * VALUE_BYTES;

const isFull = (store: MvccStore): boolean => quotaBytesLeft([{ isHere: true, store }]) <= VALUE_BYTES;

/** Puts one key for each letter. */
async function put(replica: Replica, letters: string): Promise<void> {
  const value = Buffer.alloc(VALUE_BYTES);
  for (const key of letters) await replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from(key), value }));
}

async function recordsOf(letters: string): Promise<MemoryState> {
  const replica = await Replica.on(new SlowState());
  await put(replica, letters);
  await replica.store.close();
  await convertToRecords(replica.state.hold());
  return replica.state;
}

it('history that was compacted during a conversion of release 0.3.0 does not fill the quota', async () => {
  const state = await recordsOf('k'.repeat(21));
  const batch = state.batch();
  putCounters(batch, { ...getCounters(state), compactRevision: 22 });
  await state.write(batch);
  await migrateState(state);
  const replica = await Replica.on(state, false, { quotaBytes });
  const { store } = replica;
  expect(store.sizeBytes).toBeGreaterThan(2 * quotaBytes);
  for (; store.sizeBytes > 2 * VALUE_BYTES; await turn()) expect(isFull(store)).toBe(false);
  await store.backgroundWork();
  await put(replica, 'k'.repeat(10));
  expect(isFull(store)).toBe(true);
});

it('a state with records is not served as an empty one', async () => {
  await expect(Replica.on(await recordsOf('ab'))).rejects.toThrow('the state has keys, but no list of segments');
});

it('a conversion that has failed keeps the records, and the next one removes its files', async () => {
  const state = await recordsOf('ab');
  const append = state.files.append.bind(state.files);
  state.files.append = (...args) => append(...args).then(() => Promise.reject(new Error('too many open files')));
  await expect(convertToSegments(state.hold())).rejects.toThrow('too many open files');
  expect([hasSegments(state), state.files.blocks.size]).toEqual([false, 1]);
  state.files.append = append;
  await migrateState(state);
  const { store } = await Replica.on(state);
  expect([store.keyCount, (await checkStore(store)).problems]).toEqual([2, []]);
});

it('records that lack a change are reported as damage, and are not replaced', async () => {
  const state = await recordsOf('ab');
  const batch = state.batch();
  batch.del(changeKey(2, 0));
  await state.write(batch);
  await expect(convertToSegments(state.hold())).rejects.toThrow(CorruptionError);
  expect([hasSegments(state), await hasRecords(state.hold())]).toEqual([false, true]);
});
