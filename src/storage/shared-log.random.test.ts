// Checks that the log of several groups behaves like plain lists. After a crash it must hold a prefix of the writes,
// the same prefix for all groups.

import { expect, it } from 'vitest';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { seeds } from '../../test/support/seeds.js';
import type { Entry, HardState } from '../raft/raft-types.js';
import { type LogStore, openLogStore } from './shared-log.js';
import type { GroupLog, LogPoint } from './storage-types.js';

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const RECENT_BYTES_MAX = 2_000;
const LIVES = 4;

interface Model {
  readonly point: Pick<LogPoint, 'index' | 'term' | 'generation'>;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

function text({ point, hardState, entries }: Model): string {
  const { term, vote, commit } = hardState;
  const shown = entries.map((entry) => `${entry.index}.${entry.term}.${String(entry.data).split(' ')[0]}`);
  return [point.index, point.term, point.generation, term, vote, commit, ...shown].join(' ');
}

function held(log: GroupLog): Model {
  const entries = log.lastIndex < log.firstIndex ? [] : log.entries(log.firstIndex, log.lastIndex + 1, 1e9);
  for (const { index, term } of entries) expect(log.term(index), `the term of ${index}`).toBe(term);
  return { point: log.snapshot(), hardState: log.hardState, entries };
}

class Run {
  readonly world: SimWorld;
  readonly random;
  readonly disk: SimDisk;
  store!: LogStore;
  logs: GroupLog[] = [];
  models: Model[] = [];
  /** The content of all groups after each write. `synced` says how many of these states are known to be durable. */
  past: string[] = [];
  synced = 0;

  constructor(seed: number) {
    this.world = new SimWorld(seed);
    this.random = this.world.randomOf('test');
    this.disk = new SimDisk(this.world);
  }

  get #all(): string {
    return this.models.map(text).join('\n');
  }

  async open(groups: number): Promise<void> {
    const clock = { monotonicMs: () => this.world.nowMs, wallMs: () => 0 };
    this.store = await this.world.wait(openLogStore({ disk: this.disk, clock }, 'log', RECENT_BYTES_MAX), 10_000);
    this.logs = [];
    for (let group = 0; group < groups; group++) this.logs.push(await this.store.openGroup(group));
    this.models = this.logs.map(held);
    if (this.past.length > 0) expect(this.past.slice(this.synced)).toContain(this.#all);
    this.past = [this.#all];
    this.synced = 0;
  }

  change(group: number): void {
    const { random } = this;
    const log = this.logs[group] as GroupLog;
    const { point, hardState, entries } = this.models[group] as Model;
    const last = entries.at(-1)?.index ?? point.index;
    const number = this.past.length;
    const dice = random.float();
    const sync = random.float() < 0.7;
    const done = (): void => {
      if (sync) this.synced = Math.max(this.synced, number);
    };
    if (dice < 0.8) {
      // Sometimes replace uncommitted entries.
      const back = random.float() < 0.4 ? random.below(Math.min(5, last - hardState.commit) + 1) : 0;
      const from = last + 1 - back;
      const term = Math.max(1, hardState.term) + (back > 0 ? 1 : 0);
      const added: Entry[] = Array.from({ length: 1 + random.below(5) }, (_, i) => {
        const data = Buffer.alloc(random.float() < 0.05 ? 5_000 : 10 + random.below(300), `${number}-${i} `);
        return { index: from + i, term, type: 0, data };
      });
      const commit = Math.max(hardState.commit, from - 1 - random.below(6));
      this.models[group] = {
        point,
        hardState: { term, vote: BigInt(random.below(3)), commit },
        entries: [...entries.filter(({ index }) => index < from), ...added],
      };
      log.submit({ entries: added, hardState: this.models[group].hardState, snapshot: undefined }, sync, done);
    } else if (dice < 0.96) {
      const cut = entries.find(({ index }) => index === hardState.commit - random.below(8));
      if (cut === undefined) return;
      const to = { index: cut.index, term: cut.term, generation: random.below(9), id: 0, confState };
      this.models[group] = { point: to, hardState, entries: entries.filter(({ index }) => index > cut.index) };
      log.truncatePrefix(to);
    } else {
      const index = last + 1 + random.below(20);
      const snapshot = { index, term: Math.max(1, hardState.term), generation: random.below(9), id: 0, confState };
      this.models[group] = { point: snapshot, hardState: { ...hardState, commit: index }, entries: [] };
      log.submit({ entries: [], hardState: this.models[group].hardState, snapshot }, sync, done);
    }
    this.past.push(this.#all);
  }
}

it.each(seeds([], { regressions: [6, 21] }))('the log holds what was written, seed %i', async (seed) => {
  const run = new Run(seed);
  const { random, world, disk } = run;
  const groups = 1 + random.below(8);
  await run.open(groups);
  for (let life = 0; life < LIVES; life++) {
    const busy = random.below(groups);
    for (let step = random.below(300); step > 0; step--) {
      run.change(random.float() < 0.6 ? busy : random.below(groups));
      if (random.float() < 0.25) await world.advance(random.float() * 4);
      if (random.float() < 0.1) expect(run.logs.map((log) => text(held(log)))).toEqual(run.models.map(text));
    }
    disk.crash(random.float() < 0.7);
    await run.open(groups);
  }
});
