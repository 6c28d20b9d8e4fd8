// Compares random commands against a naive model of etcd's data: lists of versions, searched linearly.

import { afterEach, describe, expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import {
  CompactionRequest,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../proto/gen/rpc.js';
import { layoutOfSeed, using } from '../../test/support/fakes/layouts.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { NEVER } from '../../test/support/fakes/scheduler.js';
import type { RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { EntryType } from '../raft/raft-types.js';
import { encodeCommand } from './format/command.js';
import type { Layout } from './history/open-history.js';
import { type MvccStore, openMvcc } from './state-machine.js';
import { type ApplyResult, CommandKind, type RevisionEvents } from './state-machine-types.js';

const SELF = 1n;
const KEYS = ['a', 'a/1', 'a/1/x', 'a/2', 'b', 'b\0', 'b\0\0', 'c', '\xff'];
const FOLDERS = ['a/', 'a/1/'];
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

interface Version {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  readonly version: number;
  readonly deleted: boolean;
}

class Model {
  revision = 1;
  compacted = -1;
  readonly versions: Version[] = [];

  at(key: string, revision: number): Version | undefined {
    const last = this.versions.findLast((v) => v.key === key && v.mod <= revision);
    return last === undefined || last.deleted ? undefined : last;
  }

  range(from: string, end: string, revision: number): Version[] {
    const inside = (key: string): boolean => (end === '' ? key === from : key >= from && (end === '\0' || key < end));
    return KEYS.filter(inside)
      .sort()
      .map((key) => this.at(key, revision))
      .filter((v) => v !== undefined);
  }

  /** Applies changes of one revision: [key, value], or [key, undefined] for a delete. */
  write(changes: (readonly [string, string | undefined])[]): void {
    const mod = this.revision + 1;
    let wrote = false;
    for (const [key, value] of changes) {
      const old = this.at(key, mod);
      if (value === undefined && old === undefined) continue;
      wrote = true;
      const create = value === undefined ? 0 : (old?.create ?? mod);
      const version = value === undefined ? 0 : (old?.version ?? 0) + 1;
      this.versions.push({ key, value: value ?? '', create, mod, version, deleted: value === undefined });
    }
    if (wrote) this.revision = mod;
  }
}

const shown = (kv: KeyValue): Omit<Version, 'deleted'> => ({
  key: Buffer.from(kv.key).toString('latin1'),
  value: Buffer.from(kv.value).toString('latin1'),
  create: kv.createRevision,
  mod: kv.modRevision,
  version: kv.version,
});
const expected = ({ key, value, create, mod, version }: Version): Omit<Version, 'deleted'> => ({
  key,
  value,
  create,
  mod,
  version,
});

class Driver {
  readonly state: MemoryState;
  store: MvccStore;
  events: RevisionEvents[] = [];
  index = 0;
  #results = new Map<number, ApplyResult>();

  /** Applies the same commands, but has proposed none of them, and uses the other layout. */
  readonly follower: MvccStore;
  readonly layout: Layout;

  constructor(state: MemoryState, layout: Layout, store: MvccStore, follower: MvccStore) {
    this.state = state;
    this.layout = layout;
    this.store = store;
    this.follower = follower;
    this.#listen();
  }

  static async open(state: MemoryState, layout: Layout, self = SELF): Promise<MvccStore> {
    return openMvcc({ self, state, quotaBytes: 1e9, ...using(layout), ...(self === SELF && { timers: NEVER }) });
  }

  #listen(): void {
    this.store.onApplied((command, result) => this.#results.set(command.request, result));
    this.store.onEvents((events) => this.events.push(events));
  }

  async reopen(): Promise<void> {
    await this.store.close();
    this.store = await Driver.open(this.state, this.layout);
    this.index = this.store.appliedIndex;
    this.#listen();
  }

  async apply(kind: CommandKind, payload: Uint8Array): Promise<ApplyResult> {
    const index = ++this.index;
    const data = encodeCommand(kind, SELF, index, payload);
    const entry = { term: 1, index, type: EntryType.normal, data };
    await this.store.apply([entry]);
    await this.follower.apply([entry]);
    return this.#results.get(index) as ApplyResult;
  }
}

class Trial {
  readonly #random: SimRandom;
  readonly #model = new Model();
  readonly #driver: Driver;
  #number = 0;

  constructor(seed: number, driver: Driver) {
    this.#random = new SimRandom(seed);
    this.#driver = driver;
  }

  #key(): string {
    return KEYS[this.#random.below(KEYS.length)] as string;
  }

  #bounds(): [string, string] {
    const folder = FOLDERS[this.#random.below(2 * FOLDERS.length)];
    if (folder !== undefined) return [folder, `${folder.slice(0, -1)}0`];
    const ends = ['', '\0', 'b', 'c', this.#key()];
    return [this.#key(), ends[this.#random.below(ends.length)] as string];
  }

  async step(): Promise<void> {
    const dice = this.#random.float();
    if (dice < 0.35) await this.#put();
    else if (dice < 0.5) await this.#delete();
    else if (dice < 0.65) await this.#txn();
    else if (dice < 0.68) await this.#compact();
    else if (dice < 0.7) await this.#driver.reopen();
    else await this.#range();
    expect(this.#driver.store.revision).toBe(this.#model.revision);
  }

  async #put(): Promise<void> {
    const [key, value] = [this.#key(), `v${++this.#number}`];
    const before = this.#model.at(key, this.#model.revision);
    this.#model.write([[key, value]]);
    const request = PutRequest.encode({ key: latin1(key), value: latin1(value), prevKv: true });
    const result = await this.#driver.apply(CommandKind.put, request);
    expect(result.revision).toBe(this.#model.revision);
    const prev = result.response.kind === 'put' ? result.response.put.prevKv : undefined;
    expect(prev && shown(prev)).toEqual(before && expected(before));
  }

  async #delete(): Promise<void> {
    const [from, end] = this.#bounds();
    const gone = this.#model.range(from, end, this.#model.revision);
    this.#model.write(gone.map((v) => [v.key, undefined] as const));
    const request = DeleteRangeRequest.encode({ key: latin1(from), rangeEnd: latin1(end), prevKv: true });
    const { response } = await this.#driver.apply(CommandKind.deleteRange, request);
    const deleted = response.kind === 'deleteRange' ? response.deleteRange : undefined;
    expect(deleted?.deleted).toBe(gone.length);
    expect(deleted?.prevKvs.map(shown)).toEqual(gone.map(expected));
  }

  /**
   * Runs a transaction: if `guard` has a certain version, puts one key and reads a range; otherwise deletes a range.
   */
  async #txn(): Promise<void> {
    const [guard, key, value] = [this.#key(), this.#key(), `v${++this.#number}`];
    const [from, end] = this.#bounds();
    const version = this.#random.below(3);
    const succeeds = (this.#model.at(guard, this.#model.revision)?.version ?? 0) === version;
    const inside = this.#model.range(from, end, this.#model.revision);
    this.#model.write(succeeds ? [[key, value]] : inside.map((v) => [v.key, undefined] as const));
    const range = { key: latin1(from), rangeEnd: latin1(end) };
    const payload = TxnRequest.encode({
      compare: [{ key: latin1(guard), target: CompareTarget.VERSION, result: CompareResult.EQUAL, version }],
      success: [{ requestPut: { key: latin1(key), value: latin1(value) } }, { requestRange: range }],
      failure: [{ requestDeleteRange: range }],
    });
    const { response } = await this.#driver.apply(CommandKind.txn, payload);
    const txn = response.kind === 'txn' ? response.txn : undefined;
    expect(txn?.succeeded).toBe(succeeds);
    const read = txn?.responses[1]?.responseRange?.kvs.map(shown);
    if (succeeds) expect(read).toEqual(this.#model.range(from, end, this.#model.revision).map(expected));
  }

  async #compact(): Promise<void> {
    const revision = this.#random.below(this.#model.revision + 2);
    const { error, response } = await this.#driver.apply(CommandKind.compact, CompactionRequest.encode({ revision }));
    const refused = revision <= this.#model.compacted || revision > this.#model.revision;
    expect(error !== undefined).toBe(refused);
    if (refused) return;
    this.#model.compacted = revision;
    if (response.kind === 'compact' && this.#random.float() < 0.7) await response.physical;
  }

  async #range(): Promise<void> {
    const [from, end] = this.#bounds();
    const revision = this.#random.float() < 0.5 ? 0 : this.#random.below(this.#model.revision + 2);
    const limit = this.#random.below(4);
    const request = { ...RangeRequest.empty(), key: latin1(from), rangeEnd: latin1(end), revision, limit };
    const { store } = this.#driver;
    if (revision > this.#model.revision) return expectError(store.range(request), 'future revision');
    if (revision > 0 && revision < this.#model.compacted) return expectError(store.range(request), 'compacted');
    const found = this.#model.range(from, end, revision || this.#model.revision);
    const response = await store.range(request);
    const kept = limit > 0 ? found.slice(0, limit) : found;
    expect(response.kvs.map(shown)).toEqual(kept.map(expected));
    expect([response.count, response.more]).toEqual([found.length, limit > 0 && found.length > limit]);
  }

  /** Runs the final checks of history, hashes and the whole state. */
  async finish(): Promise<void> {
    const { store, state, layout } = this.#driver;
    expect(store.layout).toBe(layout);
    const from = Math.max(2, this.#model.compacted + 1);
    const history = await store.history(from, store.revision, 10_000, false);
    const changes = history.flatMap((r) => r.events.map((e) => [r.revision, e.type, toText(e.kv.key)]));
    const wanted = this.#model.versions
      .filter((v) => v.mod >= from)
      .map((v) => [v.mod, v.deleted ? 'delete' : 'put', v.key]);
    expect(changes).toEqual(wanted);
    expect(await store.misplacedKey()).toBeUndefined();
    const { hash } = await store.hashKv(0);
    expect((await this.#driver.follower.hashKv(0)).hash).toBe(hash);
    // A store that receives the state as a snapshot must be identical.
    const exported = await store.exportSnapshot();
    const copy = new MemoryState();
    const other = await Driver.open(copy, 'segments');
    await other.suspend();
    const replacement = copy.replace();
    for await (const chunk of exported.chunks) await other.importChunk(replacement, chunk);
    await replacement.finish({ index: exported.index, term: exported.term });
    let wasReset = false;
    other.onReset(() => {
      wasReset = true;
    });
    const reloaded = other.reload();
    // The applied index must not advance before the reset is announced: code that waits for the index assumes that it
    // has seen all notifications.
    for (; !wasReset; await Promise.resolve()) expect(other.appliedIndex).toBe(0);
    await reloaded;
    expect([other.revision, other.keyCount]).toEqual([store.revision, store.keyCount]);
    expect((await other.hashKv(0)).hash).toBe(hash);
    await this.#driver.reopen();
    expect((await this.#driver.store.hashKv(0)).hash).toBe(hash);
    expect(state.appliedIndex).toBe(this.#driver.index);
  }
}

const toText = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

async function expectError(promise: Promise<unknown>, text: string): Promise<void> {
  await expect(promise).rejects.toSatisfy((error: RpcError) => error.message.includes(text));
}

describe('the state machine', () => {
  const usual = { ...limits };
  afterEach(() => {
    Object.assign(limits, usual);
  });

  it('matches a naive model: 60 seeds', { timeout: 120_000 }, async () => {
    for (let seed = 1; seed <= 60; seed++) {
      const state = new MemoryState();
      // For half of the seeds, every range is read from disk.
      (limits as { rangeFastPathKeysMax: number }).rangeFastPathKeysMax = seed % 2 === 0 ? 0 : 1_000;
      // Old revisions are read in several batches, and for a third of the seeds the key log soon drops them.
      (limits as { rangeBatchKeys: number }).rangeBatchKeys = [1, 2, 5, 1_000, 1_000][seed % 5] as number;
      Object.assign(limits, { keyLogBytesMax: seed % 3 === 0 ? 1_000 : 1_000_000 });
      // For a quarter of the seeds, deleting more than one key is a mass deletion.
      Object.assign(limits, { massDeletionKeys: seed % 4 === 1 ? 1 : 2_000, massDeletionSliceKeys: 2 });
      const layout = layoutOfSeed(seed);
      const follower = await Driver.open(new MemoryState(), layout === 'segments' ? 'records' : 'segments', 2n);
      const trial = new Trial(seed, new Driver(state, layout, await Driver.open(state, layout), follower));
      try {
        for (let i = 0; i < 200; i++) await trial.step();
        await trial.finish();
      } catch (error) {
        throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
      }
    }
  });
});
