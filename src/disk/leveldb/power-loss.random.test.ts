// Writes randomly to a real LevelDB and simulates a power failure at a random moment. The store must then hold a prefix
// of the writes that includes all synced ones.

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { seeds } from '../../../test/support/seeds.js';
import type { OrderedStore } from '../../runtime/ports.js';
import { RealDisk } from '../real-disk.js';
import { readRecords, SYNC_MARK } from './log-format.js';
import { readManifest } from './manifest.js';
import { checkLevel } from './start-check.js';

const LIVES = 3;
const WAVES = 40;
const BLOCK_BYTES = 32_768;
const PAGE_BYTES = 4_096;
const SECTOR_BYTES = 512;
const SHORTEST_LOSS_BYTES = 16;
/** LevelDB's minimum write buffer, so that logs are switched often. */
const OPTIONS = { writeBufferBytes: 64 * 1024 };
const disk = new RealDisk();

const logsIn = (folder: string): string[] => readdirSync(folder).filter((name) => name.endsWith('.log'));

function currentManifest(folder: string): Buffer {
  return readFileSync(join(folder, readFileSync(join(folder, 'CURRENT'), 'utf8').trim()));
}

/** The end of the last synced record that another one follows. LevelDB appended that one only after the sync. */
function endOfCompletedSync(log: Buffer): number {
  for (let at = log.lastIndexOf(SYNC_MARK); at > 0; at = log.lastIndexOf(SYNC_MARK, at - 1)) {
    const end = at + SYNC_MARK.length;
    if (end < log.length && readRecords(log.subarray(0, end)).end === end) return end;
  }
  return 0;
}

class Run {
  readonly #random: SimRandom;
  readonly #folder: string;
  /** Number of writes in each wave. A wave's writes are concurrent, and may be applied in any order. */
  readonly waves: number[] = [];
  /** Number of waves (groups of concurrent writes) that are completely durable. */
  durable = 0;
  /** The synced length of each log. */
  #synced = new Map<string, number>();

  readonly #life: number;

  constructor(random: SimRandom, folder: string, life: number) {
    this.#random = random;
    this.#folder = folder;
    this.#life = life;
  }

  #key(wave: number, write: number): string {
    return `${this.#life}/${String(wave).padStart(4, '0')}.${write}`;
  }

  /** Picks value sizes so that records start and end anywhere in a block, and some span several blocks. */
  #valueBytes(): number {
    const kind = this.#random.below(8);
    if (kind === 0) return this.#random.below(3 * BLOCK_BYTES);
    if (kind > 2) return this.#random.below(600);
    const newest = Math.max(...this.#sizes().values());
    return Math.max(0, BLOCK_BYTES - (newest % BLOCK_BYTES) - this.#random.below(80));
  }

  #write(store: OrderedStore, key: string, sync: boolean): Promise<void> {
    const batch = store.batch();
    const value = Buffer.alloc(this.#valueBytes(), this.#random.below(2) === 0 ? 0 : key);
    batch.put(Buffer.from(key), value);
    for (let more = this.#random.below(3); more > 0; more--) batch.put(Buffer.from(`x${more}`), Buffer.from(key));
    return batch.write({ sync });
  }

  async work(store: OrderedStore): Promise<void> {
    const syncs = 1 + this.#random.below(20);
    for (let left = this.#random.below(WAVES); left > 0; left--) {
      const wave = this.waves.length;
      const alone = this.#random.below(4) > 0;
      const writes = alone ? 1 : 2 + this.#random.below(4);
      const sync = this.#random.below(syncs) === 0;
      const before = this.#sizes();
      await Promise.all(
        Array.from({ length: writes }, (_, i) => this.#write(store, this.#key(wave, i), sync && i === 0)),
      );
      this.waves.push(writes);
      if (!sync) continue;
      // Other writes of the same concurrent group (wave) may be ordered after the synced one.
      this.durable = alone ? wave + 1 : wave;
      this.#synced = alone ? this.#sizes() : before;
      if (this.#random.below(10) === 0) await store.compactRange(Buffer.from([0]), Buffer.from([255]));
    }
  }

  #sizes(): Map<string, number> {
    const sizeOf = (name: string): number => statSync(join(this.#folder, name), { throwIfNoEntry: false })?.size ?? 0;
    return new Map(logsIn(this.#folder).map((name) => [name, sizeOf(name)]));
  }

  /** Takes a consistent copy of the folder, although LevelDB may be compacting. */
  copy(): string {
    for (;;) {
      const copy = mkdtempSync(join(tmpdir(), 'hexkeep-power-'));
      const files = (): string => readdirSync(this.#folder).sort().join();
      const before = files();
      const manifest = currentManifest(this.#folder);
      try {
        cpSync(this.#folder, copy, { recursive: true });
        if (files() === before && currentManifest(this.#folder).equals(manifest)) return copy;
      } catch {
        // LevelDB removed a file during the copy; retry.
      }
      rmSync(copy, { recursive: true });
    }
  }

  /** Undoes unsynced writes, as if the kernel had flushed only some pages. */
  failPower(copy: string): string[] {
    const done: string[] = [];
    const named = readManifest(currentManifest(copy)).log;
    for (const name of logsIn(copy)) {
      const file = join(copy, name);
      const data = readFileSync(file);
      // `#synced` lacks a sync that was concurrent with other writes.
      const from = Math.max(endOfCompletedSync(data), Math.min(this.#synced.get(name) ?? 0, data.length));
      if (from === data.length) continue;
      // A real power failure does not lose just a few bytes.
      const at = from + this.#random.below(Math.max(1, data.length - from - SHORTEST_LOSS_BYTES));
      const how = this.#random.below(5);
      done.push(
        `${name}: ${['whole', 'cut', 'zeros at the end', 'pages lost', 'sectors lost'][how]} from ${from} at ${at} of ${data.length}`,
      );
      if (how === 1) {
        if (at === 0 && Number.parseInt(name, 10) > named && this.#random.below(2) === 0) rmSync(file);
        else writeFileSync(file, data.subarray(0, at));
      } else if (how === 2) writeFileSync(file, data.fill(0, at));
      else if (how > 2) writeFileSync(file, this.#lose(data, from, how === 3 ? PAGE_BYTES : SECTOR_BYTES));
    }
    return done;
  }

  #lose(data: Buffer, from: number, unit: number): Buffer {
    const share = 1 + this.#random.below(10);
    for (let at = from; at < data.length; at = at - (at % unit) + unit) {
      if (this.#random.below(share) === 0) data.fill(0, at, Math.min(data.length, at - (at % unit) + unit));
    }
    return data;
  }

  /** Throws if the surviving writes have a gap, or a synced write is missing. */
  check(found: ReadonlySet<string>): void {
    const complete = this.waves.findIndex((writes, wave) => {
      for (let i = 0; i < writes; i++) if (!found.has(this.#key(wave, i))) return true;
      return false;
    });
    const end = complete < 0 ? this.waves.length : complete;
    expect(end).toBeGreaterThanOrEqual(this.durable);
    const own = [...found].filter((key) => key.startsWith(`${this.#life}/`));
    for (const key of own) expect(Number(key.slice(2, 6))).toBeLessThanOrEqual(end);
  }
}

async function keysOf(store: OrderedStore): Promise<Set<string>> {
  const found = new Set<string>();
  const iterator = store.iterate({});
  for (let batch = await iterator.nextMany(100); batch.length > 0; batch = await iterator.nextMany(100))
    for (const [key] of batch) found.add(Buffer.from(key).toString());
  await iterator.close();
  return found;
}

/** Simulates a start that crashes before it has truncated or removed all the incomplete files. */
async function beginToStart(folder: string, random: SimRandom): Promise<void> {
  const cuts = await checkLevel(folder);
  for (const { file, length } of cuts.slice(0, random.below(cuts.length + 1))) {
    if (length === undefined) rmSync(file);
    else truncateSync(file, length);
  }
}

it.each(seeds(8))(
  'a power failure leaves a prefix of the writes that includes all synced ones, seed %i',
  async (seed) => {
    const random = new SimRandom(seed);
    let folder = mkdtempSync(join(tmpdir(), 'hexkeep-power-'));
    const done: string[] = [];
    try {
      let kept: ReadonlySet<string> = new Set();
      for (let life = 0; life < LIVES; life++) {
        const store = await disk.openStore(folder, OPTIONS);
        const run = new Run(random, folder, life);
        await run.work(store);
        const copy = run.copy();
        await store.close();
        rmSync(folder, { recursive: true });
        folder = copy;
        done.push(...run.failPower(folder));
        if (random.below(2) === 0) await beginToStart(folder, random);
        const again = await disk.openStore(folder, OPTIONS);
        const found = await keysOf(again);
        await again.close();
        run.check(found);
        // Data that survived one start must survive all later power failures.
        expect([...kept].filter((key) => !found.has(key))).toEqual([]);
        kept = found;
      }
    } catch (error) {
      throw new Error(`after ${done.join('; ')}`, { cause: error });
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
);
