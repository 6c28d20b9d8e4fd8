// What the clients of an embedded cluster are doing: whether they are busy, and which leases they renew.

import type { CallRecord } from '../rpc/call-record.js';
import type { ClientStream, RpcMethod } from '../rpc/handlers.js';
import { realTimers } from '../runtime/real.js';
import { sleep } from '../runtime/sleep.js';
import { METHODS, type MethodInfo } from '../server/method-info.js';
import type { RequestObserver } from '../server/request-observer.js';

/** Counted in timers of a millisecond, each of which takes an event-loop tick, so a slow machine waits longer. */
const QUIET_TICKS = 20;
/** An application may never stop sending requests. */
const PATIENCE_TICKS = 500;

export class Traffic implements RequestObserver {
  readonly #calls = new Set<CallRecord>();
  /** For each open keep-alive stream, the leases that it has renewed. */
  readonly #streams = new Set<Set<bigint>>();
  #completed = 0;

  started(call: CallRecord, { isStream, waits }: MethodInfo<unknown>): void {
    if (!isStream && !waits) this.#calls.add(call);
  }

  completed(call: CallRecord): void {
    this.#calls.delete(call);
    this.#completed++;
  }

  /** Resolves when the clients have stopped sending requests, or do not seem to stop. */
  async quiet(): Promise<void> {
    for (let ticks = 0, quietTicks = 0; quietTicks < QUIET_TICKS && ticks < PATIENCE_TICKS; ticks++) {
      const before = this.#completed;
      await sleep(realTimers, 1);
      quietTicks = this.#calls.size === 0 && this.#completed === before ? quietTicks + 1 : 0;
    }
  }

  renews(lease: bigint): boolean {
    return [...this.#streams].some((leases) => leases.has(lease));
  }

  /** Returns a method that also records the leases that it renews. */
  observed(method: RpcMethod): RpcMethod {
    const info = METHODS.get(method.path) as MethodInfo<unknown> | undefined;
    if (method.kind !== 'bidi' || info?.verb !== 'renew') return method;
    const handler: typeof method.handler = (input, out, context) => {
      const leases = new Set<bigint>();
      this.#streams.add(leases);
      context.onCancel(() => this.#streams.delete(leases));
      const recording: ClientStream<unknown> = {
        onMessage: (fn) =>
          input.onMessage((request) => {
            for (const { lease } of info.leases(request)) leases.add(lease);
            fn(request);
          }),
        onEnd: (fn) =>
          input.onEnd(() => {
            this.#streams.delete(leases);
            fn();
          }),
        pause: () => input.pause(),
        resume: () => input.resume(),
      };
      method.handler(recording, out, context);
    };
    return { ...method, handler };
  }
}
