// Versions that are overwritten before a flush go into blocks. This must be invisible: a store that flushes many
// commands at once must hold the same data as one that flushes after each command.

import { crc32 } from 'node:zlib';
import { expect, it, vi } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/fakes/memory-state.js';
import { type Entry, EntryType } from '../../raft/raft-types.js';
import type { Timers } from '../../runtime/ports.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';
import { decodeChunk } from '../state-transfer.js';
import { encodeCommand } from './command.js';
import { splitAllBlocks } from './version-blocks.js';

const KEYS = ['a', 'b', 'b\0'].map((key) => Buffer.from(key));
const SEEDS = Number(process.env['HEXKEEP_MVCC_SEEDS'] ?? 8);
const ALL = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
const never = { cancel: () => {} };
const NEVER: Timers = { after: () => never, every: () => never, defer: (fn) => void setImmediate(fn) };

/** With `timers` that never fire, the store flushes only when it must. */
const open = (state: MemoryState, timers?: Timers): Promise<MvccStore> =>
  openMvcc({ self: 1n, state, quotaBytes: 0, ...(timers && { timers }) });

function command(random: SimRandom, number: number): readonly [CommandKind, Uint8Array] {
  const key = KEYS[random.below(KEYS.length)] as Buffer;
  const put = { key, value: Buffer.alloc(random.below(4_000), `${number}`) };
  const dice = random.float();
  if (dice < 0.8) return [CommandKind.put, PutRequest.encode(put)];
  if (dice < 0.9) return [CommandKind.deleteRange, DeleteRangeRequest.encode({ ...ALL, key })];
  // Puts a key, deletes it, and puts it again.
  const nested = [{ requestPut: put }, { requestDeleteRange: { key } }, { requestPut: put }];
  const success = nested.map((op) => ({ requestTxn: { success: [op] } }));
  return [CommandKind.txn, TxnRequest.encode({ success })];
}

/**
 * Everything that a follower would receive. Counters come from memory, because those on disk may be one flush behind.
 */
async function exported(store: MvccStore): Promise<unknown[]> {
  const { sizeBytes, sizeInUseBytes, keyCount, compactRevision } = store;
  const records: unknown[] = [sizeBytes, sizeInUseBytes, keyCount, compactRevision];
  for await (const chunk of (await store.exportSnapshot()).chunks) {
    for (const [key, value] of decodeChunk(chunk)) {
      if (key.toString() !== 'mcounters') records.push(`${key.toString('latin1')}: ${crc32(value)}`);
    }
  }
  return records;
}

/** Formats a version with a digest of its value, because comparing so many bytes directly takes seconds. */
const shown = (kv: KeyValue | undefined): string | undefined =>
  kv && [kv.key, kv.createRevision, kv.modRevision, kv.version, crc32(kv.value)].join(' ');

async function seen(store: MvccStore): Promise<unknown[]> {
  const from = Math.max(1, store.compactRevision);
  const all: unknown[] = [await store.hashKv(0)];
  for (let revision = from; revision <= store.revision; revision += 7) {
    all.push((await store.range({ ...RANGE, revision })).kvs.map(shown));
  }
  const readEvents = async (first: number, last: number): Promise<void> => {
    for (const { revision, events } of await store.history(first, last, 10_000, true)) {
      for (const { type, sub, kv, prev } of events) all.push([revision, sub, type, shown(kv), shown(prev)]);
    }
  };
  await readEvents(from, store.revision);
  // Also read from later revisions, which start inside a block.
  for (let first = from; first < store.revision; first += 20) await readEvents(first, first + 1);
  return all;
}
const RANGE = { ...RangeRequest.empty(), ...ALL };

it('a store that batches flushes matches one that flushes each command, across compactions and restarts', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new SimRandom(seed);
    const [one, many] = [new MemoryState(), new MemoryState()];
    const single = await open(one);
    let joined = await open(many, NEVER);
    let blocks = 0;
    const apply = async (entries: readonly Entry[]): Promise<void> => {
      for (const entry of entries) await single.apply([entry]);
      await joined.apply(entries);
    };
    const next = (kind: CommandKind, payload: Uint8Array): Entry => {
      const index = single.appliedIndex + 1;
      return { index, term: 1, type: EntryType.normal, data: encodeCommand(kind, 2n, index, payload) };
    };
    for (let window = 0; window < 6; window++) {
      for (let i = random.below(25); i > 0; i--) await apply([next(...command(random, i))]);
      if (random.float() < 0.3) {
        const least = Math.max(1, single.compactRevision + 1);
        const revision = least + random.below(single.revision - least + 1);
        await apply([next(CommandKind.compact, CompactionRequest.encode({ revision }))]);
        for (let i = 0; i < 40; i++) await new Promise(setImmediate);
      }
      const where = `seed ${seed}, window ${window}`;
      expect(await exported(joined), where).toEqual(await exported(single));
      if (random.float() < 0.3) {
        await joined.close();
        joined = await open(many, NEVER);
      }
      for (const iterator = many.iterate({ gte: Buffer.from('b'), lt: Buffer.from('c') }); ; blocks++) {
        if ((await iterator.nextMany(1)).length === 0) break;
      }
    }
    expect(blocks, `seed ${seed}`).toBeGreaterThan(0);
    expect(await seen(joined), `seed ${seed}`).toEqual(await seen(single));
    await joined.close();
    const whole = await exported(single);
    const [written, synced] = [vi.spyOn(many, 'write'), vi.spyOn(many, 'sync')];
    await splitAllBlocks(many);
    const [lastWrite = 0, lastSync] = [written, synced].map(({ mock }) => mock.invocationCallOrder.at(-1));
    expect(lastSync).toBeGreaterThan(lastWrite);
    const records = await many.iterate({ gte: Buffer.from('b'), lt: Buffer.from('c') }).nextMany(1);
    expect(records).toEqual([]);
    expect(await exported(await open(many))).toEqual(whole);
  }
});
