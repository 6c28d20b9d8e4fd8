// Makes a cluster whose members were restored separately skip revisions before it serves (docs/design/backup.md).
//
// The skip is a role, like that of a forced promotion. A group ignores a role whose number is not new, so the first
// proposal wins, and any member can repeat a step after a crash.

import type { AbandonedRange } from '../../../proto/gen/snapshot.js';
import { StandbyRole, type StandbyRoleInit } from '../../../proto/gen/standby_log.js';
import { messageOf } from '../../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../../features.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { Numbering } from '../../mvcc/tables/routing-record.js';
import { AGAIN, type Attempt, isRequestFailure, retry, retryPauses } from '../../runtime/retry.js';
import { proposeTo } from '../standby/batch-log.js';

type Services = Pick<NodeServices, 'router' | 'runtime' | 'revisions' | 'memberId'>;

/** The role with which the system group decides the skip, and the one with which the first partition follows. */
const DECIDED = 1;
const FOLLOWED = 2;

/** Call it before the member publishes its client URLs. It resolves once later writes get revisions above the skip. */
export async function skipAtFirstStart(
  { router, runtime, revisions, memberId }: Services,
  proposed: AbandonedRange,
  isStopping: () => boolean,
): Promise<void> {
  const { system } = router;
  const { store } = system;
  const proposeRole = (group: GroupHandle, number: number, fields: StandbyRoleInit): Promise<void> => {
    const role = { number, since: number, failover: store.standby.role.failover, ...fields };
    return proposeTo(group, CommandKind.standbyRole, StandbyRole.encode(role));
  };
  const attempt: Attempt<undefined> = async () => {
    await system.readIndex();
    const published = [...store.memberTable.members.values()].filter(({ clientURLs }) => clientURLs.length > 0);
    if (published.some(({ ID }) => ID === memberId)) return undefined;
    if (store.standby.role.number === 0) {
      // A member that has served without the skip runs release 0.6.0. Its clients have seen the revisions since.
      if (published.length > 0) return undefined;
      // The first leader is about to propose the version.
      if (store.clusterVersion < OLDEST_CLUSTER_VERSION) return AGAIN;
      await proposeRole(system, DECIDED, { bound: proposed.until, abandoned: proposed });
      await system.readIndex();
    }
    const { number, bound } = store.standby.role;
    if (number !== DECIDED) return undefined;
    // I11: a sequencer that takes over from now on begins above the bound.
    if (revisions === undefined || store.routing.table.numbering !== Numbering.settled) {
      await proposeRole(router.groups[0] as GroupHandle, FOLLOWED, { revision: bound });
      // The demotion of a restored standby takes the number after the system group's, which must be new to the partition.
      await proposeRole(system, FOLLOWED, { bound });
    } else if ((await revisions.current()) < bound) return AGAIN;
    runtime.logger.info({ revision: bound }, 'the restored cluster continues above the revisions of the lost one');
    return undefined;
  };
  const onRetry = (error: unknown): void =>
    runtime.logger.warn({ error: messageOf(error) }, 'not yet joined to the restored cluster; waiting for a leader');
  await retry(runtime, { pauseMs: retryPauses.backgroundMs, retries: isRequestFailure, onRetry }, attempt, {
    until: isStopping,
  });
}
