// Runs the rows against the counters of one system.

import { LONG_WAIT, sleep } from '../../../test/support/harness/wait.js';
import { runLoops, runSteps } from '../../load/loops.js';
import { measureCpu } from '../../measure/cpu.js';
import { medians } from '../../measure/medians.js';
import { type Check, Ledger } from './ledger.js';
import { ALL_ROWS, CELLS, type Figures, ROWS, type Row, type RunFigures } from './rows.js';
import type { Counters } from './system.js';

/**
 * While workerd is busy with its objects' files, it serves some connections and leaves the requests of others unread.
 * If that lasts longer than its idle timeout of 5 s, it closes those, and their calls fail with "socket hang up". So
 * the callers stop before then, and wait until all calls have been answered.
 */
const LOAD_SECONDS_MAX = 3;
/** Creating a file for each cell takes longer still. So unmeasured calls go in batches, and reuse no connection. */
const BATCH_CELLS = 50;
const SEND_POLL_MS = 5;

const NAMES = Array.from({ length: CELLS }, (_, i) => `cell-${i}`);

export interface Outcome extends Check {
  readonly figures: RunFigures;
}

export class Load {
  readonly #counters: Counters;
  readonly #pids: readonly number[];
  readonly #ledger = new Ledger();
  #calls = 0;

  /** `pids` are the server and the worker. */
  constructor(counters: Counters, pids: readonly number[]) {
    this.#counters = counters;
    this.#pids = pids;
  }

  /** Measures each row for `seconds`, after a warm-up, and then checks the counters. */
  async run(seconds: number): Promise<Outcome> {
    const figures: RunFigures = {};
    // A lone caller would take too long to make the code hot.
    await this.#measure(ROWS.busy, seconds);
    for (const [name, row] of ALL_ROWS) {
      if (this.#counters[row.action] === undefined) continue;
      if (row === ROWS.spread) await this.#inBatches((cell) => this.#call('add', cell));
      await this.#measure(row, seconds / 2);
      figures[name] = await this.#measure(row, seconds);
    }
    const counts = new Map<string, number>();
    await this.#inBatches(async (cell) => counts.set(cell, await this.#counters.read(cell)));
    return { figures, ...this.#ledger.check(counts) };
  }

  async #call(action: Row['action'], cell: string): Promise<void> {
    await this.#counters[action]?.(cell);
    if (action !== 'read') this.#ledger.add(cell);
  }

  async #inBatches(visit: (cell: string) => Promise<unknown>): Promise<void> {
    this.#counters.reconnect?.({ keepAlive: false });
    for (let first = 0; first < CELLS; first += BATCH_CELLS)
      await Promise.all(NAMES.slice(first, first + BATCH_CELLS).map(visit));
  }

  /** A long measurement has equal parts, and returns their medians. */
  async #measure(row: Row, seconds: number): Promise<Figures> {
    const count = Math.ceil(seconds / LOAD_SECONDS_MAX);
    const parts: Figures[] = [];
    while (parts.length < count) parts.push(await this.#measurePart(row, seconds / count));
    const { ranges: _, ...figures } = medians(parts);
    return figures;
  }

  async #measurePart({ action, cells, callers }: Row, seconds: number): Promise<Figures> {
    this.#counters.reconnect?.({ keepAlive: true });
    const step = () => this.#call(action, NAMES[this.#calls++ % cells] as string);
    const endMeasurement = measureCpu(this.#pids);
    const { operations, p50Ms } = await runLoops(Array(callers).fill(step), seconds);
    if (action === 'send') await this.#untilApplied(callers);
    const used = endMeasurement();
    return { perSecond: operations / used.seconds, p50Ms, cpuUs: (used.serversUs + used.generatorUs) / operations };
  }

  /** Its reads, at least one for each cell, count as a cost of the sends. It leaves a lost send to the final check. */
  #untilApplied(readers: number): Promise<void> {
    const endMs = performance.now() + LONG_WAIT.timeout;
    let next = 0;
    const awaitNextCell = async (): Promise<void> => {
      const cell = NAMES[next++] as string;
      while ((await this.#counters.read(cell)) < this.#ledger.additionsOf(cell) && performance.now() < endMs)
        await sleep(SEND_POLL_MS);
    };
    return runSteps(Array(readers).fill(awaitNextCell), CELLS);
  }
}
