// The processes of a service. Like a supervisor, it replaces each one that ends.

import assert from 'node:assert/strict';
import type { Scene } from '../scene.js';
import { Process } from './process.js';
import type { Records } from './records.js';

/** Time for an election, and for the default session of a dead or restored owner to expire. */
const RECOVERY_MS_MAX = 20_000;

export class Fleet {
  readonly #scene: Scene;
  readonly #records: Records;
  readonly #processes = new Set<Process>();
  #caller: Process | undefined;

  constructor(scene: Scene, records: Records) {
    this.#scene = scene;
    this.#records = records;
  }

  /** The processes that serve the cells, without those that have ended. */
  get all(): Process[] {
    return [...this.#processes];
  }

  /** A process that serves no cell, and so never ends. */
  get caller(): Process {
    this.#caller ??= new Process(this.#scene, this.#records);
    return this.#caller;
  }

  ownerOf(cell: string): Process | undefined {
    return this.all.find((process) => process.owns(cell));
  }

  /** Resolves when the new process has joined the group, or has ended. */
  start(): Promise<void> {
    const process = new Process(this.#scene, this.#records);
    this.#processes.add(process);
    const replace = (): Promise<void> => {
      this.#processes.delete(process);
      return this.start();
    };
    process.ended.then(replace).catch(this.#scene.report);
    return process.serve();
  }

  untilIdle(): Promise<void> {
    return this.#scene.until(() => this.all.every(({ pending }) => pending === 0));
  }

  /** Every process can call every cell again, and its owner can also do so directly. */
  async expectRecovery(): Promise<void> {
    const scene = this.#scene;
    // A call that crashes its owners may still be waiting, and gets the time for each of them.
    let dueMs = scene.nowMs + RECOVERY_MS_MAX;
    for (const { ended } of this.all) void ended.then(() => (dueMs = scene.nowMs + RECOVERY_MS_MAX));
    const succeeds = (cell: string, isDirect: boolean, caller: () => Process | undefined): Promise<void> =>
      scene.until(async () => {
        const call = await caller()?.call(cell, { isDirect });
        assert(scene.nowMs < dueMs, `${cell} is not served ${RECOVERY_MS_MAX} ms after the faults have ended`);
        return call?.outcome === 'returned';
      });
    for (const cell of this.#records.cells) {
      for (const i of this.all.keys()) await succeeds(cell, false, () => this.all[i]);
      await succeeds(cell, true, () => this.ownerOf(cell));
    }
    await this.untilIdle();
  }
}
