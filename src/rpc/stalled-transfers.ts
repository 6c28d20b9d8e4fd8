// Finds the calls that hold a limited resource while their clients neither read nor send. Such a call is left alone until
// another one needs the resource, because a client may pause for a good reason.

import { limits } from '../limits.js';
import type { Timer, Timers } from '../runtime/ports.js';

export interface Transfer {
  /** A number that changes whenever the client makes progress; NaN while the server does not wait for the client. */
  position(): number;
  /** Ends the call, which frees the resource. */
  end(): void;
}

export class StalledTransfers {
  readonly #timers: Pick<Timers, 'after'>;
  /** The positions of those that did not move between their last two checks, longest stalled first. */
  readonly #stalled = new Map<Transfer, number>();

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  /** Checks the transfer periodically. Cancel the result when it is over. */
  watch(transfer: Transfer): Timer {
    let timer: Timer;
    const checkLater = (before: number): void => {
      timer = this.#timers.after(limits.transferStallMs, () => {
        const position = transfer.position();
        if (position === before) this.#stalled.set(transfer, position);
        else this.#stalled.delete(transfer);
        checkLater(position);
      });
    };
    checkLater(transfer.position());
    return {
      cancel: () => {
        timer.cancel();
        this.#stalled.delete(transfer);
      },
    };
  }

  /** Ends the transfer that has been stalled longest. Returns false if none is stalled. */
  endOne(): boolean {
    for (const [transfer, position] of this.#stalled) {
      this.#stalled.delete(transfer);
      if (transfer.position() !== position) continue;
      transfer.end();
      return true;
    }
    return false;
  }
}
