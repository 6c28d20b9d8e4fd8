// Limits the streams of one kind that a member sends at a time, such as snapshots.

import { errors } from '../errors.js';
import type { CallContext, ServerStream } from '../rpc/handlers.js';
import { StalledTransfers } from '../rpc/stalled-transfers.js';
import type { Timers } from '../runtime/ports.js';
import { pacedSend } from './streams.js';

/** Sends a stream's messages. It must await a promise that `send` returns, and stop when `signal` aborts. */
type Producer<Res> = (send: (message: Res) => Promise<void> | undefined, signal: AbortSignal) => Promise<void>;

export class StreamSlots {
  readonly #streamsMax: number;
  readonly #transfers: StalledTransfers;
  readonly #holders = new Set<AbortController>();

  constructor(streamsMax: number, timers: Timers) {
    this.#streamsMax = streamsMax;
    this.#transfers = new StalledTransfers(timers);
  }

  /** If no slot is free, takes that of a stream whose client has stopped reading, or throws tooManyRequests. */
  serve<Res>(out: ServerStream<Res>, context: CallContext, produce: Producer<Res>): void {
    if (this.#holders.size >= this.#streamsMax && !this.#transfers.endOne()) throw errors.tooManyRequests();
    const holder = new AbortController();
    this.#holders.add(holder);
    const pace = pacedSend(out, { onCancel: (fn) => holder.signal.addEventListener('abort', () => fn(false)) });
    context.onCancel(() => holder.abort());
    let sent = 0;
    let isBlocked = false;
    const send = (message: Res): Promise<void> | undefined => {
      sent++;
      const drained = pace(message);
      isBlocked = drained !== undefined;
      return drained?.then(() => {
        isBlocked = false;
      });
    };
    const stallCheck = this.#transfers.watch({
      position: () => (isBlocked ? sent : Number.NaN),
      end: () => {
        out.fail(errors.transferStalled());
        holder.abort();
        this.#holders.delete(holder);
      },
    });
    produce(send, holder.signal)
      .then(
        () => out.end(),
        (error: unknown) => out.fail(error),
      )
      .finally(() => {
        stallCheck.cancel();
        this.#holders.delete(holder);
      });
  }
}
