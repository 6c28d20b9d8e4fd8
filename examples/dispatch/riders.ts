// Simulates the riders. Each requests a ride and follows it to its end. Some cancel, and all give up if nobody comes.

import type { Ride } from './city-service.js';
import type { Phones } from './phones.js';
import { positionOf } from './place.js';
import { generator, type Trip } from './rides.js';

/** One of so many riders, from the second on, cancels at any stage of the ride. */
const CANCELS_EVERY = 10;
const CANCEL_MS_MAX = 5_000;
/** How long a rider waits for a driver to accept: in general, and after the end of the requests. */
const [PATIENCE_MS, CLOSING_PATIENCE_MS] = [25_000, 8_000];
/** The number of steps from each status to the end of a ride. */
const STEPS_LEFT = { requested: 3, waiting: 2, offered: 2, driving: 1, finished: 0, cancelled: 0 };

export interface Rider {
  readonly trip: Trip;
  readonly requestedMs: number;
  /** The ride as the rider has last seen it. It is undefined until the request has run. */
  ride: Ride | undefined;
  /** When the rider saw the latest offer. */
  offeredMs: number | undefined;
}

const stepsLeftOf = ({ ride }: Rider): number => STEPS_LEFT[ride?.status ?? 'requested'];
const isWaiting = (rider: Rider): boolean => stepsLeftOf(rider) > STEPS_LEFT.driving;

export class Riders {
  /** The monotonic time at which the requests end. */
  closingMs = Number.POSITIVE_INFINITY;
  /** The IDs of the rides whose requests the cluster has acknowledged. */
  readonly stored = new Set<string>();
  expired = 0;
  cancelled = 0;
  /** The riders whose rides have not ended, by the ride's ID. */
  readonly #riders = new Map<string, Rider>();
  readonly #random: () => number;
  readonly #onFirstOffer: (requestedMs: number) => void;
  #requested = 0;

  constructor(seed: number, onFirstOffer: (requestedMs: number) => void) {
    this.#random = generator(seed);
    this.#onFirstOffer = onFirstOffer;
  }

  tripOf(ride: string): Trip | undefined {
    return this.#riders.get(ride)?.trip;
  }

  /** The riders for whom no driver has accepted yet. */
  get waiting(): Rider[] {
    return [...this.#riders.values()].filter(isWaiting);
  }

  /** The number of requests that have not run yet. */
  get unanswered(): number {
    return this.waiting.filter(({ ride }) => ride === undefined).length;
  }

  get stepsLeft(): number {
    return [...this.#riders.values()].reduce((sum, rider) => sum + stepsLeftOf(rider), 0);
  }

  /** The number of steps that all rides have taken. */
  get steps(): number {
    return this.stored.size + this.#requested * STEPS_LEFT.requested - this.stepsLeft;
  }

  /** Resolves when the request is stored. The ride's ID makes it safe to repeat. */
  async request(phones: Phones, trip: Trip): Promise<void> {
    const { id, cell, pickup } = trip;
    const { cells } = phones.city;
    const rider: Rider = { trip, requestedMs: performance.now(), ride: undefined, offeredMs: undefined };
    const cancels = this.#requested++ % CANCELS_EVERY === 1;
    const cancelsAfterMs = cancels ? this.#random() * CANCEL_MS_MAX : Number.POSITIVE_INFINITY;
    this.#riders.set(id, rider);
    await phones.persistently('requesting a ride', async () => {
      await cells.send(cell).request({ id, at: positionOf(pickup) }, { id });
      this.stored.add(id);
    });
    const open = (signal: AbortSignal) => cells.collections(cell).rides.follow(id, { signal });
    phones.inBackground(phones.follow('following a ride', open, (ride) => this.#see(rider, ride)));
    phones.inBackground(this.#cancelWhenTired(phones, rider, cancelsAfterMs));
  }

  /** Returns whether the ride goes on. */
  #see(rider: Rider, ride: Ride | undefined): boolean {
    if (ride === undefined) return true;
    if (ride.driver !== rider.ride?.driver) {
      if (rider.ride?.status === 'offered') this.expired++;
      if (ride.driver !== undefined) {
        if (rider.offeredMs === undefined) this.#onFirstOffer(rider.requestedMs);
        rider.offeredMs = performance.now();
      }
    }
    rider.ride = ride;
    if (stepsLeftOf(rider) > 0) return true;
    if (ride.status === 'cancelled') this.cancelled++;
    this.#riders.delete(rider.trip.id);
    return false;
  }

  async #cancelWhenTired(phones: Phones, rider: Rider, afterMs: number): Promise<void> {
    const { trip, requestedMs } = rider;
    const isTired = (): boolean => {
      const givesUpMs = Math.min(requestedMs + PATIENCE_MS, this.closingMs + CLOSING_PATIENCE_MS);
      return performance.now() > requestedMs + afterMs || (isWaiting(rider) && performance.now() > givesUpMs);
    };
    await phones.until(() => stepsLeftOf(rider) === 0 || (rider.ride !== undefined && isTired()));
    if (stepsLeftOf(rider) === 0) return;
    await phones.persistently('cancelling a ride', () => phones.city.cells.send(trip.cell).cancel(trip.id));
  }
}
