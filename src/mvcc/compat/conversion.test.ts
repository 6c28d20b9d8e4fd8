// A conversion delays the removal of compacted history, which must not fill the quota meanwhile.

import { expect, it } from 'vitest';
import { CompactionRequest, PutRequest } from '../../../proto/gen/rpc.js';
import { type MemoryState, SlowState } from '../../../test/support/fakes/memory-state.js';
import { NEVER, turn } from '../../../test/support/fakes/scheduler.js';
import { EntryType } from '../../raft/raft-types.js';
import { quotaBytesLeft } from '../eval/request-checks.js';
import { encodeCommand } from '../format/command.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';

const VALUE_BYTES = 1_000;
const QUOTA_BYTES = 10 * VALUE_BYTES;

const open = (state: MemoryState) => openMvcc({ self: 1n, quotaBytes: QUOTA_BYTES, timers: NEVER, state });
const isFull = (store: MvccStore): boolean => quotaBytesLeft([{ isHere: true, store }]) <= VALUE_BYTES;

function run(store: MvccStore, kind: CommandKind, payload: Uint8Array): Promise<void> {
  const index = store.appliedIndex + 1;
  return store.apply([{ term: 1, index, type: EntryType.normal, data: encodeCommand(kind, 1n, index, payload) }]);
}

/** Puts one key for each letter. */
async function put(store: MvccStore, letters: string): Promise<void> {
  const value = Buffer.alloc(VALUE_BYTES);
  for (const key of letters) await run(store, CommandKind.put, PutRequest.encode({ key: Buffer.from(key), value }));
}

/** A store whose conversion is paused, with twice its quota of history that was compacted meanwhile. */
async function converting() {
  const state = new SlowState();
  const store = await open(state);
  await put(store, 'k');
  let resume = (): void => {};
  const paused = new Promise<void>((resolve) => (resume = resolve));
  void store.convert('segments', { isCancelled: () => false, copied() {}, rest: () => paused });
  await put(store, 'k'.repeat(20));
  expect(isFull(store)).toBe(true);
  await run(store, CommandKind.compact, CompactionRequest.encode({ revision: store.revision }));
  return { state, store, resume };
}

async function expectSpaceUntilRemoved(store: MvccStore): Promise<void> {
  expect(store.sizeBytes).toBeGreaterThan(2 * QUOTA_BYTES);
  for (; store.sizeBytes > 2 * VALUE_BYTES; await turn()) expect(isFull(store)).toBe(false);
  await store.backgroundWork();
  await put(store, 'k'.repeat(10));
  expect(isFull(store)).toBe(true);
}

it('does not count history towards the quota while its removal waits for a conversion', async () => {
  const { store, resume } = await converting();
  resume();
  await expectSpaceUntilRemoved(store);
  expect(store.layout).toBe('segments');
});

it('does not count that history after a restart either', async () => {
  const { state, store } = await converting();
  await (await store.frozen()).close();
  await expectSpaceUntilRemoved(await open(state.copy(new SlowState())));
});

it('counts the live keys meanwhile', async () => {
  const { store } = await converting();
  await put(store, 'abcdefghi');
  expect(isFull(store)).toBe(true);
});

it('keeps the old layout for its readers when another conversion follows', async () => {
  const store = await open(new SlowState());
  await put(store, 'abc');
  await store.convert('segments');
  const history = store['memory'].history.open();
  await store.convert('records');
  await put(store, 'd');
  const converted = store.convert('segments');
  for (let turns = 0; turns < 500; turns++) await turn();
  expect(store.layout).toBe('records');
  const keys: string[] = [];
  for await (const changes of history.scan({ revision: 0, sub: 0 }, 4))
    keys.push(...changes.map(({ kv }) => Buffer.from(kv.key).toString()));
  expect(keys).toEqual(['a', 'b', 'c']);
  history.close();
  await converted;
  expect(store.layout).toBe('segments');
});
