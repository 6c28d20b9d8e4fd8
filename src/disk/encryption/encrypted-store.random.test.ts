// Checks that an encrypted store behaves like a map across crashes and power failures, and that its files contain no
// plaintext key or value.

import { describe, expect, it, vi } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { ALL_SEEDS, seeds } from '../../../test/support/seeds.js';
import type { KeyRange, OrderedStore, StoreSnapshot } from '../../runtime/ports.js';
import { EncryptedStore } from './encrypted-store.js';
import { VALUE } from './page-cache.js';
import { type DataKeys, Sealer } from './sealer.js';

const key = { id: 1, secret: Buffer.alloc(32, 7) };
const KEYS: DataKeys = { current: key, find: (id) => (id === key.id ? key : undefined) };
/** Small sizes, so that splits, merges and evictions are frequent. */
const SIZES = { pageBytes: 256, tableBytes: 2_000, cacheBytes: 5_000 };
const MARK = 'user-data';

type Model = Map<string, string>;

function inModel(model: Model, range: KeyRange): string[] {
  const text = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString('latin1');
  const [gt, gte, lt, lte] = [range.gt, range.gte, range.lt, range.lte].map(text);
  const isInside = (name: string): boolean => {
    if (gt !== undefined ? name <= gt : gte !== undefined && name < gte) return false;
    return lt !== undefined ? name < lt : lte === undefined || name <= lte;
  };
  const names = [...model.keys()].filter(isInside).sort();
  if (range.reverse === true) names.reverse();
  return names.slice(0, range.limit).map((name) => `${name}=${model.get(name)}`);
}

const isSame = (a: readonly string[], b: readonly string[]): boolean => a.every((text, i) => text === b[i]);

class Run {
  readonly world: SimWorld;
  readonly random;
  readonly inner: SimDisk;
  store!: OrderedStore;
  model: Model = new Map();
  /** What the store held after each write since the last synced one. */
  past: Model[] = [new Map()];
  readonly frozen: { readonly snapshot: StoreSnapshot; readonly model: Model }[] = [];

  constructor(seed: number) {
    this.world = new SimWorld(seed);
    this.random = this.world.randomOf('test');
    this.inner = new SimDisk(this.world);
  }

  async open(): Promise<void> {
    const sealer = new Sealer(KEYS, this.random, 'store', '/store');
    this.store = await this.world.wait(
      EncryptedStore.open(await this.inner.openStore('/store'), sealer, SIZES),
      60_000,
    );
  }

  name(): string {
    const { random } = this;
    const length = random.below(20) === 0 ? 400 : random.below(12);
    return `${MARK}/${random.below(200)}${'x'.repeat(length)}`;
  }

  async write(): Promise<void> {
    const { random } = this;
    const batch = this.store.batch();
    const removes = random.below(3) === 0;
    const next = new Map(this.model);
    for (let count = random.below(40) + 1; count > 0; count--) {
      const name = this.name();
      if (removes || random.below(4) === 0) {
        batch.del(Buffer.from(name));
        next.delete(name);
      } else {
        const value = `${MARK}${random.below(1e9)}`.repeat(random.below(10) === 0 ? 30 : 1);
        batch.put(Buffer.from(name), Buffer.from(value));
        next.set(name, value);
      }
    }
    const sync = random.below(4) === 0;
    await this.world.wait(batch.write({ sync }), 60_000);
    this.model = next;
    if (sync) this.past = [];
    this.past.push(next);
  }

  range(): KeyRange {
    const { random } = this;
    const [a, b] = [Buffer.from(this.name()), Buffer.from(this.name())];
    const lower = [{}, { gte: a }, { gt: a }][random.below(3)];
    const upper = [{}, { lt: b }, { lte: b }][random.below(3)];
    const limit = random.below(2) === 0 ? {} : { limit: random.below(30) };
    return { ...lower, ...upper, ...limit, reverse: random.below(2) === 0 };
  }

  async list(view: Pick<OrderedStore, 'iterate'>, range: KeyRange): Promise<string[]> {
    const iterator = view.iterate(range);
    const out: string[] = [];
    for (;;) {
      const entries = await this.world.wait(iterator.nextMany(1 + this.random.below(50)), 60_000);
      if (entries.length === 0) break;
      for (const [name, value] of entries) out.push(`${Buffer.from(name)}=${Buffer.from(value)}`);
    }
    await iterator.close();
    return out;
  }

  async compare(): Promise<void> {
    const range = this.range();
    expect(await this.list(this.store, range)).toEqual(inModel(this.model, range));
    const name = this.name();
    const found = this.store.getSync(Buffer.from(name));
    expect(found && Buffer.from(found).toString()).toBe(this.model.get(name));
    const frozen = this.frozen[this.random.below(this.frozen.length + 1)];
    if (frozen !== undefined) expect(await this.list(frozen.snapshot, range)).toEqual(inModel(frozen.model, range));
  }

  async freeze(): Promise<void> {
    if (this.frozen.length > 2) await this.frozen.shift()?.snapshot.close();
    this.frozen.push({ snapshot: this.store.snapshot(), model: this.model });
  }

  async crash(powerFails: boolean): Promise<void> {
    this.frozen.length = 0;
    this.inner.crash(powerFails);
    await this.open();
    const all = await this.list(this.store, {});
    const held = this.past.findLast((model) => model.size === all.length && isSame(all, inModel(model, {})));
    expect(held, 'what is left is none of the moments since the last synced write').toBeDefined();
    if (!powerFails) expect(all).toEqual(inModel(this.model, {}));
    this.model = held as Model;
    this.past = [this.model];
  }

  async clear(): Promise<void> {
    const [gte, lt] = [this.name(), this.name()].sort() as [string, string];
    await this.world.wait(this.store.clear(Buffer.from(gte), Buffer.from(lt)), 60_000);
    this.model = new Map([...this.model].filter(([name]) => name < gte || name >= lt));
    // A clear takes several writes. Sync them, so that a crash cannot leave it half done.
    await this.world.wait(this.store.batch().write({ sync: true }), 60_000);
    this.past = [this.model];
  }
}

describe('an encrypted store', () => {
  it.each(seeds(2))('holds what was written, seed %i', async (seed) => {
    const run = new Run(seed);
    await run.open();
    for (let step = 0; step < 120; step++) {
      const kind = run.random.below(100);
      if (kind < 55) await run.write();
      else if (kind < 88) await run.compare();
      else if (kind < 93) await run.freeze();
      else if (kind < 95) await run.clear();
      else if (kind < 96) await run.world.wait(run.store.compactRange(Buffer.alloc(0), Buffer.from([255])), 60_000);
      else await run.crash(run.random.below(3) > 0);
    }
    const stored = [...run.inner.contents('/store')].map(
      ([name, value]) => name + Buffer.from(value).toString('latin1'),
    );
    expect(stored.join().includes(MARK)).toBe(false);
    // Garbage is removed: only the tree, a few obsolete nodes and recent writes remain.
    const bytes = stored.reduce((sum, text) => sum + text.length, 0);
    const held = inModel(run.model, {}).reduce((sum, text) => sum + text.length, 0);
    // Other seeds can end with open snapshots, or just after a large deletion, and then exceed this bound.
    if (ALL_SEEDS) expect(bytes).toBeLessThan(6 * held + 60_000);
  });

  it('has no record encrypted with an old data key after a compaction', async () => {
    const run = new Run(1);
    const next = { id: 2, secret: Buffer.alloc(32, 8) };
    const keys = { current: key, find: (id: number) => (id === key.id ? key : next) };
    const sealer = new Sealer(keys, run.random, 'store', '/store');
    const inner = await run.inner.openStore('/store');
    const store = await run.world.wait(EncryptedStore.open(inner, sealer, SIZES), 60_000);
    const batch = store.batch();
    for (const bytes of [10, 1_000]) batch.put(Buffer.from(`${bytes}`), Buffer.alloc(bytes));
    await run.world.wait(batch.write({ sync: true }), 60_000);
    await run.world.wait(store.compactRange(), 60_000);
    keys.current = next;
    await run.world.wait(store.compactRange(), 60_000);
    const ids = [...run.inner.contents('/store').values()].map((sealed) => sealed[4]);
    expect(new Set(ids)).toEqual(new Set([next.id]));
  });

  it('refuses to open, and removes no page, if its root is missing', async () => {
    const run = new Run(1);
    await run.open();
    for (let i = 0; i < 5; i++) await run.write();
    await run.world.wait(run.store.compactRange(Buffer.alloc(0), Buffer.from([255])), 60_000);
    await run.store.close();
    const inner = await run.inner.openStore('/store');
    const batch = inner.batch();
    batch.del(Buffer.from('tree'));
    await run.world.wait(batch.write({ sync: true }), 60_000);
    await inner.close();
    const before = run.inner.contents('/store');
    await expect(run.open()).rejects.toThrow('/store: the root record of the encrypted database is missing');
    expect(run.inner.contents('/store')).toEqual(before);
  });

  it('does not read large values for a keys-only scan', async () => {
    const run = new Run(1);
    const inner = await run.inner.openStore('/store');
    const sealer = new Sealer(KEYS, run.random, 'store', '/store');
    const store = await run.world.wait(EncryptedStore.open(inner, sealer, SIZES), 60_000);
    const batch = store.batch();
    for (let i = 10; i < 40; i++) batch.put(Buffer.from(String(i)), Buffer.alloc(1_000));
    await run.world.wait(batch.write({ sync: true }), 60_000);
    const read = vi.spyOn(inner, 'getMany');
    const keys = async (): Promise<number> => {
      const { length } = await run.world.wait(store.iterate({ keysOnly: true }).nextMany(100), 60_000);
      return length;
    };
    // Check both before and after the keys are merged into the tree.
    expect(await keys()).toBe(30);
    await run.world.wait(store.compactRange(), 60_000);
    expect(await keys()).toBe(30);
    const values = read.mock.calls.flatMap(([requested]) => requested).filter(([kind]) => kind === VALUE);
    expect(values).toEqual([]);
  });
});
