import { expect, it } from 'vitest';
import {
  encodeEntry,
  encodeHardState,
  encodeSnapshotPoint,
  entryKey,
  hardStateKey,
  snapshotKey,
  writeLevelLog,
} from '../../jepsen-lite/old-formats/level-log.js';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import type { Entry } from '../raft/raft-types.js';
import { type LogStore, openLogStore } from '../storage/shared-log.js';
import type { GroupLog, LogPoint } from '../storage/storage-types.js';
import { migrateLog } from './level-log.js';

const LOG = '/a/member/log';
const STEP_MS = 0.25;
const GROUPS = [0, 1, 70_000];
const confState = { voters: [1n, 2n], learners: [3n], votersOutgoing: [], learnersNext: [], autoLeave: false };
const point = (index: number): LogPoint => ({ index, term: 1, id: 0, confState, generation: 2 });
const entry = (index: number): Entry => ({ index, term: index > 20 ? 2 : 1, type: 0, data: Buffer.from(`e${index}`) });

type Put = (key: Buffer, value: Buffer | undefined) => void;

/** Writes three groups: one with a complete log, one with a truncated log, and one that was discarded. */
function fill(put: Put): void {
  const [plain, cut, given] = GROUPS as [number, number, number];
  const state = (group: number, commit: number): void => {
    const key = hardStateKey(group);
    put(key, encodeHardState(key, { term: 3, vote: 2n, commit }));
  };
  const begin = (group: number, index: number): void => {
    const key = snapshotKey(group);
    put(key, encodeSnapshotPoint(key, point(index)));
  };
  const entries = (group: number, from: number, to: number): void => {
    for (let index = from; index <= to; index++) {
      const key = entryKey(group, index);
      put(key, encodeEntry(key, entry(index)));
    }
  };
  state(plain, 30);
  entries(plain, 1, 30);
  state(cut, 35);
  begin(cut, 15);
  // Leftovers of an interrupted removal.
  entries(cut, 4, 6);
  entries(cut, 12, 40);
  state(given, 0);
  begin(given, 0);
  entries(given, 1, 2);
}

const text = (log: GroupLog): string => {
  const entries = log.entries(log.firstIndex, log.lastIndex + 1, 1e9);
  const { term, vote, commit } = log.hardState;
  const { index, generation } = log.snapshot();
  const shown = entries.map((e) => `${e.index}.${e.term}.${Buffer.from(e.data)}`);
  return [index, generation, term, vote, commit, log.isDiscarded, log.snapshot().confState.voters, ...shown].join(' ');
};

class Machine {
  readonly world: SimWorld;
  readonly disk: SimDisk;

  constructor(seed: number) {
    this.world = new SimWorld(seed);
    this.disk = new SimDisk(this.world);
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.world.wait(promise, 10_000);
  }

  /** Writes to the log in the LevelDB format of earlier releases. */
  async level(write: (put: Put) => void): Promise<void> {
    const store = await this.disk.openStore(LOG);
    const batch = store.batch();
    write((key, value) => (value === undefined ? batch.del(key) : batch.put(key, value)));
    await this.wait(batch.write({ sync: true }));
    await store.close();
  }

  async open(): Promise<LogStore> {
    await migrateLog('/a', this.disk);
    const clock = { monotonicMs: () => this.world.nowMs, wallMs: () => 0 };
    return openLogStore({ disk: this.disk, clock }, LOG);
  }

  async shown(): Promise<string[]> {
    const store = await this.wait(this.open());
    const shown: string[] = [];
    for (const group of GROUPS) shown.push(text(await store.openGroup(group)));
    await this.wait(store.close());
    return shown;
  }

  /**
   * Crashes the machine or only the process `steps` after `work` began. Returns true if the work had finished; then the
   * power always fails.
   */
  async cut(work: () => Promise<unknown>, steps: number): Promise<boolean> {
    let isOver = false;
    void work().then(() => {
      isOver = true;
    });
    await this.world.advance(steps * STEP_MS);
    this.disk.crash(isOver || steps % 2 === 0);
    return isOver;
  }
}

async function expected(): Promise<string[]> {
  const machine = new Machine(1);
  await machine.level(fill);
  const shown = await machine.shown();
  expect(shown.map((log) => log.split(' ').length - 7)).toEqual([30, 25, 0]);
  expect(shown[1]).toMatch(/^15 2 3 2 35 false 1,2 16\.1\.e16 .* 40\.2\.e40$/);
  expect(await machine.disk.hasStore(LOG)).toBe(false);
  return shown;
}

it('the log of an earlier release is migrated completely despite a crash at any step', async () => {
  const all = await expected();
  let isOver = false;
  for (let steps = 0; !isOver; steps++) {
    const machine = new Machine(steps);
    await machine.level(fill);
    isOver = await machine.cut(() => machine.open(), steps);
    await machine.cut(() => machine.open(), steps / 2);
    expect(await machine.shown(), `after ${steps} steps`).toEqual(all);
    expect(await machine.shown()).toEqual(all);
  }
});

it('a log whose downgrade was completed, or interrupted at any step, is migrated again completely', async () => {
  const all = await expected();
  // Repeat the completed run, because each power failure loses a different part of the unsynced data.
  let over = 0;
  for (let steps = 0; over < 5; steps++) {
    const machine = new Machine(steps);
    await machine.level(fill);
    const leave = async (): Promise<void> => {
      const store = await machine.open();
      await writeLevelLog(machine.disk, LOG, store);
      await store.close();
    };
    await machine.wait(machine.open().then((store) => store.close()));
    if (await machine.cut(leave, steps)) {
      over++;
      // An earlier release appends to the converted log.
      const key = entryKey(0, 31);
      await machine.level((put) => put(key, encodeEntry(key, entry(31))));
      expect(await machine.shown()).toEqual([`${all[0]} 31.2.e31`, ...all.slice(1)]);
    } else expect(await machine.shown(), `after ${steps} steps`).toEqual(all);
  }
});

it.each<[what: string, change: (put: Put) => void, expectedMessage: string]>([
  ['a hole', (put) => put(entryKey(0, 3), undefined), 'log entry 3 is missing: the next one stored is 4'],
  ['a changed record', (put) => put(entryKey(0, 2), Buffer.from('not what was written')), 'log entry 2 is damaged'],
  ['a misplaced record', (put) => put(entryKey(0, 2), encodeEntry(entryKey(0, 4), entry(4))), 'log entry 2 is dam'],
  ['no end', (put) => put(entryKey(0, 30), undefined), 'its end is lost'],
])('a LevelDB log with %s is refused and left unchanged', async (_, change, expectedMessage) => {
  const machine = new Machine(1);
  await machine.level(fill);
  await machine.level(change);
  const before = machine.disk.contents(LOG);
  for (let start = 0; start < 2; start++) await expect(machine.wait(machine.open())).rejects.toThrow(expectedMessage);
  expect(machine.disk.contents(LOG)).toEqual(before);
});

it('a log that has not been migrated is not opened as an empty one', async () => {
  const machine = new Machine(1);
  await machine.level(fill);
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  await expect(openLogStore({ disk: machine.disk, clock }, LOG)).rejects.toThrow('opened before its migration');
});

it('a downgraded log whose LevelDB is gone is reported as missing', async () => {
  const machine = new Machine(1);
  await machine.level(fill);
  const store = await machine.wait(machine.open());
  await machine.wait(writeLevelLog(machine.disk, LOG, store).then(() => store.close()));
  await machine.wait(machine.disk.removeStore(LOG));
  await expect(machine.wait(machine.open())).rejects.toThrow('for an earlier release is missing');
});

it('releases with a LevelDB log are shut out before it is migrated', async () => {
  const machine = new Machine(1);
  await machine.level(fill);
  await machine.disk.writeFile('/a/member/identity.json', Buffer.from('{"format":2,"memberId":"7"}'));
  await machine.shown();
  const stored = Buffer.from((await machine.disk.readFile('/a/member/identity.json')) ?? []);
  expect(JSON.parse(stored.toString())).toMatchObject({ format: 4, memberId: '7' });
});
