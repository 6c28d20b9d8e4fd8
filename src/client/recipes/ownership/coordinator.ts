// Writes the assignments. It runs in the two oldest workers: the oldest writes, and the other only follows the group's
// keys, so that it can take over without reading them first.
//
// Assignments only decide who tries to acquire a resource. Mutual exclusion depends on the owner keys alone.

import type { RequestOpInit } from '../../../../proto/gen/rpc.js';
import { errors } from '../../../errors.js';
import { whenAborted } from '../../connection/timing.js';
import { op, when } from '../../txn.js';
import { type CacheChange, NearCache } from '../../watch/near-cache.js';
import { Balancer, type Move } from './balancer.js';
import { backOff, type Context, commit, WRITES_PER_TXN_MAX } from './context.js';
import { decode } from './layout.js';

/** A worker's key and its create revision. */
export interface Registration {
  readonly key: string;
  readonly token: number;
}

export class Coordinator {
  readonly #context: Context;
  readonly #self: Registration;
  readonly #signal: AbortSignal;
  readonly #balancer = new Balancer();
  /** The lease and create revision of each worker in the balancer. */
  readonly #workers = new Map<string, { readonly lease: bigint; readonly token: number }>();
  #wake: () => void = () => {};

  constructor(context: Context, self: Registration, signal: AbortSignal) {
    this.#context = context;
    this.#self = self;
    this.#signal = signal;
    whenAborted(signal, () => this.#wake());
  }

  /** Resolves when the signal aborts. It never rejects. */
  async run(): Promise<void> {
    const { connection, report } = this.#context;
    let view: NearCache | undefined;
    for (let failures = 0; !this.#signal.aborted; ) {
      try {
        view ??= await this.#open();
        await this.#step(view);
        failures = 0;
      } catch (error) {
        if (this.#signal.aborted) return;
        // A missing lease belongs to a worker that has just ended, which the view is about to show.
        if (!errors.leaseNotFound.is(error)) report(error);
        await backOff(connection, failures++, this.#signal);
      }
    }
  }

  async #open(): Promise<NearCache> {
    const { connection, kv, watches, layout, report } = this.#context;
    const view = await NearCache.open(connection, kv, watches, layout.group, { signal: this.#signal, onError: report });
    this.#apply([...view.values()].map((one) => ({ key: one.key, kv: one })));
    view.onChange((changes) => this.#apply(changes));
    return view;
  }

  #apply(changes: readonly CacheChange[]): void {
    const parsed = changes.map(({ key, kv }) => ({ key: this.#context.layout.parse(key), kv }));
    // Workers come first, because a snapshot is in key order and the balancer ignores assignments of unknown workers.
    for (const { key, kv } of parsed) {
      if (key?.kind !== 'worker') continue;
      // A key without a lease was not written by a worker, and would never go away.
      const worker = kv?.lease === 0n ? undefined : kv;
      if (worker === undefined) this.#workers.delete(key.worker);
      else this.#workers.set(key.worker, { lease: worker.lease, token: worker.createRevision });
      this.#balancer.setWorker(key.worker, worker && decode(worker.value));
    }
    for (const { key, kv } of parsed) {
      if (key?.kind === 'resource') this.#balancer.setResource(key.resource, kv && decode(kv.value));
      else if (key?.kind === 'assignment') this.#balancer.setAssigned(key.worker, key.resource, kv !== undefined);
    }
    this.#wake();
  }

  get #isOldest(): boolean {
    for (const { token } of this.#workers.values()) if (token < this.#self.token) return false;
    return true;
  }

  #nextChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
      if (this.#signal.aborted) resolve();
    });
  }

  /** Writes one batch of moves and waits until the view shows it, or waits for a change if there is nothing to do. */
  async #step(view: NearCache): Promise<void> {
    const { connection, layout } = this.#context;
    const moves = this.#isOldest ? this.#balancer.plan(WRITES_PER_TXN_MAX) : [];
    if (moves.length === 0) return this.#nextChange();
    const planRevision = (): number => view.get(layout.plan)?.modRevision ?? 0;
    const seen = planRevision();
    // The plan key orders the batches. One that was computed before the view showed its predecessor has no effect, and
    // neither has a delayed attempt.
    const compare = [when.held(this.#self), when.modRevision(layout.plan, '=', seen)];
    const success = [...moves.flatMap((move) => this.#writesOf(move)), op.put(layout.plan, '')];
    await commit(connection, { compare, success }, this.#signal);
    while (planRevision() === seen && !this.#signal.aborted) await this.#nextChange();
  }

  #writesOf({ resource, from, to }: Move): RequestOpInit[] {
    const { layout } = this.#context;
    const writes = from === undefined ? [] : [op.delete(layout.assignment(from, resource))];
    if (to === undefined) return writes;
    const { lease } = this.#workers.get(to) as { readonly lease: bigint };
    return [...writes, op.put(layout.assignment(to, resource), '', { lease })];
  }
}
