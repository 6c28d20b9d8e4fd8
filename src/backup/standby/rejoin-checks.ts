// Decides whether a cluster may give up its data for that of another one, before a rejoin changes anything (rule X9 of
// docs/design/standby.md).

import type { LostRevisions, StandbyStatus } from '../../../proto/gen/standby.js';
import { errors, type RpcError } from '../../errors.js';
import { claims, comesFrom, isPrimary, type Role } from './epochs.js';
import { isDetached, isOnlyRestored, isRestored, isSameCluster, leadsTo, othersIn } from './pairs.js';

export interface Rejoining {
  readonly own: Role;
  /** Whether `own` has a key. */
  readonly hasKeys: boolean;
  readonly source: Role;
  /** False for etcd and clusters below version 9, of which `source` has only the IDs, the URLs and the revision. */
  readonly hasEpochs: boolean;
}

export const refusal = (reason: string): RpcError => errors.standbyRejected(`not rejoined: ${reason}`);

/**
 * Whether a rejoin with this `--source` may stop the cluster from serving or copying, as far as its status shows. A repeated
 * command finds one that has already stopped, or that follows the named source.
 */
export function mayStop({ state, problem, obstacle, sourceUrls }: StandbyStatus, source: readonly string[]): boolean {
  if (state === 'superseded' || state === 'loading') return false;
  if (state !== 'following') return source.length > 0;
  const isOtherSource = source.length > 0 && !source.some((url) => sourceUrls.includes(url));
  return isOtherSource || problem !== '' || obstacle !== '';
}

/** Whether the caller must be able to refuse first. A standby may have a problem that its status does not show yet. */
export const needsCheckBeforeStop = (status: StandbyStatus, source: readonly string[]): boolean =>
  status.state === 'following' || mayStop(status, source);

/** Throws RpcError unless `own` may give up its data for that of `source`. */
export function checkSource(rejoining: Rejoining, force: boolean): void {
  const { own, source } = rejoining;
  if (isSameCluster(own.cluster, source.cluster)) throw refusal('--source leads to this cluster, or to a copy of it');
  if (!isPrimary(source) && (isPrimary(own) || source.state.superseded || comesFrom(source, own)))
    throw refusal('the cluster at --source does not serve. Name the one that does, or promote that one first');
  const doubt = force ? undefined : doubtAbout(rejoining);
  if (doubt !== undefined)
    throw refusal(`the cluster at --source ${doubt}. If --endpoints and --source are right, add --force`);
}

/** Throws RpcError if the source has become a standby that the reload would wait for. Without `--source`, nothing else checks it. */
export function checkCanReload({ after, upTo }: LostRevisions, source: Role): void {
  // The reload needs up to two revisions to replace writes that the source is known to lack.
  const revision = after > 0 && after < upTo ? upTo + 2 : upTo;
  if (isPrimary(source) || source.revision >= revision) return;
  throw refusal(
    `the source is a standby. It ${cannotSkip(source, revision)}. Name the cluster that serves with --source`,
  );
}

const cannotSkip = (source: Role, revision: number): string =>
  `is at revision ${source.revision} and cannot skip any, so this one would serve no keys until that has passed ${revision}`;

/** Why the operator may have named the wrong source, or the rejoin might not finish. */
function doubtAbout(rejoining: Rejoining): string | undefined {
  const { own, hasKeys, source, hasEpochs } = rejoining;
  if ((!hasEpochs || !isPrimary(source)) && source.revision < own.revision) return cannotSkip(source, own.revision);
  if (hasKeys && source.revision <= 1 && othersIn(source.state).length === 0)
    return 'is new or has been emptied, and this one has keys';
  if (isDetached(own.state)) return undefined;
  const pair = othersIn(own.state);
  const doubt = isPrimary(own) ? doubtAboutStopping(rejoining) : undefined;
  if (doubt !== undefined) return `${doubt}, and this one serves`;
  // A lost primary would take this cluster's epoch, and could then stop its successor.
  const { state, cluster } = source;
  if (state.epoch >= own.state.epoch || isRestored(state) || pair.some((one) => leadsTo(one, cluster)))
    return undefined;
  return `is in epoch ${state.epoch}, and has missed the promotion in epoch ${own.state.epoch}`;
}

/** A cluster that serves keys stops only for one that shows a better claim to their clients. */
function doubtAboutStopping({ own, hasKeys, source, hasEpochs }: Rejoining): string | undefined {
  if (!hasEpochs) return 'does not report its role';
  if (isDetached(source.state)) return 'is a detached copy';
  if (isOnlyRestored(source.state)) return hasKeys ? 'was restored, and has not been promoted' : undefined;
  if (othersIn(own.state).length > 0 && othersIn(source.state).length === 0) return 'is new or has been emptied';
  const isRelated = claims(own, source) || claims(source, own) || own.cluster.clusterId === source.cluster.clusterId;
  return hasKeys && !isRelated ? 'belongs to no pair with this cluster' : undefined;
}
