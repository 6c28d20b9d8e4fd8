// Makes calls wait for memory, and checks that a member returns all that it has charged to them, however they end.

import type { RpcMethod } from '../../../src/rpc/handlers.js';
import type { MemoryHold } from '../../../src/rpc/memory-budget.js';
import type { Timers } from '../../../src/runtime/ports.js';
import type { SimCluster } from '../../sim/cluster.js';
import { type SimListener, simListener } from '../../sim/listener.js';
import type { Activity, Scene } from './scene.js';

/** Time for the members to notice that the clients have closed their streams. */
const CLOSE_MS = 200;

/** With this part of the budget, an account must wait for large allocations, but no call is refused. */
const FILLED_PART = 0.7;
const FILLED_MS_MAX = 200;

/** Charges the account as two large responses would that its caller reads slowly. The second one takes the overdraft. */
function fill(call: MemoryHold, timers: Timers, forMs: number): void {
  const [first, second] = [call.fork(), call.fork()];
  const bytes = Math.floor(FILLED_PART * call.budget.bytesMax);
  first.add(bytes);
  second.grow(bytes)?.catch(() => {});
  timers.after(forMs, () => {
    second.close();
    first.close();
  });
}

export class MemoryAccounts {
  /** The listener of each member's latest process. */
  readonly #listeners = new Map<string, SimListener>();
  #scene: Scene | undefined;

  /** Call it before the members start. It replaces the listener, so call it after whatever wraps that. */
  prepare(cluster: SimCluster): void {
    const { startNode } = cluster;
    cluster.startNode = (config, runtime, deps) =>
      startNode(config, runtime, {
        ...deps,
        createFront: async (options) => {
          const listener = await simListener(runtime)({
            ...options,
            methods: this.#filling(options.methods, runtime.timers),
          });
          this.#listeners.set(config.name, listener);
          return listener;
        },
      });
  }

  /** Fills the account of some calls as they arrive. A member has at most one full account, for half of the time. */
  #filling(methods: readonly RpcMethod[], timers: Timers): RpcMethod[] {
    let mayFill = true;
    const opened = (call: MemoryHold): MemoryHold => {
      const scene = this.#scene;
      if (!mayFill || !scene?.scenario.focus?.fillsAccounts || scene.haveFaultsEnded || call.account.isRestricted)
        return call;
      const forMs = scene.dice.scale(1, FILLED_MS_MAX);
      fill(call, timers, forMs);
      mayFill = false;
      timers.after(2 * forMs, () => {
        mayFill = true;
      });
      return call;
    };
    return methods.map((method) => {
      const { gate } = method;
      return gate === undefined
        ? method
        : { ...method, gate: { ...gate, open: (origin) => opened(gate.open(origin)) } };
    });
  }

  activity(scene: Scene): Activity {
    this.#scene = scene;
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
