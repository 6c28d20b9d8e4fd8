// Tests deleting a range that must be read from disk. A member that runs out of heap there would do so again on every
// restart.

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { DeleteRangeRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { removeFolder, temporaryFolder } from '../disk/os/temporary-folder.js';
import { RealDisk } from '../disk/real-disk.js';
import { EntryType } from '../raft/raft-types.js';
import { openStateStore } from '../storage/shared-state.js';
import { encodeCommand } from './format/command.js';
import { type MvccStore, openMvcc } from './state-machine.js';
import { CommandKind } from './state-machine-types.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

const KEYS = 20_000;

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

function run(store: MvccStore, kind: CommandKind, payload: Uint8Array): Promise<void> {
  const index = store.appliedIndex + 1;
  return store.apply([{ index, term: 1, type: EntryType.normal, data: encodeCommand(kind, 1n, index, payload) }]);
}

it('deleting a range takes a few megabytes of heap, however many keys it has', async () => {
  const folder = await temporaryFolder('delete-range-');
  // LevelDB, because the fakes keep their batches on the heap.
  const states = await openStateStore({ disk: new RealDisk(false) }, folder);
  try {
    const store = await openMvcc({ self: 1n, state: await states.openGroup(1), quotaBytes: 1e9 });
    for (let first = 0; first < KEYS; first += 100) {
      const put = (_: unknown, i: number) => ({
        requestPut: { key: Buffer.from(`jobs/${first + i}`), value: Buffer.of(1) },
      });
      await run(store, CommandKind.txn, TxnRequest.encode({ success: Array.from({ length: 100 }, put) }));
    }
    const before = heapBytes();
    const peak = { events: 0, bytes: 0 };
    store.onEvents(({ events }) => {
      peak.events += events.length;
      if (peak.events % 5_000 < events.length) peak.bytes = Math.max(peak.bytes, heapBytes());
    });
    const range = { key: Buffer.from('jobs/'), rangeEnd: Buffer.from('jobs0') };
    await run(store, CommandKind.deleteRange, DeleteRangeRequest.encode(range));
    await store.close();
    expect(peak.events).toBe(KEYS);
    expect(peak.bytes - before).toBeLessThan(4_000_000);
  } finally {
    await states.close();
    await removeFolder(folder);
  }
});
