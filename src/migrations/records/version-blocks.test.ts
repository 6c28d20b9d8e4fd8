// Release 0.1.0 stores versions that are overwritten before a flush in blocks. A state with such blocks must behave like
// one without.

import { crc32 } from 'node:zlib';
import { afterEach, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { packIntoBlocks } from '../../../test/support/fakes/version-blocks.js';
import { seeds } from '../../../test/support/seeds.js';
import { limits } from '../../limits.js';
import { only, Tag } from '../../mvcc/format/state-records.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { migrateState } from '../old-state.js';
import { convertToRecords } from './conversion.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const KEYS = ['a', 'b', 'b\0', 'c'].map((key) => Buffer.from(key));
const SEEDS = seeds(4);
const ALL = { ...RangeRequest.empty(), key: Buffer.of(0), rangeEnd: Buffer.of(0) };

const blocksIn = async (state: MemoryState): Promise<number> =>
  (await state.iterate(only(Tag.versionBlock)).nextMany(1e9)).length;

function command(random: SimRandom, number: number): readonly [CommandKind, Uint8Array] {
  const key = KEYS[random.below(KEYS.length)] as Buffer;
  const put = { key, value: Buffer.alloc(random.below(4_000), `${number}`) };
  const dice = random.float();
  if (dice < 0.8) return [CommandKind.put, PutRequest.encode(put)];
  if (dice < 0.9) return [CommandKind.deleteRange, DeleteRangeRequest.encode({ ...ALL, key })];
  // Puts a key, deletes it, and puts it again.
  const nested = [{ requestPut: put }, { requestDeleteRange: { key } }, { requestPut: put }];
  return [CommandKind.txn, TxnRequest.encode({ success: nested.map((op) => ({ requestTxn: { success: [op] } })) })];
}

/** Formats a version with a digest of its value, because comparing so many bytes directly takes seconds. */
const shown = (kv: KeyValue | undefined): string | undefined =>
  kv && [kv.key, kv.createRevision, kv.modRevision, kv.version, crc32(kv.value)].join(' ');

/** Everything that clients can read. */
async function seen(store: MvccStore): Promise<unknown[]> {
  const from = Math.max(1, store.compactRevision);
  const all: unknown[] = [await store.hashKv(0), store.sizeBytes, store.sizeInUseBytes, store.keyCount];
  for (let revision = from; revision <= store.revision; revision += 3) {
    for (const range of [ALL, { ...RangeRequest.empty(), key: KEYS[revision % KEYS.length] as Buffer }])
      all.push((await store.range({ ...range, revision })).kvs.map(shown).join());
  }
  const readEvents = async (first: number, last: number): Promise<void> => {
    for (const { revision, events } of await store.history(first, last, 10_000, true))
      for (const { type, sub, kv, prev } of events) all.push([revision, sub, type, shown(kv), shown(prev)].join());
  };
  await readEvents(from, store.revision);
  // Also read from later revisions, which start inside a block.
  for (let first = from; first < store.revision; first += 5) await readEvents(first, first + 1);
  return all;
}

it.each(SEEDS)('blocks are converted like single records (%i)', async (seed) => {
  const random = new SimRandom(seed);
  // Small batches separate the blocks of one flush.
  Object.assign(limits, { rangeBatchKeys: seed % 2 === 0 ? 2 : usual.rangeBatchKeys });
  const original = await Replica.on();
  const flushes: [first: number, last: number][] = [];
  for (let flush = 0; flush < 6; flush++) {
    const first = original.store.revision + 1;
    for (let i = 15 + random.below(15); i > 0; i--) await original.run(...command(random, i));
    flushes.push([first, original.store.revision]);
  }
  const reads = await seen(original.store);
  await original.store.close();
  const single = original.state;
  await convertToRecords(single.hold());
  const packed = single.copy(new MemoryState());
  for (const [first, last] of flushes) await packIntoBlocks(packed, first, last);
  expect(await blocksIn(packed)).toBeGreaterThan(1);

  await migrateState(packed);
  const converted = await Replica.on(packed);
  expect([await blocksIn(packed), await seen(converted.store)]).toEqual([0, reads]);
});
