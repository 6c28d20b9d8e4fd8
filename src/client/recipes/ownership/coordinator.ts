// Writes the assignments. It runs in the two oldest workers: the oldest writes, and the other only follows the group's
// keys, so that it can take over without reading them first.
//
// Assignments only decide who tries to acquire a resource. Mutual exclusion depends on the owner keys alone.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { SpaceReserve } from '../../../../proto/gen/rpc.js';
import { errors } from '../../../errors.js';
import { wallMs } from '../../base/environment.js';
import { untilWoken } from '../../base/timing.js';
import { when } from '../../kv/txn.js';
import { type CacheChange, NearCache } from '../../watch/near-cache.js';
import { repeat } from '../shared/back-off.js';
import { commitRepeatable } from '../shared/commits.js';
import type { Context } from './context.js';
import { Planner } from './planner.js';

/** A worker's key and its create revision. */
export interface Registration {
  readonly key: string;
  readonly token: number;
}

/** The longest wait without a change of the keys or a deadline of the planner. */
const IDLE_MS_MAX = 60_000;

export class Coordinator {
  readonly #context: Context;
  readonly #self: Registration;
  readonly #signal: AbortSignal;
  readonly #isPeer: (worker: KeyValue) => boolean;
  readonly #planner: Planner;
  readonly #waiting = new Set<() => void>();

  /** It ignores the workers whose keys `isPeer` rejects. */
  constructor(context: Context, self: Registration, signal: AbortSignal, isPeer: (worker: KeyValue) => boolean) {
    this.#isPeer = isPeer;
    this.#context = context;
    this.#self = self;
    this.#signal = signal;
    const { connection, layout } = context;
    this.#planner = new Planner(layout, {
      nowMs: () => connection.environment.nowMs(),
      wallMs: () => wallMs(connection.environment),
    });
  }

  /** Resolves when the signal aborts. It never rejects. */
  run(): Promise<void> {
    const { connection, report } = this.#context;
    const signal = this.#signal;
    const onFailure = (error: unknown): void => {
      // A missing lease belongs to a worker that has just ended, which the view is about to show.
      if (!signal.aborted && !errors.leaseNotFound.is(error)) report(error);
    };
    let view: NearCache | undefined;
    return repeat({ environment: connection.environment, signal, onFailure }, async () => {
      view ??= await this.#open();
      await this.#step(view);
    });
  }

  async #open(): Promise<NearCache> {
    const { connection, kv, watches, layout, report } = this.#context;
    const view = await NearCache.open(connection, kv, watches, layout.group, { signal: this.#signal, onError: report });
    this.#apply([...view.values()].map((one) => ({ key: one.key, kv: one })));
    view.onChange((changes) => this.#apply(changes));
    return view;
  }

  #apply(changes: readonly CacheChange[]): void {
    const isStranger = ({ key, kv }: CacheChange): boolean =>
      kv !== undefined && this.#context.layout.parse(key)?.kind === 'worker' && !this.#isPeer(kv);
    this.#planner.apply(changes.filter((change) => !isStranger(change)));
    for (const wake of this.#waiting) wake();
  }

  async #nextChange(withinMs = IDLE_MS_MAX): Promise<void> {
    if (this.#signal.aborted) return;
    const { environment } = this.#context.connection;
    await untilWoken(environment, this.#waiting, Math.min(withinMs, IDLE_MS_MAX), this.#signal);
  }

  /** Writes one batch and waits until the view shows it, or waits for a change if there is nothing to do. */
  async #step(view: NearCache): Promise<void> {
    const { connection, layout } = this.#context;
    if (!this.#planner.isOldest(this.#self.token)) return this.#nextChange();
    const { writes, againInMs } = this.#planner.plan();
    if (writes.length === 0) return this.#nextChange(againInMs);
    const planRevision = (): number => view.get(layout.plan)?.modRevision ?? 0;
    const seen = planRevision();
    // The plan key orders the batches. One that was computed before the view showed its predecessor has no effect, and
    // neither has a delayed attempt.
    const compare = [when.held(this.#self), when.modRevision(layout.plan, '=', seen)];
    await commitRepeatable(connection, { compare, success: writes, reserve: SpaceReserve.FULL_RESERVE }, this.#signal);
    while (planRevision() === seen && !this.#signal.aborted) await this.#nextChange();
  }
}
