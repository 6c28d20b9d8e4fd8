// Tests what the removal of compacted history reads, and that it leaves exactly the records that are still needed.

import { afterEach, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { CompactionRequest, type RequestOpInit, TxnRequest } from '../../../proto/gen/rpc.js';
import { CountingState } from '../../../test/fakes/counting-state.js';
import { MemoryState } from '../../../test/fakes/memory-state.js';
import { toName } from '../../bytes.js';
import { EntryType } from '../../raft/raft-types.js';
import type { Timers } from '../../runtime/ports.js';
import { encodeCommand } from '../format/command.js';
import { batches } from '../format/feed.js';
import { decodeHistory } from '../format/key-history.js';
import { ALL_HISTORY, decodeChange, getCounters, revisionOfChange, subOfChange } from '../format/state-records.js';
import { scanChanges } from '../format/version-blocks.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';
import { removalLimits } from './removal-planner.js';

const never = { cancel: () => {} };
const NEVER: Timers = { after: () => never, every: () => never, defer: (fn) => void setImmediate(fn) };
const open = (state: MemoryState): Promise<MvccStore> => openMvcc({ self: 1n, state, quotaBytes: 0, timers: NEVER });
const keyOf = (i: number): Buffer => Buffer.from(`k${String(i).padStart(5, '0')}`);
const put = (i: number): RequestOpInit => ({ requestPut: { key: keyOf(i), value: Buffer.alloc(i % 7) } });
const del = (i: number): RequestOpInit => ({ requestDeleteRange: { key: keyOf(i) } });
const flush = async (store: MvccStore): Promise<void> => (await store.frozen()).close();

function run(store: MvccStore, kind: CommandKind, payload: Uint8Array): Promise<void> {
  const index = store.appliedIndex + 1;
  return store.apply([{ term: 1, index, type: EntryType.normal, data: encodeCommand(kind, 1n, index, payload) }]);
}
const txn = (store: MvccStore, success: RequestOpInit[]) => run(store, CommandKind.txn, TxnRequest.encode({ success }));

/** Resolves when the history has been removed. */
async function compact(store: MvccStore, revision: number): Promise<void> {
  let physical: Promise<void> | undefined;
  store.onApplied((_, { response }) => {
    if (response.kind === 'compact') physical = response.physical;
  });
  await run(store, CommandKind.compact, CompactionRequest.encode({ revision }));
  await physical;
}

const defaults = { ...removalLimits };
afterEach(() => void Object.assign(removalLimits, defaults));

const KEYS = 2_000;
const PATTERNS: Record<string, (i: number) => RequestOpInit> = {
  'deleted in order': del,
  'overwritten in descending order': (i) => put(KEYS - 1 - i),
  'overwritten in scattered order': (i) => put((i * 7919) % KEYS),
  'created and deleted again and again': (i) => (Math.floor(i / 100) % 2 === 0 ? del : put)(i % 100),
};

async function filled(change: (i: number) => RequestOpInit): Promise<[MvccStore, CountingState]> {
  const state = new CountingState();
  const store = await open(state);
  for (const op of [put, change]) {
    for (let at = 0; at < KEYS; at += 100) {
      await txn(
        store,
        Array.from({ length: 100 }, (_, i) => op(at + i)),
      );
      await flush(store);
    }
  }
  state.resetReads();
  return [store, state];
}

it.each(Object.entries(PATTERNS))('removes the history of keys that were %s with few seeks', async (_, change) => {
  const [store, state] = await filled(change);
  await compact(store, store.revision);
  expect(state.reads.backwardSeeks).toBe(1);
  expect(state.reads.seeks).toBeLessThan(30);
  expect(state.reads.records).toBeLessThanOrEqual(4 * KEYS);
});

it('lets other work run while it plans, even if the disk never makes it wait', async () => {
  const [store, state] = await filled(put);
  const removed = compact(store, store.revision).then(() => true);
  const nextTick = () => new Promise<boolean>((done) => setImmediate(done, false));
  for (let [isDone, read] = [false, 0]; !isDone; read = state.reads.records) {
    isDone = await Promise.race([removed, nextTick()]);
    expect(state.reads.records - read).toBeLessThan(KEYS);
  }
});

it('skips the history that stays', async () => {
  const [store, state] = await filled(put);
  const first = store.revision - KEYS / 100 + 1;
  await compact(store, first - 1);
  state.resetReads();
  await compact(store, first);
  expect(state.reads.records).toBeLessThan(400);
});

interface Stored {
  readonly name: string;
  readonly revision: number;
  readonly sub: number;
  readonly isDelete: boolean;
  readonly bytes: number;
}

const placeOf = ({ name, revision, sub }: Pick<Stored, 'name' | 'revision' | 'sub'>) => `${name} ${revision}.${sub}`;

/** Returns the changes on disk, after checking that the history records and the size counter agree with them. */
async function checkedChanges(state: MemoryState): Promise<Stored[]> {
  const view = state.snapshot();
  const { sizeBytes } = getCounters(state);
  const changes: Stored[] = [];
  for await (const entries of scanChanges(view, 0, 2 ** 40)) {
    for (const [place, record] of entries) {
      const revision = revisionOfChange(place);
      const { type, kv } = decodeChange(revision, record);
      const isDelete = type === 'delete';
      changes.push({ name: toName(kv.key), revision, sub: subOfChange(place), isDelete, bytes: record.length });
    }
  }
  const listed: string[] = [];
  for await (const entries of batches(view.iterate(ALL_HISTORY))) {
    for (const past of entries.flatMap(decodeHistory)) listed.push(placeOf({ ...past, name: toName(past.key) }));
  }
  const newest = new Map(changes.map((change) => [change.name, change]));
  const old = changes.filter((change) => change.isDelete || newest.get(change.name) !== change);
  expect(listed.sort()).toEqual(old.map(placeOf).sort());
  expect(sizeBytes).toBe(changes.reduce((sum, { bytes }) => sum + bytes, 0));
  return changes;
}

/** Checks the records after every flush, and stops writing after a given number of flushes, as if it had crashed. */
class CrashingState extends MemoryState {
  flushesLeft = Number.POSITIVE_INFINITY;
  onCrash = (): void => {};

  override async commit(...given: Parameters<MemoryState['commit']>): Promise<void> {
    if (this.flushesLeft-- === 0) return new Promise(() => this.onCrash());
    await super.commit(...given);
    await checkedChanges(this);
  }
}

it('leaves exactly the needed records and their size, wherever a crash interrupts it', async () => {
  let crashes = 0;
  for (let seed = 1; seed <= Number(process.env['HEXKEEP_MVCC_SEEDS'] ?? 8); seed++) {
    const random = new SimRandom(seed);
    Object.assign(removalLimits, { stepChanges: 1 + random.below(6), roundBytes: 1 + random.below(10_000) });
    const keys = 2 + random.below(30);
    const state = new CrashingState();
    let store = await open(state);
    for (let round = 0; round < 4; round++) {
      for (let i = 0; i < 40; i++) {
        const ops = Array.from({ length: 1 + random.below(3) }, () =>
          (random.below(4) ? put : del)(random.below(keys)),
        );
        await txn(store, ops);
        if (random.below(6) === 0) await flush(store);
      }
      await flush(store);
      const before = await checkedChanges(state);
      const floor = Math.max(store.compactRevision, 1);
      const to = floor + 1 + random.below(store.revision - floor);
      const crashed = new Promise<boolean>((resolve) => {
        state.onCrash = () => resolve(true);
      });
      state.flushesLeft = 1 + random.below(12);
      const hasCrashed = await Promise.race([crashed, compact(store, to)]);
      state.flushesLeft = Number.POSITIVE_INFINITY;
      if (hasCrashed) {
        crashes++;
        store = await open(state);
        // The state is in memory, so the resumed removal finishes within a few event-loop ticks.
        for (let i = 0; i < 50; i++) await new Promise((done) => setImmediate(done));
      }
      const isReplaced = ({ name }: Stored, i: number): boolean =>
        before.some((later, j) => j > i && later.name === name && later.revision <= to);
      const needed = before.filter((change, i) => change.revision >= to || !(change.isDelete || isReplaced(change, i)));
      expect(await checkedChanges(state), `seed ${seed}`).toEqual(needed);
    }
  }
  expect(crashes).toBeGreaterThan(5);
});
