// A routing step is planned on one table in one leader term, and takes effect after several waits. It carries a stamp of both,
// and is rejected if either has changed by then (rule H9 of docs/design/rules.md).

import type { RoutingStamp, RoutingTable } from '../../../proto/gen/routing.js';
import { errors } from '../../errors.js';

type Position = Pick<RoutingTable, 'version' | 'pending' | 'step'>;

export const stampOf = ({ version, pending, step }: Position, term: number): RoutingStamp => ({
  version,
  pending,
  step,
  term,
});

export const isSameTable = (a: Position, b: Position): boolean =>
  a.version === b.version && a.pending === b.pending && a.step === b.step;

/**
 * Throws stalePlan if the routing table or leader term differs from the one that a step was planned on (`stamp`).
 * Entries of releases before 0.1.0 have no stamp, and pass. [compat:data]
 */
export function checkStamp(stamp: RoutingStamp | undefined, table: Position, term: number): void {
  if (stamp !== undefined && (stamp.term !== term || !isSameTable(stamp, table))) throw errors.stalePlan();
}
