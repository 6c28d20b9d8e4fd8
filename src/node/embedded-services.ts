// Finds the times at which one skip must stop for the services of this process, and waits for their work. Every wait has a limit.

import { realTimers } from '../runtime/real.js';
import { sleep } from '../runtime/sleep.js';
import type { LinkedService, WaitingWork } from '../runtime/test-links.js';

const NEVER = Number.POSITIVE_INFINITY;
const PAUSE_MS_MAX = 20;
/** Work that so many reads in a row have found unchanged is stuck. They take three seconds, and longer on a slow machine. */
const UNCHANGED_READS_MAX = 150;
/** Sends may cause further sends without an end. */
const READS_PER_STOP_MAX = 1_000;
/** This allows a timer for each second of an hour, or for each minute of three days. */
const STOPS_MAX = 5_000;

const earliestOf = (work: readonly WaitingWork[]): number => work.reduce((ms, { dueMs }) => Math.min(ms, dueMs), NEVER);

function warn(reason: string): void {
  process.emitWarning(`advanceTime ${reason}`, { code: 'HEXKEEP_SKIPPED_WORK' });
}

export class ServiceWork {
  readonly #services: () => readonly LinkedService[];
  /** The skip no longer waits for these services and cells. */
  readonly #unreadable = new Set<LinkedService>();
  readonly #stuck = new Set<string>();
  #stopsLeft = STOPS_MAX;

  /** `services` lists those whose workers are connected now. */
  constructor(services: () => readonly LinkedService[]) {
    this.#services = services;
  }

  async firstDueMs(): Promise<number> {
    return earliestOf(await this.#read());
  }

  /** Waits for the work that is due at `wallMs`, and for the work that it causes. Resolves to the later time of the next stop, or to infinity. */
  async finish(wallMs: number): Promise<number> {
    if (this.#stopsLeft < 0) return NEVER;
    if (this.#stopsLeft-- === 0) return this.#giveUp(`has stopped for timers ${STOPS_MAX} times`);
    let [before, unchanged] = ['', 0];
    for (let reads = 0; reads < READS_PER_STOP_MAX; reads++) {
      await sleep(realTimers, Math.min(1 + unchanged, PAUSE_MS_MAX));
      const work = await this.#read();
      const due = work.filter(({ dueMs }) => dueMs <= wallMs);
      if (due.length === 0) return earliestOf(work);
      const keys = due.map(({ key }) => key).join('\n');
      [before, unchanged] = [keys, keys === before ? unchanged + 1 : 0];
      if (unchanged === UNCHANGED_READS_MAX) this.#leave(new Set(due.map(({ cell }) => cell)));
    }
    return this.#giveUp('has found sends or timers that cause further ones without an end');
  }

  #leave(cells: ReadonlySet<string>): void {
    for (const cell of cells) this.#stuck.add(cell);
    const [first] = cells;
    const named = `${JSON.stringify(first)}${cells.size > 1 ? ` and ${cells.size - 1} more` : ''}`;
    warn(
      `no longer waits for the cell ${named}: a method hangs, a timer keeps setting itself for now, or no worker runs it`,
    );
  }

  #giveUp(reason: string): number {
    this.#stopsLeft = -1;
    warn(`${reason}, so it skips the rest in one step`);
    return NEVER;
  }

  /** All services are read at one revision, because one may send to another. */
  async #read(): Promise<WaitingWork[]> {
    const work: WaitingWork[] = [];
    let revision = 0;
    for (const service of this.#services()) {
      if (this.#unreadable.has(service)) continue;
      try {
        const found = await service.waiting(revision, this.#stuck);
        revision = found.revision;
        work.push(...found.work.filter(({ cell }) => !this.#stuck.has(cell)));
      } catch (error) {
        this.#unreadable.add(service);
        // A worker that has just been closed or cut off is expected to fail.
        if (this.#services().includes(service)) warn(`no longer waits for a service that it cannot read: ${error}`);
      }
    }
    return work;
  }
}
