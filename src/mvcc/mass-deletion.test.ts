// Compares a replica that sweeps mass deletions in slices with one that deletes at once: its responses, what readers see
// at every flush of a sweep, and what a restart from each of those flushes finds.

import { afterEach, describe, expect, it, vi } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { DeleteRangeRequest, RangeRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { FAR_LEASES, HOME_LEASES, KEYS, RandomCommands } from '../../test/support/fakes/random-commands.js';
import { NEVER } from '../../test/support/fakes/scheduler.js';
import { drawSegmentLimits } from '../../test/support/fakes/segment-limits.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { limits } from '../limits.js';
import { EntryType } from '../raft/raft-types.js';
import type { StateBatch } from '../storage/storage-types.js';
import { encodeCommand, stamp, takesRevision } from './format/command.js';
import { getDeferredDeletions } from './format/deferred-deletions.js';
import { attachmentRange } from './format/state-records.js';
import { pagesOf } from './read/history.js';
import { WatchedKeys } from './read/watched-history.js';
import { WriteBehind } from './state/write-behind.js';
import { type MvccStore, openMvcc } from './state-machine.js';
import { type ApplyResult, CommandKind, type MvccEvent } from './state-machine-types.js';

const usual = { ...limits };
afterEach(() => {
  Object.assign(limits, usual);
  vi.restoreAllMocks();
});

const ALL = { ...RangeRequest.empty(), key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/** Calls `flushed` after each flush that leaves a deletion unfinished. */
class WatchedState extends MemoryState {
  flushed: () => Promise<void> = async () => {};

  override async commit(batch: StateBatch, applied: { readonly index: number; readonly term: number }): Promise<void> {
    await super.commit(batch, applied);
    if (getDeferredDeletions(this).length > 0) await this.flushed();
  }
}

/** Makes values comparable whatever class holds their bytes. */
const plain = (value: unknown): string =>
  JSON.stringify(value, function (this: Record<string, unknown>, name, one) {
    const original = this[name];
    if (original instanceof Uint8Array) return Buffer.from(original).toString('latin1');
    return typeof one === 'bigint' ? String(one) : one;
  });

const visible = async (store: MvccStore): Promise<string> =>
  plain([
    await store.range(ALL),
    await store.range({ ...ALL, limit: 1 }),
    await store.range({ ...ALL, countOnly: true }),
    KEYS.map((key) => store.current(key.toString('latin1'))),
    [...HOME_LEASES, ...FAR_LEASES].map((id) => [
      store.lease(id),
      store.leaseKeys(id).map(String).sort(),
      store.leaseKeyOutside(id, []) === undefined,
    ]),
  ]);

async function stored(store: MvccStore): Promise<string> {
  const view = await store.frozen();
  const attachments = await view.iterate(attachmentRange).nextMany(1e9);
  const history = await store.history(Math.max(1, store.compactRevision + 1), store.revision, 1e9, true);
  return plain([
    attachments,
    history,
    await store.hashKv(0),
    store.keyCount,
    store.sizeInUseBytes,
    await visible(store),
  ]);
}

/** The sweep is held up meanwhile, so a read that waited for it would never end. */
async function expectSameEvents(sliced: MvccStore, atOnce: MvccStore, start: string): Promise<void> {
  const interval = { start, end: `${start}\0`, prevKv: true };
  const [keys, to] = [new WatchedKeys([interval]), sliced.revision];
  const from = Math.max(to - 3, sliced.compactRevision + 1);
  if (from > to || sliced.sweepAt(from, interval) !== undefined) return;
  const found = await sliced.watchedHistory(from, to, 1e9, keys);
  expect(found.covered).toBe(sliced.sweepAt(to, interval) === undefined ? to : to - 1);
  expect(plain(found)).toBe(plain(await atOnce.watchedHistory(from, found.covered, 1e9, keys)));
}

function overlappingDeletions(random: SimRandom): Uint8Array {
  const key = (): Buffer => KEYS[random.below(KEYS.length)] as Buffer;
  const range = () => ({
    key: key(),
    rangeEnd: [key(), key(), Buffer.of(0), Buffer.alloc(0)][random.below(4)] as Buffer,
  });
  const ops = [
    () => ({ requestDeleteRange: { ...range(), prevKv: random.float() < 0.5 } }),
    () => ({ requestDeleteRange: range() }),
    () => ({ requestRange: range() }),
    () => ({ requestPut: { key: key(), value: Buffer.of(1) } }),
  ];
  return TxnRequest.encode({ success: Array.from({ length: 4 }, () => (ops[random.below(4)] as () => object)()) });
}

/** Resolves to the number of flushes at which a deletion was unfinished. */
async function compare(seed: number): Promise<number> {
  const random = new SimRandom(seed);
  drawSegmentLimits(seed);
  const options = { self: 1n, quotaBytes: 0, sequenced: seed % 2 === 0, timers: NEVER };
  const disk = new WatchedState();
  const atOnce = await openMvcc({ ...options, state: new MemoryState(), mayDeferDeletions: () => false });
  const sliced = await openMvcc({ ...options, state: disk });
  const seen = [atOnce, sliced].map((store) => {
    const all = { results: [] as ApplyResult[], events: [] as string[] };
    store.onApplied((_, result) => all.results.push(result));
    // The events of a sweep have their sub-revisions only in the history, which `stored` compares.
    store.onEvents(({ revision, events }) =>
      all.events.push(...events.map(({ type, kv }) => plain([revision, type, kv]))),
    );
    return all;
  });
  const commands = new RandomCommands(random, atOnce);
  let [revision, flushes] = [1, 0];
  const views: Promise<void>[] = [];
  disk.flushed = async () => {
    flushes++;
    expect(await visible(sliced)).toBe(await visible(atOnce));
    for (const key of KEYS) await expectSameEvents(sliced, atOnce, key.toString('latin1'));
    expect(await stored(await openMvcc({ ...options, state: disk.copy(new MemoryState()) }))).toBe(
      await stored(atOnce),
    );
    const expected = await atOnce.hashKv(0);
    views.push(sliced.hashKv(0).then((hash) => expect(hash).toEqual(expected)));
  };
  for (let index = 1; index <= 120; index++) {
    const usualCommand = options.sequenced ? commands.nextOfPartition() : commands.next();
    const {
      kind,
      payload,
      revisions = 1,
    } = random.float() < 0.1
      ? { kind: CommandKind.txn, payload: overlappingDeletions(random), revisions: 1 }
      : usualCommand;
    let data: Uint8Array = encodeCommand(kind, 1n, index, payload);
    if (options.sequenced && takesRevision(data)) {
      revision += revisions;
      data = stamp(data, revision);
    }
    for (const store of [atOnce, sliced]) await store.apply([{ term: 1, index, type: EntryType.normal, data }]);
    // history/layouts.random.long.test.ts applies commands during a sweep.
    await sliced.massDeletion;
    await Promise.all(views.splice(0));
  }
  const [expected, actual] = seen.map(({ results, events }) => plain([results, events.sort()]));
  expect(actual).toBe(expected);
  expect(await stored(sliced)).toBe(await stored(atOnce));
  expect(await sliced.misplacedKey()).toBeUndefined();
  // Sizes are equal once both have removed their compacted history.
  for (const { results } of seen)
    for (const { response } of results) if (response.kind === 'compact') await response.physical;
  if (!options.sequenced) expect(sliced.sizeBytes).toBe(atOnce.sizeBytes);
  return flushes;
}

async function filled(keys: number): Promise<MvccStore> {
  const store = await openMvcc({ self: 1n, state: new MemoryState(), quotaBytes: 0, timers: NEVER });
  const success = Array.from({ length: keys }, (_, i) => ({
    requestPut: { key: Buffer.from(`k${i}`), value: Buffer.of(i) },
  }));
  await run(store, CommandKind.txn, TxnRequest.encode({ success }));
  return store;
}

function run(store: MvccStore, kind: CommandKind, payload: Uint8Array): Promise<void> {
  const index = store.appliedIndex + 1;
  return store.apply([{ index, term: 1, type: EntryType.normal, data: encodeCommand(kind, 1n, index, payload) }]);
}

describe('a mass deletion', () => {
  it('equals an ordinary one for clients, for readers meanwhile, and after a crash at any flush', async () => {
    // Every slice is flushed, as it would be if it were large.
    vi.spyOn(WriteBehind.prototype, 'pace').mockImplementation(async function (this: WriteBehind) {
      await this.flushed();
      await this.pause();
    });
    let flushes = 0;
    for (const seed of seeds(32)) {
      Object.assign(limits, {
        massDeletionKeys: seed % 3,
        sweptKeysMin: seed % 7 === 0 ? 2 : 0,
        massDeletionSliceKeys: 1 + (seed % 4),
        // For some seeds there is no key index, so keys are counted on disk.
        keyIndexBytesMax: seed % 5 === 0 ? 0 : usual.keyIndexBytesMax,
      });
      flushes += await compare(seed).catch((error: Error) => {
        throw new Error(`seed ${seed}: ${error.message}`, { cause: error });
      });
    }
    if (ALL_SEEDS) expect(flushes).toBeGreaterThan(200);
  });

  it('is omitted from history on request, and its pages add up to the revision', async () => {
    Object.assign(limits, { massDeletionKeys: 10, historyRevisionEventsMax: 20, rangeBatchKeys: 7 });
    const store = await filled(50);
    await run(store, CommandKind.deleteRange, DeleteRangeRequest.encode(ALL));
    expect(await store.history(3, 3, 5, true, true)).toEqual([{ revision: 3, events: [], isOmitted: true }]);
    const events: MvccEvent[] = [];
    for await (const page of pagesOf((sub) => store.revisionPage(3, sub, WatchedKeys.everything(true)))) {
      expect(page.length).toBeLessThanOrEqual(20);
      events.push(...page);
    }
    expect(events).toHaveLength(50);
    expect(plain(events)).toBe(plain((await store.history(3, 3, 5, true))[0]?.events));
  });
});
