// Moves keys between partitions while they are written, and compares random steps against one list of versions. At
// every revision each key must be in exactly one partition, and each event in exactly one partition's history.

import { afterEach, describe, expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest } from '../../proto/gen/rpc.js';
import type { SnapshotBlock } from '../../proto/gen/snapshot.js';
import { type TxnChangeInit, TxnName, TxnOutcome, TxnState } from '../../proto/gen/txn.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { NEVER } from '../../test/support/fakes/scheduler.js';
import { drawSegmentLimits } from '../../test/support/fakes/segment-limits.js';
import { seeds } from '../../test/support/seeds.js';
import { limits } from '../limits.js';
import { EntryType } from '../raft/raft-types.js';
import type { KeyRange, StoreIterator } from '../runtime/ports.js';
import type { StateSnapshot } from '../storage/storage-types.js';
import { encodeCommand, stamp } from './format/command.js';
import { only, Tag } from './format/state-records.js';
import { type MvccStore, openMvcc } from './state-machine.js';
import { CommandKind, previousOf, type RevisionEvents } from './state-machine-types.js';
import { HistoryWriter, stateAt } from './state-transfer.js';

const SELF = 1n;
const KEYS = ['a', 'a/1', 'a/2', 'b', 'c'];
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
const ALL = { ...RangeRequest.empty(), key: latin1('\0'), rangeEnd: latin1('\0') };

const shown = ({ key, value, createRevision, modRevision, version }: KeyValue): string =>
  `${Buffer.from(key)}=${Buffer.from(value)} ${createRevision}.${modRevision}.${version}`;
const eventsShown = (all: readonly RevisionEvents[]): string[] =>
  all.flatMap(({ revision, events }) =>
    events.map(({ type, kv, prev }) => `${revision} ${type} ${shown(kv)} after ${prev && shown(prev)}`),
  );

const ENTRY_TAGS: readonly number[] = [Tag.history, Tag.anchor];

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

/** Counts history lookups. */
class CountingState extends MemoryState {
  readonly looks = { all: 0 };

  override iterate(range: KeyRange): StoreIterator {
    return this.#counted(range, () => super.iterate(range));
  }

  override snapshot(): StateSnapshot {
    const view = super.snapshot();
    return { ...view, iterate: (range) => this.#counted(range, () => view.iterate(range)) };
  }

  #counted(range: KeyRange, open: () => StoreIterator): StoreIterator {
    const [tag = 0, ...key] = range.gte ?? [];
    const isLookup = ENTRY_TAGS.includes(tag) && key.length > 0;
    if (isLookup) this.looks.all++;
    return open();
  }
}

class Partition {
  readonly state = new CountingState();
  store!: MvccStore;
  readonly live: RevisionEvents[] = [];
  #index = 0;

  async open(): Promise<void> {
    const { state } = this;
    this.store = await openMvcc({
      self: SELF,
      state,
      quotaBytes: 1e9,
      sequenced: true,
      timers: NEVER,
    });
    this.store.onEvents((b) => this.live.push({ ...b, events: b.events.map((e) => ({ ...e, prev: previousOf(e) })) }));
    this.#index = this.store.appliedIndex;
  }

  async apply(kind: CommandKind, payload: Uint8Array, revision = 0): Promise<void> {
    const index = ++this.#index;
    const plain = encodeCommand(kind, SELF, index, payload);
    const data = revision > 0 ? stamp(plain, revision) : plain;
    await this.store.apply([{ term: 1, index, type: EntryType.normal, data }]);
  }

  async outcome(number: number, revision: number, changes: readonly TxnChangeInit[]): Promise<void> {
    const name = { term: 1, number };
    await this.apply(CommandKind.txnPrepare, TxnName.encode(name));
    const outcome = TxnOutcome.encode({ name, state: TxnState.COMMITTED, revision, changes });
    await this.apply(CommandKind.txnCommit, outcome, revision);
  }

  async shows(revision: number): Promise<string[]> {
    return (await this.store.rangeAt({ ...ALL, revision }, revision)).kvs.map(shown);
  }
}

class Trial {
  readonly parts: readonly Partition[];
  readonly #random: SimRandom;
  /** The partition that holds each key. */
  readonly #at = new Map(KEYS.map((key) => [key, 0]));
  readonly #kvs = new Map<string, KeyValue>();
  /** The expected keys at each revision, and all expected events. */
  readonly states: string[][] = [[], []];
  readonly events: string[] = [];
  compacted = -1;
  #number = 0;

  constructor(seed: number) {
    drawSegmentLimits(seed);
    this.parts = [new Partition(), new Partition()];
    this.#random = new SimRandom(seed);
  }

  async run(steps: number): Promise<void> {
    for (const part of this.parts) await part.open();
    for (let step = 0; step < steps; step++) await this.#step();
  }

  get revision(): number {
    return this.states.length - 1;
  }

  async #step(): Promise<void> {
    const revision = this.states.length;
    const key = KEYS[this.#random.below(KEYS.length)] as string;
    const part = this.parts[this.#at.get(key) as number] as Partition;
    const old = this.#kvs.get(key);
    const after = old && shown(old);
    const dice = this.#random.below(20);
    if (dice < 8) {
      const value = latin1(`v${++this.#number}`);
      const createRevision = old?.createRevision ?? revision;
      const kv = {
        key: latin1(key),
        value,
        createRevision,
        modRevision: revision,
        version: (old?.version ?? 0) + 1,
        lease: 0n,
      };
      this.#kvs.set(key, kv);
      this.events.push(`${revision} put ${shown(kv)} after ${after}`);
      await part.apply(CommandKind.put, PutRequest.encode({ key: kv.key, value }), revision);
    } else if (dice < 11) {
      this.#kvs.delete(key);
      if (old !== undefined) this.events.push(`${revision} delete ${key}= 0.${revision}.0 after ${after}`);
      await part.apply(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: latin1(key) }), revision);
    } else if (dice < 18) await this.#move(revision);
    else if (dice === 18) await part.store.close().then(() => part.open());
    else if (revision > 3) {
      this.compacted = Math.max(this.compacted, revision - 1 - this.#random.below(3));
      const request = CompactionRequest.encode({ revision: this.compacted });
      for (const one of this.parts) await one.apply(CommandKind.compact, request);
    }
    this.states.push([...this.#kvs].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, kv]) => shown(kv)));
  }

  /** Moves all of one partition's keys from a random key onward to the other partition. */
  async #move(revision: number): Promise<void> {
    const from = this.#random.below(2);
    const first = KEYS[this.#random.below(KEYS.length)] as string;
    const moving = KEYS.filter((key) => key >= first && this.#at.get(key) === from);
    const changes = moving.flatMap((key) => {
      const kv = this.#kvs.get(key);
      this.#at.set(key, 1 - from);
      return kv === undefined ? [] : [kv];
    });
    const went = changes.map(({ key }, sub) => ({ key, went: true, sub }));
    await this.parts[from]?.outcome(revision, revision, went);
    const came = changes.map((kv, sub) => ({ key: kv.key, value: kv.value, came: kv, sub }));
    await this.parts[1 - from]?.outcome(revision, revision, came);
  }

  async shows(revision: number): Promise<string[]> {
    return (await Promise.all(this.parts.map((part) => part.shows(revision)))).flat().sort();
  }
}

/** Restores a cluster snapshot of `parts` into a single partition. */
async function restore(parts: readonly Partition[], revision: number, compactRevision: number): Promise<MvccStore> {
  const blocks: SnapshotBlock[] = [];
  for (const { store } of parts) {
    for await (const block of stateAt(await store.frozen(), revision)) blocks.push(block);
  }
  const place = ({ kv, came }: SnapshotBlock['events'][number]): number => came || (kv?.modRevision ?? 0);
  const events = blocks.flatMap((block) => block.events).sort((a, b) => place(a) - place(b));
  const state = new MemoryState();
  const writer = new HistoryWriter(state);
  for (const event of events) await writer.add(event);
  await writer.finish({ revision, compactRevision, removedRevision: 0, revisionBound: 0 }, { index: 1, term: 1 });
  return openMvcc({ self: SELF, state, quotaBytes: 1e9, sequenced: true });
}

describe('keys that move', () => {
  it.each(seeds(60, { first: 0 }))('are in one partition at every revision (seed %i)', async (seed) => {
    const trial = new Trial(seed);
    await trial.run(60);
    const { revision, compacted, parts } = trial;
    const from = Math.max(compacted, 1);
    for (let at = from; at <= revision; at++) {
      expect({ at, shown: await trial.shows(at) }).toEqual({ at, shown: [...(trial.states[at] ?? [])].sort() });
    }
    expect(parts.reduce((sum, { store }) => sum + store.keyCount, 0)).toBe(trial.states.at(-1)?.length);
    const live = parts.flatMap((part) => part.live).sort((a, b) => a.revision - b.revision);
    expect(eventsShown(live)).toEqual(trial.events);
    const histories = await Promise.all(parts.map(({ store }) => store.history(from + 1, revision, 9999, false)));
    const told = eventsShown(histories.flat().sort((a, b) => a.revision - b.revision));
    const later = trial.events.filter((event) => Number.parseInt(event, 10) > from);
    expect(told).toEqual(later.map((event) => event.replace(/after .*/s, 'after undefined')));
  });

  it.each(seeds(8))('appear exactly once in a cluster snapshot (seed %i)', async (seed) => {
    const trial = new Trial(seed);
    await trial.run(60);
    const restored = await restore(trial.parts, trial.revision, trial.compacted);
    for (let at = Math.max(trial.compacted, 1); at <= trial.revision; at++) {
      const { kvs } = await restored.rangeAt({ ...ALL, revision: at }, at);
      expect({ at, shown: kvs.map(shown).sort() }).toEqual({ at, shown: [...(trial.states[at] ?? [])].sort() });
    }
  });

  /** Puts a key into `from` at `revision`, and moves it to `to` in the next revision. */
  async function moved(from: Partition, to: Partition, key: string, revision: number): Promise<void> {
    await from.apply(CommandKind.put, PutRequest.encode({ key: latin1(key), value: latin1(key) }), revision);
    const kv = from.store.current(key)?.kv;
    await from.outcome(revision, revision + 1, [{ key: latin1(key), went: true }]);
    await to.outcome(revision, revision + 1, [{ key: latin1(key), value: latin1(key), came: kv }]);
  }
  const open = async (count: number): Promise<Partition[]> => {
    const parts = Array.from({ length: count }, () => new Partition());
    for (const part of parts) await part.open();
    return parts;
  };
  /** Compacts, and resolves when the history has been removed from disk. */
  const compact = async (part: Partition, revision: number): Promise<void> => {
    let physical: Promise<void> | undefined;
    part.store.onApplied((_, { response }) => {
      if (response.kind === 'compact') physical = response.physical;
    });
    await part.apply(CommandKind.compact, CompactionRequest.encode({ revision }));
    await physical;
  };

  it('need no history lookup for a watch or a compaction, like new keys', async () => {
    const [old, now] = (await open(2)) as [Partition, Partition];
    await moved(old, now, 'a', 2);
    await now.apply(CommandKind.put, PutRequest.encode({ key: latin1('b'), value: latin1('new') }), 4);
    expect(eventsShown(await now.store.history(2, 4, 99, true))).toEqual(['4 put b=new 4.4.1 after undefined']);
    await compact(now, 4);
    expect(now.state.looks.all).toBe(0);
  });

  it.each(seeds(30, { first: 0 }))('leave no history behind (seed %i)', async (seed) => {
    const trial = new Trial(seed);
    await trial.run(100);
    const last = trial.revision + 1;
    for (const part of trial.parts) {
      await part.apply(CommandKind.put, PutRequest.encode({ key: latin1('z') }), last);
      await compact(part, last);
      const count = async (range: KeyRange): Promise<number> => (await part.state.iterate(range).nextMany(999)).length;
      for (const tag of ENTRY_TAGS) expect(await count(only(tag))).toBe(0);
      let changes = 0;
      for await (const { events } of stateAt(await part.store.frozen(), last)) changes += events.length;
      expect(changes).toBe(part.store.keyCount);
    }
  });

  it('stay deleted in a snapshot if their old partition has removed less history', async () => {
    const [old, now] = (await open(2)) as [Partition, Partition];
    await moved(old, now, 'a', 2);
    await now.apply(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: latin1('a') }), 4);
    await now.apply(CommandKind.put, PutRequest.encode({ key: latin1('b') }), 5);
    await compact(now, 5);
    const restored = await restore([old, now], 5, 5);
    expect((await restored.range(ALL)).kvs.map(shown)).toEqual(['b= 5.5.1']);
  });

  it('keep separate histories in a snapshot after one move to several partitions', async () => {
    const [old, one, two] = (await open(3)) as [Partition, Partition, Partition];
    const kvs = [];
    for (const [i, key] of ['a', 'b'].entries()) {
      await old.apply(CommandKind.put, PutRequest.encode({ key: latin1(key), value: latin1(key) }), 2 + i);
      kvs.push(old.store.current(key)?.kv);
    }
    await old.outcome(
      1,
      4,
      ['a', 'b'].map((key) => ({ key: latin1(key), went: true })),
    );
    for (const [i, part] of [one, two].entries()) {
      const key = latin1('ab'[i] as string);
      await part.outcome(1, 4, [{ key, value: key, came: kvs[i] }]);
    }
    await compact(old, 5);
    await one.apply(CommandKind.put, PutRequest.encode({ key: latin1('a'), value: latin1('new') }), 5);
    const restored = await restore([old, one, two], 5, 4);
    const { kvs: before } = await restored.rangeAt({ ...ALL, revision: 4 }, 4);
    expect(before.map(shown)).toEqual(['a=a 2.2.1', 'b=b 3.3.1']);
  });
});

it('uncached keys that move out are read in one scan, not with blocking point reads', async () => {
  const home = new Partition();
  await home.open();
  const keys = Array.from({ length: 30 }, (_, i) => latin1(`k${i + 10}`));
  for (const [i, key] of keys.entries()) await home.apply(CommandKind.put, PutRequest.encode({ key }), i + 2);
  await home.store.close();
  await home.open();
  let read = 0;
  const getSync = home.state.getSync.bind(home.state);
  home.state.getSync = (key) => {
    read++;
    return getSync(key);
  };
  const gone = keys.slice(5);
  await home.outcome(
    1,
    50,
    gone.map((key) => ({ key, went: true })),
  );
  expect(read).toBe(0);
  expect(home.store.keyCount).toBe(5);
  expect(await home.shows(49)).toHaveLength(30);
});

it('uncached keys move out even if they are further apart than one scan reads', async () => {
  const part = new Partition();
  await part.open();
  const leaving = Array.from({ length: 10 }, (_, i) => [`a${i}`, `c${i}`]).flat();
  const staying = Array.from({ length: limits.movePageScanKeys }, (_, i) => `b${i}`);
  await part.outcome(
    1,
    2,
    [...leaving, ...staying].map((key) => ({ key: latin1(key), value: latin1('v') })),
  );
  await part.store.close();
  await part.open();
  await part.outcome(
    2,
    3,
    leaving.map((key) => ({ key: latin1(key), went: true })),
  );
  expect((await part.shows(3)).filter((kv) => !kv.startsWith('b'))).toEqual([]);
  expect(part.store.keyCount).toBe(staying.length);
});
