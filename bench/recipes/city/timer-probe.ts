// Measures the lateness of timers from outside the workers: from the due time in a timer's key until a watch sees that key change.
// That includes the timer's commit. It follows a sample of the cells, because every report of a driver rewrites a timer.

import { cellOf } from '../../../examples/dispatch/city-service.js';
import { EventType } from '../../../proto/gen/kv.js';
import { type Client, jsonOf, textOf } from '../../../src/client/index.js';
import { Layout } from '../../../src/client/recipes/ownership/layout.js';
import { keysOf } from '../../../src/client/recipes/service/stored/keys.js';
import type { Area } from './plan.js';

export class TimerProbe {
  /** The due time of each timer of the sampled cells, by its key. */
  readonly #dueMs = new Map<string, number>();
  readonly #lateMs: number[] = [];

  /** The cells must have no timers yet. If a watch fails, the process ends. */
  async start(client: Client, area: Area, samples: number): Promise<void> {
    const cells = new Set(Array.from({ length: samples }, () => cellOf(area.randomPosition())));
    const layout = new Layout('cells');
    for (const cell of cells) {
      const watch = client.watch.prefix(keysOf(layout, cell).timers);
      const follow = async (): Promise<void> => {
        for await (const { events } of watch)
          for (const { type, kv } of events)
            if (kv !== undefined) this.#onChange(textOf(kv.key), type === EventType.DELETE ? undefined : kv.value);
      };
      void follow();
      await watch.ready;
    }
  }

  /** Returns the samples since the last call. */
  take(): number[] {
    return this.#lateMs.splice(0);
  }

  /** A timer that is due and has not run counts with its lateness so far. */
  stop(): void {
    for (const key of this.#dueMs.keys()) this.#onChange(key, undefined);
  }

  #onChange(key: string, value: Uint8Array | undefined): void {
    // A timer that changes before it is due was replaced or cancelled.
    const lateMs = Date.now() - (this.#dueMs.get(key) ?? Number.POSITIVE_INFINITY);
    if (lateMs >= 0) this.#lateMs.push(lateMs);
    if (value === undefined) this.#dueMs.delete(key);
    else this.#dueMs.set(key, jsonOf<{ dueMs: number }>(value).dueMs);
  }
}
