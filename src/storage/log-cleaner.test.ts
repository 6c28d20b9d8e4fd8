// Tests log file reuse in a log that is shared by many groups, most of them idle.

import { describe, expect, it, vi } from 'vitest';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimLogFolder } from '../../jepsen-lite/runtime/sim-log-files.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { seeds } from '../../test/support/seeds.js';
import { EncryptedDisk } from '../disk/encryption/encrypted-disk.js';
import { type DataKeys, Sealer } from '../disk/encryption/sealer.js';
import type { LogFile } from '../disk/wal/log-files.js';
import type { Entry, HardState } from '../raft/raft-types.js';
import type { DiskLog, Timers } from '../runtime/ports.js';
import { type LogStore, openLogStore } from './shared-log.js';
import type { GroupLog } from './storage-types.js';

const GROUPS = 12;
const ENTRY_BYTES = 200;
const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/** What a group's log holds, as text. */
const shown = (log: GroupLog): string => {
  const entries = log.entries(log.firstIndex, log.lastIndex + 1, 1e9);
  const text = entries.map((e) => `${e.index}.${e.term}.${Buffer.from(e.data).toString('latin1', 0, 8)}`);
  return `${log.snapshot().index}.${log.snapshot().term} ${log.hardState.term} ${text.join(' ')}`;
};

class Groups {
  readonly world: SimWorld;
  readonly disk: SimDisk;
  store!: LogStore;
  readonly logs: GroupLog[] = [];
  /** If set, the log is encrypted. */
  keys: DataKeys | undefined;
  #life = 0;
  /** For each group, its state after each write since the last acknowledged one. */
  readonly #states: string[][] = Array.from({ length: GROUPS }, () => []);

  constructor(seed: number) {
    this.world = new SimWorld(seed);
    this.disk = new SimDisk(this.world);
  }

  async open(): Promise<void> {
    const clock = { monotonicMs: () => this.world.nowMs, wallMs: () => 0 };
    const { keys, disk } = this;
    const encrypted = keys && new EncryptedDisk({ disk, keys, random: this.world.random, folder: '' });
    const runtime = { disk: encrypted ?? disk, clock, timers: this.#timers() };
    this.store = await this.world.wait(openLogStore(runtime, 'log', 10 * ENTRY_BYTES), 1_000);
    for (let group = 0; group < GROUPS; group++) {
      const log = await this.store.openGroup(group);
      this.logs[group] = log;
      const states = this.#states[group] as string[];
      if (states.length > 0) expect(states, `group ${group}`).toContain(shown(log));
      this.#states[group] = [shown(log)];
    }
  }

  /** Timers that stop firing once the log is reopened after a crash. */
  #timers(): Pick<Timers, 'after'> {
    const life = ++this.#life;
    return { after: (ms, fn) => this.world.after(ms, () => life === this.#life && fn()) };
  }

  /** Appends a few entries to a group, sometimes replacing its last ones. */
  write(group: number, backMax = this.world.random.float() < 0.3 ? this.world.random.below(4) : 0): void {
    const { random } = this.world;
    const log = this.logs[group] as GroupLog;
    const back = Math.min(backMax, log.lastIndex - log.firstIndex + 1);
    const term = log.hardState.term + (back > 0 ? 1 : 0) || 1;
    const from = log.lastIndex + 1 - back;
    const entries: Entry[] = Array.from({ length: 1 + random.below(3) }, (_, i) => ({
      index: from + i,
      term,
      type: 0,
      data: Buffer.alloc(ENTRY_BYTES, `${random.below(1e6)} `),
    }));
    // As in Raft, an unchanged hard state is not written again.
    const hardState: HardState | undefined = term === log.hardState.term ? undefined : { term, vote: 1n, commit: 0 };
    const states = this.#states[group] as string[];
    let number = 0;
    log.submit({ entries, hardState, snapshot: undefined }, true, () => {
      for (let i = 0; i < number; i++) states[i] = '';
    });
    number = states.push(shown(log)) - 1;
  }

  /** Checks that the group's log is fully readable, even while the cleaner moves its records. */
  check(group: number): void {
    expect(shown(this.logs[group] as GroupLog)).toBe(this.#states[group]?.at(-1));
  }

  cut(group: number, kept: number): void {
    const log = this.logs[group] as GroupLog;
    const index = log.lastIndex - kept;
    if (index <= log.snapshot().index) return;
    log.truncatePrefix({ index, term: log.term(index) as number, id: 0, confState });
    this.#states[group]?.push(shown(log));
  }
}

it('idle groups lose nothing while others fill the log, despite crashes, and the log stays small', async () => {
  let usedMost = 0;
  for (const seed of seeds(2)) {
    const groups = new Groups(seed);
    const { world, disk } = groups;
    await groups.open();
    for (let group = 0; group < GROUPS; group++) for (let i = 0; i < 4; i++) groups.write(group);
    for (let life = 0; life < 4; life++) {
      for (let i = 0; i < 150; i++) {
        groups.write(0);
        // These writes share a batch with each other and with the cleaner's rewrites.
        for (let more = world.random.below(20) - 16; more > 0; more--) groups.write(world.random.below(GROUPS));
        groups.check(world.random.below(GROUPS));
        if (i % 10 === 0) groups.cut(0, 10);
        else groups.cut(i % GROUPS, 5);
        await world.advance(world.random.float() * 2);
      }
      usedMost = Math.max(usedMost, await disk.usedBytes('log'));
      disk.crash(world.random.float() < 0.7);
      await groups.open().catch((error) => {
        throw new Error(`seed ${seed}, life ${life}: ${error.message}`, { cause: error });
      });
    }
  }
  // About 100 of the 1,500 written entries are live at any time.
  expect(usedMost).toBeLessThan(250_000);
});

it('replaced entries are not rewritten, whenever the replacement happens', async () => {
  for (let before = 28; before < 44; before++) {
    const groups = new Groups(1);
    await groups.open();
    groups.write(1);
    for (let i = 0; i < before; i++) {
      groups.write(0);
      groups.cut(0, 1);
      await groups.world.advance(2);
    }
    groups.write(0);
    await groups.world.advance(0.1);
    groups.write(1, 3);
    await groups.world.advance(20);
    groups.disk.crash();
    await groups.open();
  }
});

describe('re-encryption of the log', () => {
  const keyOf = (id: number) => ({ id, secret: Buffer.alloc(32, id) });

  async function filled(seed: number) {
    const groups = new Groups(seed);
    const keys = { current: keyOf(1), find: keyOf };
    groups.keys = keys;
    await groups.open();
    const work = async (steps: number): Promise<void> => {
      for (let i = 0; i < steps; i++) {
        groups.write(groups.world.random.below(GROUPS));
        groups.check(groups.world.random.below(GROUPS));
        groups.cut(i % GROUPS, 5);
        await groups.world.advance(groups.world.random.float() * 2);
      }
    };
    await work(120);
    const rotate = (): void => {
      keys.current = keyOf(keys.current.id + 1);
    };
    return { groups, work, rotate };
  }

  it.each(seeds(4))('loses nothing in a crash, and leaves no batch under an older key, seed %i', async (seed) => {
    const sealed = vi.spyOn(Sealer.prototype, 'seal');
    const opened = vi.spyOn(SimLogFolder.prototype, 'open');
    try {
      const { groups, work, rotate } = await filled(seed);
      const { world, disk } = groups;
      for (let life = 0; life < 4; life++) {
        rotate();
        void groups.store.reencrypt();
        await work(world.random.below(40));
        disk.crash(world.random.float() < 0.7);
        await groups.open();
      }
      // The record header: format, data key ID and salt.
      const older = new Set(sealed.mock.results.map(({ value }) => value.toString('hex', 0, 21)));
      const first = groups.store.reencrypt();
      await work(3);
      rotate();
      const all = Promise.all([first, groups.store.reencrypt(), groups.store.reencrypt()]);
      await work(10);
      await world.wait(all, 1_000);
      disk.crash();
      await groups.open();
      const files: LogFile[] = await opened.mock.results.at(-1)?.value;
      const stored = Buffer.concat(files.map((file) => file.read(0, file.length)));
      expect([...older].filter((head) => stored.includes(head, 0, 'hex'))).toEqual([]);
      expect(stored.includes(sealed.mock.results.at(-1)?.value.subarray(0, 21))).toBe(true);
    } finally {
      vi.restoreAllMocks();
    }
  });

  it('writes nothing if the key is unchanged, and rejects if the log closes or fails', async () => {
    for (const end of ['close', 'fail']) {
      const { groups, rotate } = await filled(1);
      const { world, store, disk } = groups;
      const submitted = vi.spyOn(store, 'submit');
      await store.reencrypt();
      expect(submitted).not.toHaveBeenCalled();
      rotate();
      const rejected = expect(store.reencrypt()).rejects.toThrow(end === 'close' ? 'server stopped' : 'disk full');
      await world.advance(2);
      if (end === 'close') await world.wait(store.close(), 1_000);
      else disk.failure = new Error('disk full');
      await world.wait(rejected, 1_000);
    }
  });
});

describe('after one group truncates a long log that is interleaved with the entries of another', () => {
  const BATCHES = 1_000;
  const ignore = (): void => {};
  const append = (log: GroupLog, bytes: number): void => {
    const entry = { index: log.lastIndex + 1, term: 1, type: 0, data: Buffer.alloc(bytes) } as const;
    log.submit({ entries: [entry], hardState: undefined, snapshot: undefined }, true, ignore);
  };
  const cut = (log: GroupLog): void => log.truncatePrefix({ index: log.lastIndex, term: 1, id: 0, confState });

  async function justCut() {
    const groups = new Groups(1);
    const opened = vi.spyOn(groups.disk, 'openLog');
    await groups.open();
    const file: DiskLog = await opened.mock.results[0]?.value;
    const [busy, quiet] = groups.logs as [GroupLog, GroupLog];
    for (let i = 0; i < BATCHES; i++) {
      append(busy, 2_000);
      append(quiet, 20);
      await groups.world.advance(5);
    }
    const reads = vi.spyOn(file, 'read');
    cut(busy);
    return { groups, world: groups.world, file, busy, quiet, reads, logFiles: () => file.segments.length };
  }

  it('live entries are rewritten in paced steps until done, even without other writes', async () => {
    const { world, quiet, reads, logFiles } = await justCut();
    await world.advance(100);
    expect(reads.mock.calls.length).toBeGreaterThan(0);
    expect(reads.mock.calls.length).toBeLessThan(BATCHES / 5);
    await world.advance(5_000);
    expect(logFiles()).toBeLessThan(10);
    expect(quiet.entries(1, BATCHES + 1, Number.POSITIVE_INFINITY)).toHaveLength(BATCHES);
  });

  it('disk space is freed even without other writes', async () => {
    const { groups, world } = await justCut();
    const before = await groups.disk.usedBytes('log');
    await world.advance(5_000);
    expect(await groups.disk.usedBytes('log')).toBeLessThan(before / 10);
  });

  it('steps do not pile up during a long write, and resume after it', async () => {
    const { groups, world, file, busy, logFiles } = await justCut();
    await world.advance(10);
    const write = file.append.bind(file);
    vi.spyOn(file, 'append').mockImplementationOnce((data, sync, done) =>
      write(data, sync, (error) => world.after(1_000, () => done(error))),
    );
    append(busy, 20);
    const submitted = vi.spyOn(groups.store, 'submit');
    await world.advance(900);
    expect(submitted).not.toHaveBeenCalled();
    await world.advance(5_000);
    expect(logFiles()).toBeLessThan(10);
  });

  it('the log shrinks even if writes exceed what paced steps would clean', async () => {
    const { world, busy, logFiles } = await justCut();
    const before = logFiles();
    for (let i = 0; i < 1_500; i++) {
      append(busy, 3_000);
      cut(busy);
      await world.advance(1);
    }
    expect(logFiles()).toBeLessThan(before / 2);
  });

  it('entries that are truncated during cleaning are not read', async () => {
    const { world, busy, quiet, reads, logFiles } = await justCut();
    // This runs after the truncation and before the first cleaning step.
    busy.submit({ entries: [], hardState: undefined, snapshot: undefined }, true, () => {
      cut(quiet);
    });
    await world.advance(100);
    expect(reads.mock.calls.length).toBeLessThan(3);
    expect(logFiles()).toBeLessThan(4);
  });

  it('the log is not read after it is closed during a pause', async () => {
    const { groups, world, reads } = await justCut();
    await world.advance(10);
    await world.wait(groups.store.close(), 1_000);
    reads.mockClear();
    await world.advance(100);
    expect(reads).not.toHaveBeenCalled();
  });
});
