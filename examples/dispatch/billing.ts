// Bills completed rides with sagas: the riders are charged, and then the drivers are paid. If a payout is refused, that
// rider gets a refund. A saga takes about ten requests, so each one bills a batch of rides. Each district has its own
// sagas, which another dispatcher resumes after a crash.

import {
  jsonOf,
  type Keys,
  op,
  type Saga,
  type SagaContext,
  type StmAttempt,
  textOf,
  when,
} from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { tagged } from './districts.js';
import { BILLING, DUE, type LedgerEntryKind, ledgerKey } from './keys.js';
import type { Arrival } from './messages.js';

/** The mean time between the batches of a district. */
const BATCH_EVERY_MS = 4_000;
/** A transaction has at most 128 operations. */
const BATCH_RIDES_MAX = 50;
const RETRY_MS = 100;
/** A lost session counts as an attempt, and the demo causes many. */
const ATTEMPTS_MAX = 100;
/** The simulated bank refuses the payout of every ride whose number is a multiple of this. */
const REFUSED_EVERY = 20;

export const isPayoutRefused = (ride: string): boolean => Number(ride.split('-')[1]) % REFUSED_EVERY === 0;

type Fare = Pick<Arrival, 'ride' | 'fareCents'>;
type Step = SagaContext<readonly Fare[]>;

/** The fares whose drivers have not been paid. */
const unpaid = ({ input, results }: Step): readonly Fare[] => (results['payout'] as Fare[] | undefined) ?? input;

/** Makes a ride's fare due, in the transaction that completes the ride. */
export function makeDue(tx: StmAttempt, district: string, { ride, fareCents }: Fare): void {
  tx.put(tagged(district, DUE) + ride, JSON.stringify({ ride, fareCents }));
}

export class Billing {
  readonly #city: Keys;
  readonly #due: string;
  readonly #saga: Saga<readonly Fare[]>;
  readonly #onError: (error: unknown) => void;

  constructor(city: Keys, onError: (error: unknown) => void, district = '') {
    this.#city = city;
    this.#due = tagged(district, DUE);
    this.#onError = onError;
    // `tx` commits with the saga's progress, so each entry is written exactly once, and a failed step leaves none.
    const book = ({ tx }: Step, entry: LedgerEntryKind, fares: readonly Fare[]): void => {
      for (const { ride, fareCents } of fares) tx.put(tagged(district, ledgerKey(ride, entry)), String(fareCents));
    };
    const payOut = (step: Step): Fare[] => {
      const refused = step.input.filter(({ ride }) => isPayoutRefused(ride));
      const accepted = step.input.filter((fare) => !refused.includes(fare));
      book(step, 'payout', accepted);
      return refused;
    };
    this.#saga = city.saga.define<readonly Fare[]>(
      tagged(district, BILLING),
      [
        {
          name: 'charge',
          run: (step) => book(step, 'charge', step.input),
          compensate: (step) => book(step, 'refund', unpaid(step)),
          compensateOnFailure: false,
        },
        { name: 'payout', run: payOut, compensateOnFailure: false },
        {
          name: 'reconcile',
          run: (step) => unpaid(step).length === 0 || step.abort('the bank refused a payout'),
          compensateOnFailure: false,
        },
      ],
      { attemptsMax: ATTEMPTS_MAX, retryDelayMs: RETRY_MS },
    );
  }

  /** Moves due fares into a new saga. Resolves to whether more are due. */
  async startBatch(): Promise<boolean> {
    const { kv } = this.#city;
    const { kvs, more } = await kv.prefix(this.#due, { limit: BATCH_RIDES_MAX });
    const fares = kvs.map(({ value }) => jsonOf<Fare>(value));
    if (fares[0] === undefined) return false;
    const keys = kvs.map(({ key }) => textOf(key));
    const start = await this.#saga.startOp(fares[0].ride, fares);
    // A former leader may be moving the same fares. Each ride gets into one batch, so the first can name the saga.
    await kv
      .txn()
      .if(...keys.map((key) => when.exists(key)))
      .do(...keys.map((key) => op.delete(key)), start)
      .commit();
    return more;
  }

  /** Starts and runs sagas until `isLeader` returns false. */
  async workWhile(isLeader: () => boolean): Promise<void> {
    await using _worker = this.#saga.worker({ onError: this.#onError });
    // The random pause keeps the districts from billing at the same moment.
    while (isLeader())
      if (!(await this.startBatch().catch(this.#onError))) await pause(BATCH_EVERY_MS * (0.5 + Math.random()));
  }
}
