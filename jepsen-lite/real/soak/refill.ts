// Gives slots back to the partitions that a round's merges have emptied. Costs and memory depend on how many partitions
// hold keys, so the samples of different rounds would otherwise not be comparable.

import { PartitionsService, RoutingService } from '../../../proto/gen/hexkeep.js';
import type { Client } from '../../../src/client/index.js';
import { waitWhileProgressing } from '../standstill.js';

/** Splits the largest partition until each of the first `count` has slots. Rejects if that makes no progress. */
export async function refill(operator: Pick<Client, 'call'>, count: number, pids: readonly number[]): Promise<void> {
  if (count === 1) return;
  const numbers = Array.from({ length: count }, (_, i) => i + 1);
  let state = '';
  const holds = async (): Promise<boolean> => {
    const { version, pending, keysMoved } = await operator.call(RoutingService.list, {}, 'read');
    state = `${version} ${pending} ${keysMoved}`;
    if (pending) return false;
    const { partitions } = await operator.call(PartitionsService.ring, {}, 'read');
    const slotsOf = (partition: number): number => partitions.find(({ number }) => number === partition)?.slots ?? 0;
    const to = numbers.find((number) => slotsOf(number) === 0);
    if (to === undefined) return true;
    const from = numbers.reduce((largest, number) => (slotsOf(number) > slotsOf(largest) ? number : largest));
    await operator.call(PartitionsService.split, { from, to, noWait: true }, 'write');
    return false;
  };
  const why = await waitWhileProgressing({ holds, state: () => state, pids: () => pids });
  if (why !== undefined) throw new Error(`a split into an empty partition does not finish; ${why}`);
}
