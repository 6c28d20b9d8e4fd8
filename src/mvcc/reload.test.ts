import { expect, it } from 'vitest';
import { PutRequest } from '../../proto/gen/rpc.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { CommandKind } from './state-machine-types.js';

// Code that waits for an applied index assumes that it has seen all notifications up to it.
it('does not show the applied index of a snapshot before it has announced the reset', async () => {
  const [source, { store, state }] = [await Replica.on(), await Replica.on()];
  await source.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('a') }));
  const { chunks, index, term } = await source.store.exportSnapshot();
  await store.suspend();
  const replacement = state.replace();
  for await (const chunk of chunks) await store.importChunk(replacement, chunk);
  await replacement.finish({ index, term });
  let wasReset = false;
  store.onReset(() => {
    wasReset = true;
  });
  const reloaded = store.reload();
  for (; !wasReset; await Promise.resolve()) expect(store.appliedIndex).toBe(0);
  await reloaded;
  expect([store.appliedIndex, store.revision, store.keyCount]).toEqual([1, 2, 1]);
});
