// Records a member's `--region` in the member table.

import { ConfigError, errors } from '../../errors.js';
import type { Group } from '../../multiraft/replica/group.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { encodeRegion } from '../../mvcc/tables/member-table.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { isRequestFailure, retry, retryPauses } from '../../runtime/retry.js';

const NAME = /^[A-Za-z0-9][\w.-]{0,62}$/;

/** Why `name` is not the name of a region; undefined if it is one. */
export const regionProblem = (name: string): string | undefined =>
  typeof name === 'string' && NAME.test(name)
    ? undefined
    : `${JSON.stringify(name)} is not a region name: use up to 63 letters, digits and "-_.", as in "eu-west"`;

/** Throws ConfigError unless `region` is empty or a valid name. */
export function checkRegion(region = ''): void {
  const problem = region === '' ? undefined : regionProblem(region);
  if (problem !== undefined) throw new ConfigError(`--region: ${problem}`);
}

/**
 * Resolves when the member table has this member's region. Call it once the member has caught up with the system group.
 * Rejects with ConfigError if placement rules forbid the change (L2).
 */
export async function publishRegion(
  system: Group,
  self: NodeId,
  region = '',
  runtime: Pick<Runtime, 'clock' | 'timers'>,
): Promise<void> {
  const recorded = (): string => system.store.memberTable.regions.get(self) ?? '';
  const attempt = async (): Promise<void> => {
    if (recorded() === region) return;
    const { error } = await system.propose(CommandKind.changeMember, encodeRegion(self, region));
    if (error === undefined || errors.memberNotFound.is(error)) return;
    if (!errors.regionFixed.is(error)) throw error;
    throw new ConfigError(
      `--region: this member is in region "${recorded()}" and may store keys that placement rules keep there: start it with --region=${recorded()}, or remove it and add a member with an empty data directory`,
    );
  };
  return retry(runtime, { pauseMs: retryPauses.unreachableMs, retries: isRequestFailure }, attempt);
}
