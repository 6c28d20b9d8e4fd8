// The simulated machine of a replica.

import type { Logger, Runtime } from '../../../src/runtime/ports.js';
import type { SimDiskBehaviour } from '../../runtime/disk-behaviour.js';
import { SimNetwork } from '../../runtime/sim-network.js';
import { SimNode } from '../../runtime/sim-node.js';
import type { SimWorld } from '../../runtime/sim-world.js';
import type { Dice } from '../model/profile.js';

export class Host extends SimNode {
  /** The number of events that have run here. Unlike CPU time, it is the same in every run of a seed. */
  events = 0;
  readonly #world: SimWorld;
  readonly #dice: Dice;
  readonly #latencyMsMax: number;
  readonly #tickMs: number;
  readonly #inbox: (() => void)[] = [];

  constructor(name: string, world: SimWorld, dice: Dice) {
    super(name, world, new SimNetwork(world));
    this.#world = world;
    this.#dice = dice;
    this.#latencyMsMax = dice.pick([0.05, 0.5, 0.5, 5]);
    this.#tickMs = dice.pick([0, 0.005, 0.05, 0.5]);
    const behaviour: SimDiskBehaviour = this.disk;
    behaviour.entriesPerRead = dice.pick([3, 30, 1_000]);
    this.disk.slowness = dice.pick([0.1, 1, 10, 30]);
    this.disk.slowReads = dice.pick([1, 3, 6]);
  }

  /** An event-loop tick takes time here. Otherwise background work that only yields would never overlap a disk read. */
  override runtime(logger?: Logger): Runtime {
    const runtime = super.runtime(logger);
    const { timers } = runtime;
    const { life } = this;
    const defer = (fn: () => void): void =>
      void this.#world.after(this.#tickMs, () => life === this.life && this.run(fn));
    return { ...runtime, timers: { ...timers, defer } };
  }

  override run(fn: () => void): void {
    this.events++;
    super.run(fn);
  }

  /** Runs `fn` here after a delay. Calls keep their order, and those that are due together share a tick. */
  post(fn: () => void): void {
    if (this.#inbox.push(fn) > 1) return;
    this.#world.after(this.#dice.float() * this.#latencyMsMax, () =>
      this.run(() => {
        for (const posted of this.#inbox.splice(0)) posted();
      }),
    );
  }

  /** Continues on this machine, and so with its limits. */
  enter(): Promise<void> {
    return new Promise((resolve) => this.post(resolve));
  }
}
