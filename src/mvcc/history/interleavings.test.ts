// Interleavings of commands, sweeps, readers, background work and crashes that random commands are unlikely to reach.

import { afterEach, describe, expect, it } from 'vitest';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { CompactionRequest, DeleteRangeRequest, LeaseRevokeRequest, PutRequest } from '../../../proto/gen/rpc.js';
import { TxnName, TxnOutcome, TxnState } from '../../../proto/gen/txn.js';
import { MemoryState, SlowState } from '../../../test/support/fakes/memory-state.js';
import { turn } from '../../../test/support/fakes/scheduler.js';
import { limits } from '../../limits.js';
import { migrateState } from '../../migrations/old-state.js';
import { convertToRecords } from '../../migrations/records/conversion.js';
import { EntryType } from '../../raft/raft-types.js';
import type { KeyRange, StoreIterator, Timers } from '../../runtime/ports.js';
import { SerialQueue } from '../../runtime/serial.js';
import type { StateBatch, StateGeneration } from '../../storage/storage-types.js';
import { encodeCommand, encodeGrant, encodeLeaseIds, encodeLeaseLives, stamp } from '../format/command.js';
import { getDeferredDeletions } from '../format/deferred-deletions.js';
import { Tag } from '../format/state-records.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';
import { HistoryWriter } from '../state-transfer.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const never = { cancel: () => {} };
const timers: Timers = { after: () => never, every: () => never, defer: (fn) => void setImmediate(fn) };

type Step = readonly [kind: CommandKind, payload: Uint8Array, revision?: number];

const open = (state: MemoryState): Promise<MvccStore> => openMvcc({ self: 1n, quotaBytes: 0, timers, state });

const apply = (store: MvccStore, ...steps: Step[]): Promise<void> =>
  store.apply(
    steps.map(([kind, payload, revision], i) => {
      const index = store.appliedIndex + 1 + i;
      const data = encodeCommand(kind, 1n, index, payload);
      return { term: 1, index, type: EntryType.normal, data: revision ? stamp(data, revision) : data };
    }),
  );

const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const nameOf = (i: number): string => `k${String(i).padStart(5, '0')}`;
const put = (key: string, lease = 0n, bytes = 1): Step => [
  CommandKind.put,
  PutRequest.encode({ key: Buffer.from(key), value: Buffer.alloc(bytes, key), lease }),
];
const grant = (ID: bigint): Step => [CommandKind.leaseGrantExact, encodeGrant({ ID, TTL: 60 })];
const compact = (revision: number): Step => [CommandKind.compact, CompactionRequest.encode({ revision })];
const DELETE_ALL: Step = [
  CommandKind.deleteRange,
  DeleteRangeRequest.encode({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') }),
];

const flush = async (store: MvccStore): Promise<void> => (await store.frozen()).close();

async function ticks(count: number): Promise<void> {
  for (let left = count; left > 0; left--) await turn();
}

/** Keeps what a crash would leave after each flush with an unfinished deletion. */
class CrashingState extends SlowState {
  readonly crashes: MemoryState[] = [];
  commits = 0;
  commitTicks = 0;

  override async commit(batch: StateBatch, applied: { readonly index: number; readonly term: number }): Promise<void> {
    await ticks(this.commitTicks);
    await super.commit(batch, applied);
    this.commits++;
    if (getDeferredDeletions(this).length > 0) this.crashes.push(this.copy(new MemoryState()));
  }
}

describe('a sweep', () => {
  it('of unflushed keys loses no event in a crash', async () => {
    Object.assign(limits, { massDeletionKeys: 0, massDeletionSliceKeys: 100, flushRecords: 50 });
    const state = new CrashingState();
    const store = await open(state);
    await apply(store, ...times(900, (i) => put(nameOf(i))), DELETE_ALL);
    await store.massDeletion;
    expect(state.crashes.length).toBeGreaterThan(0);
    for (const crashed of state.crashes) {
      const [deletion] = await (await open(crashed)).history(902, 902, 1e9, false);
      expect(deletion?.events.length).toBe(900);
    }
  });

  it('advances while writers keep the backlog full', async () => {
    Object.assign(limits, { massDeletionKeys: 0, massDeletionSliceKeys: 1 });
    const state = new CrashingState();
    const store = await open(state);
    await apply(store, ...times(6, (i) => put(nameOf(i))), DELETE_ALL);
    state.commitTicks = 6;
    const large = put('large', 0n, 2 * 1024 * 1024);
    for (let round = 0; round < 30 && store.massDeletion !== undefined; round++) {
      await apply(store, ...times(16, () => large));
      await ticks(2);
    }
    expect(store.massDeletion).toBeUndefined();
  });

  it('of a lease keeps the attachment of a key that a transaction adds later', async () => {
    Object.assign(limits, { massDeletionKeys: 0, massDeletionSliceKeys: 1 });
    const state = new CrashingState();
    const store = await open(state);
    const lives = encodeLeaseLives([{ id: 7n, grantIndex: 1 }]);
    await apply(store, grant(7n), ...times(5, (i) => put(nameOf(i), 7n)), [CommandKind.leaseRevoking, lives]);
    const name = { ...TxnName.empty(), number: 1 };
    const changes = [{ key: Buffer.from('late'), value: Buffer.from('v'), lease: 7n }];
    await apply(
      store,
      [CommandKind.leaseDeleteKeys, lives],
      [CommandKind.txnPrepare, TxnName.encode(name)],
      [CommandKind.txnCommit, TxnOutcome.encode({ name, state: TxnState.COMMITTED, changes }), 20],
    );
    await flush(store);
    expect(store.leaseKeys(7n).map(String)).toEqual(['late']);
    expect((await open(state.copy(new MemoryState()))).leaseKeys(7n).map(String)).toEqual(['late']);
  });

  it('is awaited by the revocation of a lease with many of its keys, which reads none of them', async () => {
    Object.assign(limits, {
      massDeletionKeys: 10,
      massDeletionSliceKeys: 5,
      keyIndexBytesMax: 0,
      mvccCacheBytesMax: 1,
    });
    const state = new SlowState();
    const store = await open(state);
    await apply(store, grant(7n), ...times(300, (i) => put(nameOf(i), 7n)));
    await flush(store);
    await apply(store, DELETE_ALL);
    let reads = 0;
    const getSync = state.getSync.bind(state);
    state.getSync = (key) => {
      reads++;
      return getSync(key);
    };
    await apply(store, [CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: 7n })]);
    expect([reads, store.lease(7n), store.revision]).toEqual([0, undefined, 302]);
  });
});

describe('many leases that expire in one entry', () => {
  const IDS = times(50, (i) => BigInt(i + 1));
  const EXPIRE: Step = [CommandKind.leaseExpire, encodeLeaseIds(IDS)];

  async function leased(state: MemoryState): Promise<MvccStore> {
    Object.assign(limits, { massDeletionKeys: 0 });
    const store = await open(state);
    await apply(store, ...IDS.flatMap((id, i) => [grant(id), put(nameOf(i), id)]));
    await flush(store);
    return store;
  }

  it('share one segment and one flush', async () => {
    const state = new CrashingState();
    const store = await leased(state);
    state.commits = 0;
    await apply(store, EXPIRE);
    await flush(store);
    expect([store.keyCount, state.files.blocks.size, state.commits]).toEqual([0, 2, 1]);
    expect((await store.history(52, 101, 1e9, true)).map(({ events }) => events.length)).toEqual(IDS.map(() => 1));
  });

  it('cost one scan of the anchors after a crash', async () => {
    const state = new CrashingState();
    const store = await leased(state);
    // The large value makes the first sweep flush.
    await apply(store, put('large', 0n, 2 * 1024 * 1024), EXPIRE);
    let scans = 0;
    class Counting extends MemoryState {
      override iterate(range: KeyRange): StoreIterator {
        if (range.gte?.[0] === Tag.anchor) scans++;
        return super.iterate(range);
      }
    }
    const crashed = (state.crashes[0] as MemoryState).copy(new Counting());
    expect(getDeferredDeletions(crashed).length).toBeGreaterThan(40);
    expect([(await open(crashed)).keyCount, scans]).toEqual([1, 1]);
  });
});

/** Writes segments in which every second change is overwritten later. */
async function halfGarbage(store: MvccStore): Promise<void> {
  for (let i = 0; i < 20; i++) {
    await apply(store, put(nameOf(store.revision), 0n, 600), put('hot', 0n, 1_000));
    await flush(store);
  }
}

describe('garbage collection', () => {
  it('removes the files that a stalled reader cannot see, and keeps the others', async () => {
    Object.assign(limits, { segmentBytes: 100 });
    const state = new MemoryState();
    const store = await open(state);
    await apply(store, put('hot', 0n, 1_000));
    const view = await store.frozen();
    for (let i = 0; i < 20; i++) {
      await apply(store, put('hot', 0n, 1_000));
      await flush(store);
    }
    await apply(store, compact(store.revision));
    await store.defragment();
    expect(state.files.blocks.size).toBe(2);
    expect((await view.history.read([{ revision: 2, sub: 0, bytes: 0 }]))[0]?.kv.version).toBe(1);
    await view.close();
    await ticks(2);
    expect(state.files.blocks.size).toBe(1);
  });

  it('does not merge the segments on both sides of a deletion whose sweep has not added a change yet', async () => {
    Object.assign(limits, { massDeletionKeys: 0, segmentBytes: 10_000 });
    let stalled: Promise<void> | undefined;
    let resume = (): void => {};
    class Stalling extends MemoryState {
      override iterate(range: KeyRange): StoreIterator {
        const iterator = super.iterate(range);
        if (range.gte?.[0] !== Tag.current) return iterator;
        return { ...iterator, nextMany: (count) => Promise.resolve(stalled).then(() => iterator.nextMany(count)) };
      }
    }
    const state = new Stalling();
    const store = await open(state);
    await apply(store, put('k1'), ...times(3, () => put('hot', 0n, 3_000)));
    await flush(store);
    stalled = new Promise((resolve) => (resume = resolve));
    // The second deletion ends the short segment that follows the first.
    await apply(store, DELETE_ALL, put('k2'), DELETE_ALL, compact(5));
    await store.backgroundWork();
    await ticks(2);
    expect([state.files.blocks.has('1'), store.massDeletion]).toEqual([false, expect.any(Promise)]);
    resume();
    const history = await store.history(6, 8, 99, false);
    const events = history.flatMap(({ events }) => events.map(({ type, kv }) => `${type} ${kv.key}`));
    expect(events).toEqual(['delete k1', 'put k2', 'delete k2']);
  });

  it('is not postponed for ever by compactions that are always queued', async () => {
    Object.assign(limits, { segmentBytes: 100 });
    const state = new MemoryState();
    const store = await open(state);
    await halfGarbage(store);
    let pin = store.pinHistory();
    await apply(store, compact(store.revision));
    for (let round = 0; round < 20; round++) {
      // As with watches that are always a little behind, each removal waits until the next compaction is queued.
      const next = store.pinHistory();
      await apply(store, put('small'), compact(store.revision + 1));
      pin.release();
      pin = next;
      await ticks(5);
    }
    expect(state.files.blocks.has('1')).toBe(false);
  });

  it('keeps a replaced state until its read has ended', async () => {
    Object.assign(limits, { segmentBytes: 100 });
    let held = 0;
    class Held extends MemoryState {
      override hold(): StateGeneration {
        held++;
        return { ...super.hold(), release: () => void held-- };
      }
    }
    const state = new Held();
    const store = await open(state);
    await halfGarbage(store);
    const { files } = state;
    const read = files.read.bind(files);
    let resume = (): void => {};
    const stalled = new Promise<void>((resolve) => (resume = resolve));
    files.read = (runs) => stalled.then(() => read(runs));
    await apply(store, compact(store.revision));
    await ticks(5);
    await store.suspend();
    await state.replace().finish({ index: 100, term: 1 });
    await store.reload();
    await ticks(2);
    expect(held).toBe(2);
    resume();
    await ticks(2);
    expect(held).toBe(1);
  });

  it('needs free space for one segment, however many groups there are', async () => {
    Object.assign(limits, { segmentBytes: 100 });
    const rewrites = new SerialQueue();
    let [unflushed, unflushedMax] = [0, 0];
    class Sharing extends CrashingState {
      override hold(): StateGeneration {
        return { ...super.hold(), rewrites };
      }
    }
    const states = times(4, () => new Sharing());
    const stores = await Promise.all(states.map((state) => open(state)));
    for (const store of stores) await halfGarbage(store);
    for (const { files } of states) {
      const append = files.append.bind(files);
      files.append = async (...args) => {
        unflushedMax = Math.max(unflushedMax, ++unflushed);
        await ticks(3);
        unflushed--;
        return append(...args);
      };
    }
    await Promise.all(stores.map((store) => apply(store, compact(store.revision)).then(() => store.defragment())));
    expect(unflushedMax).toBe(1);
  });
});

it('restores a put that follows a moved key in one revision, as in the export of a reloaded standby', async () => {
  const state = new MemoryState();
  const writer = new HistoryWriter(state);
  for (const [sub, modRevision] of [2, 4].entries()) {
    const kv = {
      ...KeyValue.empty(),
      key: Buffer.from(`k${sub}`),
      createRevision: modRevision,
      modRevision,
      version: 1,
    };
    await writer.add({ type: EventType.PUT, kv, sub, came: modRevision === 4 ? 0 : 4 });
  }
  await writer.finish({ revision: 4, compactRevision: 4, removedRevision: 0, revisionBound: 4 }, { index: 1, term: 1 });
  const store = await open(state);
  expect(['k0', 'k1'].map((name) => store.current(name)?.kv.modRevision)).toEqual([2, 4]);
});

describe('a conversion', () => {
  it('accepts a restored key whose deletion is missing', async () => {
    const state = new MemoryState();
    const writer = new HistoryWriter(state, true);
    for (const revision of [2, 4]) {
      const kv = {
        ...KeyValue.empty(),
        key: Buffer.from('k'),
        createRevision: revision,
        modRevision: revision,
        version: 1,
      };
      await writer.add({ type: EventType.PUT, kv, sub: 0, came: 0 });
    }
    await writer.finish(
      { revision: 4, compactRevision: -1, removedRevision: 0, revisionBound: 4 },
      { index: 1, term: 1 },
    );
    await convertToRecords(state.hold());
    await migrateState(state);
    const store = await open(state);
    expect([store.keyCount, store.current('k')?.kv.modRevision]).toEqual([1, 4]);
  });
});
