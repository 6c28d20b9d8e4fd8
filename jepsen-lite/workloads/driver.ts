// Drives one workload in one run: each worker performs operations in a loop until stopped.

import type { WorkloadResult } from '../report/types.js';
import type { Worker, Workload, WorkloadRun, World } from './types.js';

/** Mean pause of a worker between two operations, in ms. */
const PAUSE_MS_DEFAULT = 70;

export class Driver {
  readonly run: WorkloadRun;
  readonly #name: string;
  readonly #world: World;
  readonly #pauseMs: number;
  readonly #loops: Promise<void>[] = [];
  #stopped = false;
  #error: Error | undefined;

  constructor({ name, create }: Workload, world: World, pauseMs = PAUSE_MS_DEFAULT) {
    this.#pauseMs = pauseMs;
    this.#name = name;
    this.#world = world;
    this.run = create(world);
  }

  start(): void {
    for (let number = 0; number < this.run.workers; number++) this.#loops.push(this.#loop(number));
  }

  async #loop(number: number): Promise<void> {
    const worker = new ActiveWorker(number, this.run.workers);
    try {
      while (!this.#stopped) {
        await this.#world.sleep(this.#world.random.float() * 2 * this.#pauseMs);
        await this.run.step(worker);
      }
    } catch (error) {
      this.#error ??= error as Error;
    }
  }

  /** Resolves once the operations in flight have ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#loops);
  }

  /**
   * Checks the history. Calls `onMistake` if the workload itself threw, in which case the run proves nothing about the
   * cluster.
   */
  judge(onMistake: (why: string) => void): WorkloadResult {
    if (this.#error !== undefined) onMistake(`workload ${this.#name}: ${this.#error.stack}`);
    const history = this.#world.recorder.events;
    return { name: this.#name, history, verdicts: this.run.check(history) };
  }
}

class ActiveWorker implements Worker {
  readonly number: number;
  readonly #workers: number;
  process: number;

  constructor(number: number, workers: number) {
    this.number = number;
    this.#workers = workers;
    this.process = number;
  }

  retire(): void {
    this.process += this.#workers;
  }
}
