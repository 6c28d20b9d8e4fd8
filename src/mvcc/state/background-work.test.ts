// Tests the removal of compacted history during concurrent flushes.

import { expect, it } from 'vitest';
import { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest } from '../../../proto/gen/rpc.js';
import { SlowState } from '../../../test/support/fakes/memory-state.js';
import { NEVER } from '../../../test/support/fakes/scheduler.js';
import { EntryType } from '../../raft/raft-types.js';
import { encodeCommand } from '../format/command.js';
import { openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';

const nextTick = (): Promise<void> => new Promise((done) => setImmediate(done));

class SlowDisk extends SlowState {
  override async commit(...given: Parameters<SlowState['commit']>): Promise<void> {
    for (let i = 0; i < 5; i++) await nextTick();
    await super.commit(...given);
  }
}

it('keeps the compaction revision readable during concurrent writes', async () => {
  const store = await openMvcc({ self: 1n, state: new SlowDisk(), quotaBytes: 0, timers: NEVER });
  let index = 0;
  const run = async (kind: CommandKind, payload: Uint8Array): Promise<void> => {
    const data = encodeCommand(kind, 1n, ++index, payload);
    await store.apply([{ term: 1, index, type: EntryType.normal, data }]);
  };
  const put = (key: string) => run(CommandKind.put, PutRequest.encode({ key: Buffer.from(key) }));
  await put('old');
  await store.hashKv(0);
  for (const key of ['often', 'often', 'once']) await put(key);
  const { revision } = store;
  await run(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: Buffer.from('old') }));
  await put('often');
  await run(CommandKind.compact, CompactionRequest.encode({ revision }));
  for (let i = 0; i < 20; i++) {
    await put('other');
    store.hashKv(0).catch(() => {});
    await nextTick();
  }
  for (let i = 0; i < 50; i++) await nextTick();
  const { kvs } = await store.range({ ...RangeRequest.empty(), key: Buffer.from('old'), revision });
  expect(kvs).toHaveLength(1);
});
