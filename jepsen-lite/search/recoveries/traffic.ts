// Decides when the applications write. An even rate that a seed can afford would rarely meet the few milliseconds that
// matter, so there is a low rate, and a burst whenever a procedure advances.

import type { Scene } from '../library/scene.js';

const PAUSE_MS_MAX = 1_500;
const BURST_MS_MAX = [5, 30, 150];
/** What members log when a procedure advances. */
const PROGRESS = /^(standby: (?!copying)|moving keys)/;

export class Traffic {
  readonly #scene: Scene;
  readonly #writers: (() => Promise<unknown>)[] = [];
  /** The writes since the current action began. Undefined between actions. */
  #writes: Promise<unknown>[] | undefined;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  add(write: () => Promise<unknown>): void {
    this.#writers.push(() => write().catch(() => {}));
  }

  /** Makes each writer write once within a short time. */
  burst(): void {
    const scene = this.#scene;
    const withinMs = scene.pick(BURST_MS_MAX);
    for (const write of this.#writers) this.#writes?.push(scene.sleep(scene.random.float() * withinMs).then(write));
  }

  noteLog(message: string): void {
    if (PROGRESS.test(message)) this.burst();
  }

  /** Writes until `action` has ended, and once more after it. */
  async during(action: () => Promise<unknown>): Promise<void> {
    const scene = this.#scene;
    const writes: Promise<unknown>[] = [];
    const trickle = (): void => {
      if (this.#writes !== writes) return;
      writes.push(scene.pick(this.#writers)());
      scene.cluster.world.after(scene.random.below(PAUSE_MS_MAX), trickle);
    };
    this.#writes = writes;
    trickle();
    this.burst();
    await scene.delay();
    await action();
    this.burst();
    this.#writes = undefined;
    await Promise.all(writes);
  }
}
