// Bills the fares of the outbox with sagas: the riders are charged, and then the drivers are paid. If a payout is refused,
// that rider gets a refund. A saga takes about ten requests, so each one bills a batch of rides.

import type { Keys, Outbox, OutboxBatch, Saga, SagaContext } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import type { Fare } from './city-service.js';
import { BILLING, type LedgerEntryKind, ledgerKey } from './keys.js';

const BATCH_EVERY_MS = 2_000;
/** A transaction has at most 128 operations. */
const BATCH_RIDES_MAX = 50;
const RETRY_MS = 100;
/** A lost session counts as an attempt, and the demo causes many. */
const ATTEMPTS_MAX = 100;

/** The simulated bank refuses one payout in ten: that of each ride whose number ends with 3. */
export const isPayoutRefused = (ride: string): boolean => ride.endsWith('3');

type Step = SagaContext<readonly Fare[]>;

/** The fares whose drivers have not been paid. */
const unpaid = ({ input, results }: Step): readonly Fare[] => (results['payout'] as Fare[] | undefined) ?? input;

/** `tx` commits with the saga's progress, so each entry is written exactly once, and a failed step leaves none. */
function book({ tx }: Step, entry: LedgerEntryKind, fares: readonly Fare[]): void {
  for (const { ride, cents } of fares) tx.put(ledgerKey(ride, entry), String(cents));
}

/** Returns the fares whose payout was refused. */
function payOut(step: Step): Fare[] {
  const refused = step.input.filter(({ ride }) => isPayoutRefused(ride));
  const accepted = step.input.filter((fare) => !refused.includes(fare));
  book(step, 'payout', accepted);
  return refused;
}

const sagaOf = (city: Keys): Saga<readonly Fare[]> =>
  city.saga.define<readonly Fare[]>(
    BILLING,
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

/**
 * Bills fares until the client is closed. Any number of processes may do so. `collect` waits for more fares after a batch
 * that was not full.
 */
export function bill(
  city: Keys,
  fares: Outbox<Fare>,
  onError: (error: unknown) => void,
  collect = (): Promise<void> => pause(BATCH_EVERY_MS),
): void {
  const saga = sagaOf(city);
  const startSaga = async (batch: OutboxBatch<Fare>): Promise<void> => {
    const due = batch.messages.map(({ value }) => value);
    // One commit removes the fares from the outbox and starts their saga. Each ride so gets into one saga, and can name it.
    await city.atomically((tx) => {
      batch.ackIn(tx);
      saga.startIn(tx, (due[0] as Fare).ride, due);
    });
    if (due.length < BATCH_RIDES_MAX) await collect();
  };
  fares.batchWorker(startSaga, { batchMax: BATCH_RIDES_MAX, retryDelayMs: RETRY_MS, onError });
  saga.worker({ onError });
}
