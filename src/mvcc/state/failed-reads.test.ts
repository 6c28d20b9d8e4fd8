// Background work continues after a failed read, and reaches the same state as without one.

import { expect, it } from 'vitest';
import { CompactionRequest, DeleteRangeRequest, PutRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { EntryType } from '../../raft/raft-types.js';
import type { Timers } from '../../runtime/ports.js';
import { realTimers } from '../../runtime/real.js';
import { nextTick } from '../../runtime/sleep.js';
import { encodeCommand } from '../format/command.js';
import { openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';

const timers: Timers = { ...realTimers, after: (_, run) => realTimers.after(0, run) };

/** Calls `isFailing` before each asynchronous read, with whether that is the scan for the key index. */
function failingState(isFailing: (keysOnly: boolean) => boolean): MemoryState {
  const state = new MemoryState();
  const failure = () => Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'read' }));
  const [hold, read] = [state.hold.bind(state), state.files.read.bind(state.files)];
  state.files.read = (runs) => (isFailing(false) ? failure() : read(runs));
  state.hold = () => {
    const held = hold();
    return {
      ...held,
      iterate: (range) => {
        const inner = held.iterate(range);
        const nextMany = (count: number) =>
          isFailing(range.keysOnly === true && range.limit === undefined) ? failure() : inner.nextMany(count);
        return { nextMany, close: () => inner.close() };
      },
    };
  };
  return state;
}

async function filled(state: MemoryState) {
  const store = await openMvcc({ self: 1n, state, quotaBytes: 0, timers });
  const run = (kind: CommandKind, payload: Uint8Array): Promise<void> => {
    const index = store.appliedIndex + 1;
    return store.apply([{ term: 1, index, type: EntryType.normal, data: encodeCommand(kind, 1n, index, payload) }]);
  };
  for (const key of 'abcabcabc')
    await run(CommandKind.put, PutRequest.encode({ key: Buffer.from(key), value: Buffer.alloc(5_000, key) }));
  await run(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: Buffer.from('b') }));
  await store.hashKv(0);
  return { store, run };
}

it('removal and garbage collection finish whichever read fails', async () => {
  const outcomeOf = async (failing: number) => {
    let reads = Number.NEGATIVE_INFINITY;
    const state = failingState(() => reads++ === failing);
    const { store, run } = await filled(state);
    reads = 0;
    await run(CommandKind.compact, CompactionRequest.encode({ revision: store.revision }));
    await store.defragment();
    const count = reads;
    reads = Number.NEGATIVE_INFINITY;
    const result = [store.sizeBytes, state.files.bytes, await store.hashKv(0)];
    await store.close();
    return { count, result };
  };
  const { count, result } = await outcomeOf(-1);
  expect(count).toBeGreaterThan(0);
  for (let failing = 0; failing < count; failing++) expect((await outcomeOf(failing)).result).toEqual(result);
});

it('scans a bucket once reads work again, with the changes since its first attempt', async () => {
  let isFailing = true;
  const state = failingState((keysOnly) => keysOnly && isFailing);
  await (await filled(state)).store.close();
  const { store, run } = await filled(state);
  await run(CommandKind.put, PutRequest.encode({ key: Buffer.from('d') }));
  const indexed = () => store['memory'].versions.inspect().names;
  expect(indexed()).toEqual([]);
  isFailing = false;
  while (indexed().length === 0) await nextTick(timers);
  expect(indexed()).toEqual(['a', 'c', 'd']);
  await store.close();
});
