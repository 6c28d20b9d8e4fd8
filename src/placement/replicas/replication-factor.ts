// Determines the number of voters per partition. Unless an operator has set it, every member votes, up to five. A
// cluster of up to five members therefore tolerates the same failures as etcd.

import { FactorSource, type PlacementInit } from '../../../proto/gen/placement.js';
import { limits } from '../../limits.js';
import type { PlacementView } from '../../mvcc/tables/registry.js';

type Table = Pick<PlacementView, 'replicationFactor' | 'factorSource'>;

export interface FactorSettings {
  /** This member's `--replication-factor`; undefined: it is not set. */
  readonly configured: number | undefined;
  /** The cluster was started with `--partitions auto`. */
  readonly grows: boolean;
}

/** The planner gives a partition no more voters than there are members, so the stored factor is the upper bound. */
export const followingMembers = (): PlacementInit => ({
  replicationFactor: limits.replicationFactorDefault,
  factorSource: FactorSource.MEMBERS,
});

export const setByOperator = (replicationFactor: number): PlacementInit => ({
  replicationFactor,
  factorSource: FactorSource.OPERATOR,
});

/** The change of factor that the placement table needs, or undefined if none. */
export function nextFactor(table: Table, { configured, grows }: FactorSettings): PlacementInit | undefined {
  const { replicationFactor: stored, factorSource: source } = table;
  if (source === FactorSource.OPERATOR) return undefined;
  if (source === FactorSource.MEMBERS) return configured === undefined ? undefined : setByOperator(configured);
  if (source === FactorSource.RESTORED) return setByOperator(configured ?? stored);
  if (configured !== undefined) return setByOperator(stored === 0 ? configured : stored);
  return stored === 0 || wasDefault(stored, grows) ? followingMembers() : setByOperator(stored);
}

/**
 * Whether the factor may have been the default of a release before 0.1.0: 3, 5, or 4 with `--partitions auto`. Those
 * releases did not record whether an operator had set it. [compat:data]
 */
const wasDefault = (factor: number, grows: boolean): boolean =>
  factor === 3 || factor === limits.replicationFactorDefault || (grows && factor === 4);

/** The factor as shown to operators. `votingMembers` is the number of voting members in the cluster. */
export const shownFactor = ({ replicationFactor, factorSource }: Table, votingMembers: number): number =>
  factorSource === FactorSource.OPERATOR ? replicationFactor : Math.min(replicationFactor, votingMembers);
