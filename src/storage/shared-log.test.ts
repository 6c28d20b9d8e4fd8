import { describe, expect, it } from 'vitest';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { seeds } from '../../test/support/seeds.js';
import type { Entry } from '../raft/raft-types.js';
import { type LogStore, openLogStore } from './shared-log.js';
import type { GroupLog } from './storage-types.js';

const entry = (index: number, term: number, text = `e${index}.${term}`): Entry => ({
  index,
  term,
  type: 0,
  data: Buffer.from(text),
});
const entries = (from: number, to: number, term: number): Entry[] =>
  Array.from({ length: to - from + 1 }, (_, i) => entry(from + i, term));
const conf = { voters: [1n, 2n], learners: [3n], votersOutgoing: [], learnersNext: [], autoLeave: false };
const write = (list: readonly Entry[]) => ({ entries: list, hardState: undefined, snapshot: undefined });

class Machine {
  readonly world: SimWorld;
  readonly disk: SimDisk;
  store!: LogStore;
  log!: GroupLog;

  readonly #recentBytesMax: number | undefined;

  constructor(seed = 1, recentBytesMax?: number) {
    this.#recentBytesMax = recentBytesMax;
    this.world = new SimWorld(seed);
    this.disk = new SimDisk(this.world);
  }

  async open(): Promise<this> {
    const clock = { monotonicMs: () => this.world.nowMs, wallMs: () => 0 };
    const store = await this.world.wait(openLogStore({ disk: this.disk, clock }, 'log', this.#recentBytesMax), 1_000);
    this.store = store;
    this.log = await this.world.wait(store.openGroup(1), 1_000);
    return this;
  }

  async reopen(): Promise<this> {
    this.disk.crash();
    return this.open();
  }

  /** Submits entries, and runs the simulation until they are on disk. */
  async append(list: readonly Entry[]): Promise<void> {
    let done = false;
    this.log.submit(write(list), true, () => {
      done = true;
    });
    await this.world.until('the write', 1_000, () => done, 1);
  }

  texts(from = this.log.firstIndex, to = this.log.lastIndex): string[] {
    return this.log.entries(from, to + 1, 1e9).map((e) => Buffer.from(e.data).toString());
  }
}

describe('a log', () => {
  it('makes all earlier writes durable with a synced write, even an empty one', async () => {
    const m = await new Machine().open();
    m.log.submit(write(entries(1, 3, 1)), false, () => {});
    await m.world.advance(100);
    await m.append([]);
    await m.reopen();
    expect(m.log.lastIndex).toBe(3);
  });

  it('has no old entries after it restarts from a snapshot, even if a truncation was interrupted or in flight', async () => {
    const anew = { index: 5, term: 1, id: 0, confState: conf };
    // The seed decides how much of the removal is on the disk.
    for (const seed of seeds(12)) {
      const m = await new Machine(seed).open();
      await m.append(entries(1, 5_000, 1));
      m.log.truncatePrefix({ ...anew, index: 4_000 });
      await m.world.advance(seed % 12 || 12);
      const isKilled = seed % 2 === 0;
      if (isKilled) await m.reopen();
      expect([m.log.firstIndex, m.log.lastIndex]).toEqual([4_001, 5_000]);
      m.log.submit({ entries: [], hardState: undefined, snapshot: anew }, true, () => {});
      await m.append(entries(6, 8, 2));
      await m.world.advance(100);
      await m.reopen();
      expect(m.texts(), `seed ${seed}`).toEqual(['e6.2', 'e7.2', 'e8.2']);
    }
  });

  it('is read back after a restart: entries, terms, hard state', async () => {
    const m = await new Machine().open();
    await m.append(entries(1, 3, 1));
    await m.append(entries(4, 5, 3));
    m.log.submit(
      { entries: [], hardState: { term: 4, vote: 0xffffffffffffffffn, commit: 5 }, snapshot: undefined },
      true,
      () => {},
    );
    await m.world.advance(100);
    await m.reopen();
    expect([m.log.firstIndex, m.log.lastIndex]).toEqual([1, 5]);
    expect(m.texts()).toEqual(['e1.1', 'e2.1', 'e3.1', 'e4.3', 'e5.3']);
    expect([0, 1, 3, 4, 5, 6].map((i) => m.log.term(i))).toEqual([0, 1, 1, 3, 3, undefined]);
    expect(m.log.hardState).toEqual({ term: 4, vote: 0xffffffffffffffffn, commit: 5 });
  });

  it('returns submitted entries before they are on disk', async () => {
    const m = await new Machine().open();
    m.log.submit(write(entries(1, 2, 1)), true, () => {});
    expect(m.log.lastIndex).toBe(2);
    expect(m.texts()).toEqual(['e1.1', 'e2.1']);
  });

  it('returns submitted entries even with a cache size of zero', async () => {
    const m = await new Machine(1, 0).open();
    m.log.submit(write(entries(1, 6, 1)), true, () => {});
    expect(m.texts()).toEqual(['e1.1', 'e2.1', 'e3.1', 'e4.1', 'e5.1', 'e6.1']);
    await m.world.advance(100);
    // The disk still holds the entries that these writes replace, even after the first write completes.
    m.log.submit(write(entries(4, 6, 2)), true, () => {});
    m.log.submit(write(entries(5, 5, 3)), true, () => {});
    const now = ['e1.1', 'e2.1', 'e3.1', 'e4.2', 'e5.3'];
    for (let ms = 0; ms < 20; ms++, await m.world.advance(1)) expect(m.texts()).toEqual(now);
    await m.reopen();
    expect(m.texts()).toEqual(now);
  });

  it('returns released entries, both while they are in flight and from disk', async () => {
    const m = await new Machine().open();
    await m.append(entries(1, 3, 1));
    m.log.submit(write(entries(4, 6, 1)), true, () => {});
    m.log.release(5);
    expect(m.log.entries(1, 7, 1e9)).toEqual(entries(1, 6, 1));
    await m.append(entries(7, 7, 1));
    m.log.release(6);
    expect(m.log.entries(1, 8, 1e9)).toEqual(entries(1, 7, 1));
  });

  it('reads a bounded number of batches for a size-limited read', async () => {
    const m = await new Machine().open();
    for (let index = 1; index <= 100; index++) await m.append(entries(index, index, 1));
    m.log.release(99);
    expect([m.log.mustRead?.(99), m.log.mustRead?.(100)]).toEqual([true, false]);
    expect(m.log.entries(1, 101, 1e9)).toEqual(entries(1, 64, 1));
    expect(m.log.entries(1, 101, Number.POSITIVE_INFINITY)).toEqual(entries(1, 100, 1));
  });

  it('returns the entries after a snapshot even with a cache size of zero', async () => {
    const m = await new Machine(1, 0).open();
    m.log.submit(write(entries(1, 12, 1)), true, () => {});
    const snapshot = { index: 9, term: 3, confState: conf, id: 4 };
    m.log.submit({ entries: [], hardState: undefined, snapshot }, true, () => {});
    m.log.submit(write(entries(10, 11, 3)), true, () => {});
    for (let ms = 0; ms < 20; ms++, await m.world.advance(1)) expect(m.texts()).toEqual(['e10.3', 'e11.3']);
  });

  it('replaces a conflicting suffix, and the old entries never reappear', async () => {
    const m = await new Machine().open();
    await m.append(entries(1, 6, 1));
    await m.append(entries(3, 4, 2));
    expect(m.texts()).toEqual(['e1.1', 'e2.1', 'e3.2', 'e4.2']);
    await m.reopen();
    expect(m.texts()).toEqual(['e1.1', 'e2.1', 'e3.2', 'e4.2']);
    expect(m.log.term(5)).toBeUndefined();
  });

  it('truncates its prefix, and persists the snapshot point', async () => {
    const m = await new Machine().open();
    await m.append(entries(1, 2_500, 1));
    m.log.truncatePrefix({ index: 2_400, term: 1, confState: conf, id: 0 });
    expect([m.log.firstIndex, m.log.term(2_400), m.log.term(2_399)]).toEqual([2_401, 1, undefined]);
    await m.world.advance(500);
    await m.reopen();
    expect([m.log.firstIndex, m.log.lastIndex]).toEqual([2_401, 2_500]);
    expect(m.log.snapshot()).toMatchObject({ index: 2_400, term: 1, confState: conf });
    expect(() => m.log.entries(2_400, 2_402, 1e9)).toThrow('not in the log');
  });

  it('is empty once discarded, even if entries were left in it', async () => {
    const m = await new Machine().open();
    m.log.submit({ ...write([]), snapshot: { index: 0, term: 0, confState: conf, id: 0 } }, true, () => {});
    await m.append(entries(1, 3, 1));
    await m.reopen();
    expect([m.log.isDiscarded, m.log.lastIndex]).toEqual([true, 0]);
  });

  it('restarts after a snapshot', async () => {
    const m = await new Machine().open();
    await m.append(entries(1, 5, 1));
    m.log.submit(
      { entries: [], hardState: undefined, snapshot: { index: 9, term: 3, confState: conf, id: 4 } },
      true,
      () => {},
    );
    await m.append(entries(10, 11, 3));
    await m.reopen();
    expect([m.log.firstIndex, m.log.lastIndex, m.log.term(9)]).toEqual([10, 11, 3]);
  });

  it('keeps groups apart', async () => {
    const m = await new Machine().open();
    const other = await m.world.wait(m.store.openGroup(70_000), 1_000);
    await m.append(entries(1, 3, 1));
    other.submit(write(entries(1, 2, 9)), true, () => {});
    await m.world.advance(50);
    await m.reopen();
    expect(m.log.lastIndex).toBe(3);
    expect((await m.world.wait(m.store.openGroup(70_000), 1_000)).term(2)).toBe(9);
  });

  it('limits a read by bytes, but returns at least one entry', async () => {
    const m = await new Machine().open();
    await m.append(entries(1, 4, 1));
    expect(m.log.entries(1, 5, 9).map((e) => e.index)).toEqual([1, 2]);
    expect(m.log.entries(2, 5, 0).map((e) => e.index)).toEqual([2]);
  });
});

describe('the write queue', () => {
  it('counts the bytes of its records once they are written', async () => {
    const m = await new Machine().open();
    const before = m.store.writtenBytes;
    for (let i = 1; i <= 3; i++) m.log.submit(write([{ ...entry(i, 1), data: Buffer.alloc(10_000) }]), i > 1, () => {});
    expect(m.store.writtenBytes).toBe(before);
    await m.world.advance(1_000);
    expect(Math.floor((m.store.writtenBytes - before) / 1_000)).toBe(30);
  });

  it('batches all queued submissions into one write, and acknowledges each afterwards', async () => {
    const m = await new Machine().open();
    const synced: number[] = [];
    m.store.onSynced((ms) => synced.push(ms));
    const done: number[] = [];
    for (let i = 1; i <= 20; i++) m.log.submit(write([entry(i, 1)]), true, () => done.push(i));
    await m.world.advance(0);
    for (let i = 21; i <= 40; i++) m.log.submit(write([entry(i, 1)]), true, () => done.push(i));
    expect(done).toEqual([]);
    await m.world.advance(50);
    expect(done).toEqual(Array.from({ length: 40 }, (_, i) => i + 1));
    // One write for the submissions of the first tick, and one for those that arrived meanwhile.
    expect(synced).toHaveLength(2);
  });

  it('acknowledges nothing after a failed write, and reports the failure once', async () => {
    const m = await new Machine().open();
    const failures: string[] = [];
    m.store.onFailure((error) => failures.push(error.message));
    const done: number[] = [];
    await m.append([entry(1, 1)]);
    m.disk.failure = new Error('no space left on the device');
    for (let i = 2; i <= 5; i++) m.log.submit(write([entry(i, 1)]), true, () => done.push(i));
    await m.world.advance(50);
    m.disk.failure = undefined;
    m.log.submit(write([entry(6, 1)]), true, () => done.push(6));
    await m.world.advance(50);
    expect(done).toEqual([]);
    expect(failures).toEqual(['no space left on the device']);
  });

  it('loses no acknowledged write, whenever a crash happens', async () => {
    for (const seed of seeds(60)) {
      const m = await new Machine(seed).open();
      const { random } = m.world;
      const text = (list: readonly Entry[]): string => list.map((e) => `${e.index}.${e.term}`).join(' ');
      let state: Entry[] = [];
      let term = 1;
      for (let round = 0; round < 4; round++) {
        // The log after each write. After a crash it must equal one of these, no older than the last acknowledged
        // write.
        const states = [text(state)];
        let reported = 0;
        for (let i = 0; i < 12; i++) {
          const back = random.float() < 0.2 ? random.below(Math.min(4, state.length + 1)) : 0;
          if (back > 0) term++;
          const from = state.length - back + 1;
          const list = entries(from, from + random.below(3), term);
          state = [...state.slice(0, from - 1), ...list];
          const number = states.push(text(state)) - 1;
          m.log.submit(write(list), true, () => {
            reported = number;
          });
          await m.world.advance(random.float() * 1.5);
        }
        await m.reopen();
        state = [...m.log.entries(1, m.log.lastIndex + 1, 1e9)];
        expect(states.slice(reported), `seed ${seed}`).toContain(text(state));
      }
    }
  });
});
