// Bills completed rides with a saga: the rider is charged, and then the driver is paid. If the payout is refused, the
// rider gets a refund. Each district has its own sagas, which another dispatcher resumes after a crash.

import type { Keys, Saga, SagaContext, Session } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { tagged } from './districts.js';
import { BILLING, type Entry, ledgerKey } from './keys.js';
import type { Arrival } from './messages.js';

/** The number of sagas of one district that run at once. */
const SAGAS_AT_ONCE = 2;
const RETRY_MS = 100;
/** A lost session counts as an attempt, and the demo causes many. */
const ATTEMPTS_MAX = 100;
/** The simulated bank refuses the payout of every ride whose number is a multiple of this. */
const REFUSED_EVERY = 20;

export const isPayoutRefused = (ride: string): boolean => Number(ride.split('-')[1]) % REFUSED_EVERY === 0;

export class Billing {
  readonly #saga: Saga<Arrival>;
  readonly #onError: (error: unknown) => void;

  constructor(city: Keys, onError: (error: unknown) => void, district = '') {
    this.#onError = onError;
    // `tx` commits with the saga's progress, so each entry is written exactly once.
    const book = ({ tx, input }: SagaContext<Arrival>, entry: Entry): void =>
      tx.put(tagged(district, ledgerKey(input.ride, entry)), String(input.fareCents));
    this.#saga = city.saga.define<Arrival>(
      tagged(district, BILLING),
      [
        { name: 'charge', run: (step) => book(step, 'charge'), compensate: (step) => book(step, 'refund') },
        {
          name: 'payout',
          run: (step) => (isPayoutRefused(step.id) ? step.abort('the bank refused the payout') : book(step, 'payout')),
        },
      ],
      { attemptsMax: ATTEMPTS_MAX, retryDelayMs: RETRY_MS },
    );
  }

  /** Returns the operation that starts the saga, for the transaction that completes the ride. */
  startOp(arrival: Arrival): ReturnType<Saga['startOp']> {
    return this.#saga.startOp(arrival.ride, arrival);
  }

  /** Runs sagas in the background until `signal` aborts, which it must do when the session ends. */
  work(session: Session, signal = session.signal): void {
    const loop = async (): Promise<void> => {
      for (; !signal.aborted; await pause(RETRY_MS))
        await this.#saga.work(session, { signal, onError: this.#onError }).catch(this.#onError);
    };
    for (let i = 0; i < SAGAS_AT_ONCE; i++) void loop();
  }
}
