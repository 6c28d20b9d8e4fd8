// A member must return all memory that it has charged to calls, however they end.

import type { SimCluster } from '../../sim/cluster.js';
import { type SimListener, simListener } from '../../sim/listener.js';
import type { Activity, Scene } from './scene.js';

/** Time for the members to notice that the clients have closed their streams. */
const CLOSE_MS = 200;

export class MemoryAccounts {
  /** The listener of each member's latest process. */
  readonly #listeners = new Map<string, SimListener>();

  /** Call it before the members start. It replaces the listener, so call it after whatever wraps that. */
  prepare(cluster: SimCluster): void {
    const { startNode } = cluster;
    cluster.startNode = (config, runtime, deps) =>
      startNode(config, runtime, {
        ...deps,
        createFront: async (options) => {
          const listener = await simListener(runtime)(options);
          this.#listeners.set(config.name, listener);
          return listener;
        },
      });
  }

  activity(scene: Scene): Activity {
    return {
      check: async () => {
        await scene.sleep(CLOSE_MS);
        for (const [name, { budget, hasCalls }] of this.#listeners) {
          if (!scene.cluster.serves(name)) continue;
          scene.trace?.(
            `memory of ${name}: ${budget.delayed} waits, ${budget.refused} refusals, ${budget.bytes} bytes`,
          );
          await scene.until(`${name} returns the memory of its ended calls`, () => hasCalls() || budget.bytes === 0);
        }
      },
    };
  }
}
