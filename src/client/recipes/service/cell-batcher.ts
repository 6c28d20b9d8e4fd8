// Lets the cells of a group share requests. Cells may be in different partitions, and one that is unavailable must not fail
// the others. So after a request that was slow or has met an outage, each cell has its own for a while.

import type { ClientEnvironment } from '../../base/environment.js';
import { isTransient } from '../../base/timing.js';
import type { CallOptions } from '../../connection/options.js';
import { Batcher, type BatchRules, RULES_DEFAULT, type Send } from '../shared/batcher.js';

const SLOW_MS = 1_000;
const SEPARATE_MS = 30_000;

export class CellBatcher<Item, Result> {
  readonly #environment: ClientEnvironment;
  readonly #batcher: Batcher<Item, Result>;
  /** The oldest first. */
  readonly #inFlight = new Set<{ readonly beganMs: number }>();
  #separateUntilMs = Number.NEGATIVE_INFINITY;

  constructor(environment: ClientEnvironment, send: Send<Item, Result>, rules: Partial<BatchRules> = {}) {
    this.#environment = environment;
    const observed: Send<Item, Result> = async (items, options) => {
      const request = { beganMs: environment.nowMs() };
      this.#inFlight.add(request);
      try {
        return await send(items, options);
      } catch (error) {
        if (isTransient(error)) this.#separateUntilMs = environment.nowMs() + SEPARATE_MS;
        throw error;
      } finally {
        this.#inFlight.delete(request);
      }
    };
    this.#batcher = new Batcher(environment, observed, { ...RULES_DEFAULT, ...rules });
  }

  /** Only the items of one `kind` share a request. */
  add(cell: string, item: Item, options: CallOptions, kind = ''): Promise<Result> {
    const nowMs = this.#environment.nowMs();
    const [oldest] = this.#inFlight;
    if (oldest !== undefined && nowMs - oldest.beganMs >= SLOW_MS) this.#separateUntilMs = nowMs + SEPARATE_MS;
    return this.#batcher.add(item, options, nowMs < this.#separateUntilMs ? `${kind}/${cell}/` : `${kind}/`);
  }
}
