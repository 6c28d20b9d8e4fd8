import { expect, it } from 'vitest';
import { CorruptionError } from '../../src/errors.js';
import type { DiskLog } from '../../src/runtime/ports.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { SimDisk } from './sim-disk.js';
import { SimWorld } from './sim-world.js';

const LIVES = 6;
const WRITES = 25;
const BYTES_MAX = 3_000;

/** Writes to a log, and tracks what the log must contain. */
class Writer {
  readonly world: SimWorld;
  readonly disk: SimDisk;
  log!: DiskLog;
  /** The content of each batch, including unacknowledged ones. */
  readonly #written = new Map<number, string>();
  #synced = 0;
  #needed = 1;

  constructor(seed: number) {
    this.world = new SimWorld(seed);
    this.disk = new SimDisk(this.world);
  }

  /** Opens the log and verifies its content. */
  async open(): Promise<void> {
    const found = new Map<number, string>();
    const opened = this.disk.openLog('log', (data, batch) => found.set(batch, Buffer.from(data).toString('latin1')));
    this.log = await this.world.wait(opened, 1_000);
    const last = this.log.next - 1;
    expect(last).toBeGreaterThanOrEqual(this.#synced);
    for (let batch = Math.min(this.#needed, this.#synced + 1); batch <= last; batch++) {
      expect(found.get(batch), `batch ${batch}`).toBe(this.#written.get(batch));
    }
    for (const batch of found.keys()) expect(batch).toBeLessThanOrEqual(last);
    // A lost batch must never reappear.
    for (const batch of this.#written.keys()) if (batch > last) this.#written.delete(batch);
    this.#synced = last;
    this.#needed = Math.min(this.#needed, last + 1);
  }

  /** Appends a few batches. The last one may still be in flight. */
  async write(): Promise<void> {
    const { random } = this.world;
    for (let i = random.below(WRITES); i >= 0; i--) {
      const sync = random.float() < 0.6;
      const batch = this.log.next;
      // Use identical content, so that only the batch numbers distinguish batches.
      const data = Buffer.alloc(random.float() < 0.8 ? 600 : random.below(BYTES_MAX));
      this.#written.set(batch, data.toString('latin1'));
      const done = new Promise<void>((resolve) => {
        this.log.append(data, sync, () => {
          if (sync) this.#synced = batch;
          resolve();
        });
      });
      if (i === 0) return this.world.advance(random.float());
      await this.world.wait(done, 1_000);
      if (random.float() < 0.2) {
        // Released batches may disappear once a later batch is durable.
        this.#needed = Math.max(this.#needed, this.#synced - random.below(5));
        this.log.release(this.#needed);
      }
    }
  }
}

it('after a power failure at any point, a log holds a prefix of its batches that includes the last synced one', async () => {
  for (const seed of seeds(40)) {
    const writer = new Writer(seed);
    await writer.open().catch((error) => {
      throw new Error(`seed ${seed}`, { cause: error });
    });
    for (let life = 1; life <= LIVES; life++) {
      await writer.write();
      writer.disk.crash(writer.world.random.float() < 0.7);
      await writer.open().catch((error) => {
        throw new Error(`seed ${seed}, life ${life}: ${error.message}`, { cause: error });
      });
    }
  }
});

it('batches that the last batch needs are kept until the next batch is durable, even across a segment switch', async () => {
  for (let ms = 0.25; ms < 4; ms += 0.25) {
    const world = new SimWorld(1);
    const disk = new SimDisk(world);
    const found: number[] = [];
    const log = await world.wait(
      disk.openLog('log', () => {}),
      1_000,
    );
    const append = (bytes: number, sync: boolean): Promise<void> =>
      world.wait(new Promise((resolve) => log.append(Buffer.alloc(bytes), sync, () => resolve())), 1_000);
    for (let batch = 1; batch <= 5; batch++) await append(3_000, true);
    await append(100, false);
    log.release(log.next - 1);
    // This batch fits in no existing segment.
    log.append(Buffer.alloc(31_000), true, () => {});
    await world.advance(ms);
    disk.crash();
    const again = await world.wait(
      disk.openLog('log', (_, batch) => found.push(batch)),
      1_000,
    );
    expect(found.at(-1)).toBe(again.next - 1);
    expect(found).toContain(6);
  }
});

it('a segment is not reused before its release is durable', async () => {
  for (let ms = 0.25; ms < 4; ms += 0.25) {
    const world = new SimWorld(1);
    const disk = new SimDisk(world);
    const log = await world.wait(
      disk.openLog('log', () => {}),
      1_000,
    );
    const append = (bytes: number, sync: boolean): Promise<void> =>
      world.wait(new Promise((resolve) => log.append(Buffer.alloc(bytes), sync, () => resolve())), 1_000);
    // One batch per segment. The last segment is less than half full, so its successor is chosen late.
    for (const bytes of [10_000, 12_000, 10_000]) await append(bytes, true);
    log.release(2);
    await append(100, false);
    log.release(4);
    // This batch fits in the second segment.
    log.append(Buffer.alloc(11_900), true, () => {});
    await world.advance(ms);
    disk.crash();
    const found: number[] = [];
    await world.wait(
      disk.openLog('log', (_, batch) => found.push(batch)),
      1_000,
    );
    // The log must contain the oldest batch that its last batch records as needed.
    expect(found, `after ${ms} ms`).toContain(found.at(-1) === 4 ? 2 : 4);
  }
});

it('a flipped bit is either detected or harmless', async () => {
  let found = 0;
  for (const seed of seeds(40)) {
    const writer = new Writer(seed);
    await writer.open();
    await writer.write();
    await writer.world.advance(10);
    writer.disk.crash();
    await writer.open();
    const damage = writer.disk.flipBit();
    writer.disk.crash(false);
    try {
      await writer.open();
    } catch (error) {
      expect(error, `seed ${seed}`).toBeInstanceOf(CorruptionError);
      found++;
      damage?.repair();
      await writer.open();
    }
  }
  if (ALL_SEEDS) expect(found).toBeGreaterThan(12);
});
