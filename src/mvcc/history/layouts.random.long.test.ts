// Runs random commands on a store that deletes in one step, and on one that sweeps while it applies, collects garbage and
// crashes at any write. Its state is then converted to records and back, with crashes too. They must never differ.

import { afterEach, describe, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { PutRequest, RangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { MemoryState, SlowState } from '../../../test/support/fakes/memory-state.js';
import {
  FAR_LEASES,
  HOME_LEASES,
  KEYS,
  type RandomCommand,
  RandomCommands,
} from '../../../test/support/fakes/random-commands.js';
import { NEVER, turn } from '../../../test/support/fakes/scheduler.js';
import { ALL_SEEDS, seeds } from '../../../test/support/seeds.js';
import { limits } from '../../limits.js';
import { migrateState } from '../../migrations/old-state.js';
import { convertToRecords, convertToSegments } from '../../migrations/records/conversion.js';
import { type Entry, EntryType } from '../../raft/raft-types.js';
import type { Logger } from '../../runtime/ports.js';
import type { StateBatch } from '../../storage/storage-types.js';
import { encodeCommand, stamp, takesRevision } from '../format/command.js';
import { attachmentRange, only, RECORD_LAYOUT_TAGS, Tag } from '../format/state-records.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind, previousOf } from '../state-machine-types.js';
import { stateAt } from '../state-transfer.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const SEEDS = 16;
const COMMANDS = 200;
const ALL = { ...RangeRequest.empty(), key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/** Makes values comparable whatever class holds their bytes. */
const plain = (value: unknown): string =>
  JSON.stringify(value, function (this: Record<string, unknown>, name, one) {
    const original = this[name];
    if (original instanceof Uint8Array) return Buffer.from(original).toString('latin1');
    return typeof one === 'bigint' ? String(one) : one;
  });

/** A disk whose writes take some ticks. `onStep` is called after each. */
class SteppedState extends SlowState {
  onStep = (): void => {};
  ticks = (): number => 0;

  constructor() {
    super();
    const { files } = this;
    const [append, remove] = [files.append.bind(files), files.remove.bind(files)];
    files.append = (...args) => this.#step(() => append(...args));
    files.remove = (...args) => this.#step(() => remove(...args));
  }

  async #step(write: () => Promise<void>): Promise<void> {
    for (let ticks = this.ticks(); ticks > 0; ticks--) await turn();
    await write();
    this.onStep();
  }

  override write(batch: StateBatch): Promise<void> {
    return this.#step(() => super.write(batch));
  }

  override commit(batch: StateBatch, applied: { readonly index: number; readonly term: number }): Promise<void> {
    return this.#step(() => {
      Object.assign(this, { appliedIndex: applied.index, appliedTerm: applied.term });
      return super.write(batch);
    });
  }
}

const visible = (store: MvccStore): Promise<string> =>
  Promise.all([
    store.range(ALL),
    store.range({ ...ALL, limit: 1, keysOnly: true }),
    store.range({ ...ALL, countOnly: true }),
    KEYS.map((key) => store.current(key.toString('latin1'))?.kv),
    [...HOME_LEASES, ...FAR_LEASES].map((id) => [
      store.lease(id),
      store.leaseKeys(id).map(String).sort(),
      store.leaseKeyOutside(id, []) === undefined,
    ]),
  ]).then(plain);

/** Everything that a store has once its background work has ended. */
async function stored(store: MvccStore): Promise<string[]> {
  await store.massDeletion;
  await store.backgroundWork();
  const first = Math.max(1, store.compactRevision);
  const all: unknown[] = [await visible(store), await store.hashKv(0), store.keyCount, store.sizeInUseBytes];
  all.push(await store.misplacedKey(), await store.history(first, store.revision, 1e9, true));
  for (let revision = first; revision <= store.revision; revision++) all.push(await store.range({ ...ALL, revision }));
  const view = await store.frozen();
  all.push(await view.iterate(attachmentRange).nextMany(1e9));
  await view.close();
  return all.map(plain);
}

/** The changes in a cluster snapshot, which must be exactly those that the compaction keeps. */
async function kept(store: MvccStore): Promise<string> {
  const events: unknown[] = [];
  for await (const block of stateAt(await store.frozen(), Math.max(store.revision, store.compactRevision)))
    events.push(...block.events);
  return plain([store.sizeBytes, events]);
}

class Trial {
  readonly #random: SimRandom;
  readonly #sequenced: boolean;
  readonly #log: Entry[] = [];
  readonly #errors: string[] = [];
  #revision = 1;
  crashes = 0;

  constructor(seed: number) {
    this.#random = new SimRandom(seed);
    this.#sequenced = seed % 2 === 0;
  }

  #open(state: MemoryState, options: { mayDeferDeletions?: () => boolean } = {}) {
    const error: Logger['error'] = (fields, message) => void this.#errors.push(`${message}: ${fields['error']}`);
    const logger: Logger = { debug() {}, info() {}, warn() {}, error, child: () => logger };
    return openMvcc({ self: 1n, quotaBytes: 0, sequenced: this.#sequenced, timers: NEVER, logger, state, ...options });
  }

  #command(commands: RandomCommands): RandomCommand {
    const random = this.#random;
    const key = (): Buffer => KEYS[random.below(KEYS.length)] as Buffer;
    const value = (): Buffer => Buffer.alloc([0, 3, 40, 700, 9_000][random.below(5)] as number, `${random.below(99)}`);
    const dice = random.float();
    // One key changes often enough to get anchors.
    if (dice < 0.25) return { kind: CommandKind.put, payload: PutRequest.encode({ key: KEYS[4], value: value() }) };
    if (dice < 0.4) return { kind: CommandKind.put, payload: PutRequest.encode({ key: key(), value: value() }) };
    if (dice > 0.47) return this.#sequenced ? commands.nextOfPartition() : commands.next();
    const ops = [
      () => ({ requestDeleteRange: { key: key(), rangeEnd: key(), prevKv: random.float() < 0.5 } }),
      () => ({ requestDeleteRange: { key: key() } }),
      () => ({ requestRange: { key: key(), rangeEnd: Buffer.of(0) } }),
      () => ({ requestPut: { key: key(), value: value() } }),
    ];
    const success = Array.from({ length: 4 }, () => (ops[random.below(4)] as () => object)());
    return { kind: CommandKind.txn, payload: TxnRequest.encode({ success }) };
  }

  #next(commands: RandomCommands): Entry {
    const { kind, payload, revisions = 1 } = this.#command(commands);
    const index = this.#log.length + 1;
    let data: Uint8Array = encodeCommand(kind, 1n, index, payload);
    if (this.#sequenced && takesRevision(data)) {
      this.#revision += revisions;
      data = stamp(data, this.#revision);
    }
    this.#log.push({ term: 1, index, type: EntryType.normal, data });
    return this.#log.at(-1) as Entry;
  }

  async run(): Promise<void> {
    const random = this.#random;
    const reference = await this.#open(new MemoryState(), { mayDeferDeletions: () => false });
    const disk = new SteppedState();
    const store = await this.#open(disk);
    const crashed: MemoryState[] = [];
    const steps = new SimRandom(random.below(1e9));
    disk.ticks = () => steps.below(4);
    disk.onStep = () => void (steps.float() < 0.06 && crashed.push(disk.copy(new MemoryState())));
    const [expected, actual] = [reference, store].map((one) => {
      const seen = { results: [] as string[], events: [] as string[] };
      one.onApplied((_, result) => seen.results.push(plain(result)));
      one.onEvents(({ revision, events }) => seen.events.push(...events.map(({ kv }) => `${revision} ${kv.key}`)));
      one.onEvents(({ events }) => {
        for (const event of events) if (event.type === 'put') seen.results.push(plain([event.kv, previousOf(event)]));
      });
      return seen;
    });
    const commands = new RandomCommands(random, reference);
    const checks: Promise<unknown>[] = [];
    /** Starts a read on both stores, which continues while later commands are applied. */
    const compare = async (read: (one: MvccStore) => Promise<unknown>): Promise<void> => {
      const outcomeOf = (one: MvccStore): Promise<string> => read(one).then(plain, ({ message }: Error) => message);
      const got = outcomeOf(store);
      const want = await outcomeOf(reference);
      const check = got.then((text) => void (/compacted/.test(text) || expect(text).toBe(want)));
      check.catch(() => {});
      checks.push(check);
    };
    for (let count = 0; count < COMMANDS; count++) {
      const entry = this.#next(commands);
      for (const one of [reference, store]) await one.apply([entry]);
      const [dice, { revision, compactRevision }] = [random.float(), store];
      const past = Math.min(revision, Math.max(1, compactRevision, revision - random.below(40)));
      const key = KEYS[random.below(KEYS.length)] as Buffer;
      if (dice < 0.15) await compare(visible);
      else if (dice < 0.25) await compare((one) => one.range({ ...ALL, revision: past, limit: count % 3 }));
      else if (dice < 0.35) await compare((one) => one.range({ ...RangeRequest.empty(), key, revision: past }));
      else if (dice < 0.45)
        await compare((one) => one.history(past + 1, revision, 1e9, past > one.compactRevision + 9));
      else if (dice < 0.46) checks.push(dice < 0.455 ? store.defragment() : store.erase());
      for (let ticks = random.float() < 0.3 ? random.below(12) : 0; ticks > 0; ticks--) await turn();
    }
    await Promise.all([...checks, store.massDeletion]);
    expect(actual?.results).toEqual(expected?.results);
    expect(actual?.events.sort()).toEqual(expected?.events.sort());
    const want = await stored(reference);
    expect(await stored(store)).toEqual(want);
    await this.#checkSpace(store, disk, reference);
    const follower = await this.#install(store);
    await store.close();
    const unconverted = new Set([...crashed, follower]);
    disk.onStep = () => void (steps.float() < 0.2 && crashed.push(disk.copy(new MemoryState())));
    await convertToRecords(disk.hold());
    crashed.push(disk.copy(new MemoryState()));
    await convertToSegments(disk.hold());
    for (const state of [...crashed.splice(0), follower]) {
      if (!unconverted.has(state)) await migrateState(state);
      const restarted = await this.#open(state);
      await restarted.apply(this.#log.slice(restarted.appliedIndex));
      expect(await stored(restarted)).toEqual(want);
      await this.#checkSpace(restarted, state, reference);
      this.crashes++;
    }
    // Random commands include writes to a prepared partition.
    expect(this.#errors.filter((error) => !error.includes('out of order'))).toEqual([]);
  }

  /** Nothing that was removed, converted or interrupted stays on disk. */
  async #checkSpace(store: MvccStore, state: MemoryState, reference: MvccStore): Promise<void> {
    // With a sequencer, how much is removed depends on the revision at the time of the removal.
    if (!this.#sequenced) expect(await kept(store)).toBe(await kept(reference));
    await store.defragment();
    const count = async (tag: number): Promise<number> => (await state.iterate(only(tag)).nextMany(1e9)).length;
    for (const tag of [...RECORD_LAYOUT_TAGS, Tag.removed]) expect([tag, await count(tag)]).toEqual([tag, 0]);
    expect(state.files.blocks.size).toBe(await count(Tag.segment));
    expect(state.files.bytes).toBeLessThan(3 * store.sizeBytes + 1);
  }

  async #install(leader: MvccStore): Promise<MemoryState> {
    const { index, term, chunks } = await leader.exportSnapshot();
    const state = new MemoryState();
    const replacement = state.replace();
    for await (const chunk of chunks) await leader.importChunk(replacement, chunk);
    await replacement.finish({ index, term });
    return state;
  }
}

describe('segments', () => {
  it('are the same after a sweep, a conversion and a crash at any write', async () => {
    let crashes = 0;
    for (const seed of seeds(SEEDS)) {
      const random = new SimRandom(seed);
      const pick = (...values: number[]): number => values[random.below(values.length)] as number;
      Object.assign(limits, {
        segmentBytes: pick(100, 2_000, 30_000),
        inlineValueBytesMax: pick(0, 10, 512),
        massDeletionKeys: pick(0, 0, 1, 2_000),
        massDeletionSliceKeys: pick(1, 2, 500),
        mvccCacheBytesMax: pick(1, 1_000_000),
        keyIndexBytesMax: pick(0, usual.keyIndexBytesMax, usual.keyIndexBytesMax),
        rangeFastPathKeysMax: pick(0, 1_000),
        rangeBatchKeys: pick(2, 1_000),
        builtStateWriteRecords: pick(2, 20, usual.builtStateWriteRecords),
      });
      const trial = new Trial(seed);
      await trial.run().catch((error: Error) => {
        error.message = `seed ${seed}: ${error.message}`;
        throw error;
      });
      crashes += trial.crashes;
    }
    if (ALL_SEEDS) expect(crashes).toBeGreaterThan(3 * SEEDS);
  });
});
