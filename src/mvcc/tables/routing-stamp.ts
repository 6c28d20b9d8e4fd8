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
 * Entries and messages of earlier releases have no stamp, and pass.
 */
export function checkStamp(stamp: RoutingStamp | undefined, table: Position, term: number): void {
  if (stamp !== undefined && (stamp.term !== term || !isSameTable(stamp, table))) throw errors.stalePlan();
}

/**
 * The stamp (the planned-on table and term) to write into a log entry. Undefined while `incarnation` is 0: the cluster
 * may then have members of earlier releases, which would ignore the stamp and apply what the others reject.
 */
export const stampForLog = (
  stamp: RoutingStamp,
  { incarnation }: { readonly incarnation: bigint },
): RoutingStamp | undefined => (incarnation === 0n ? undefined : stamp);
