// What a cluster concludes from the role of another one (rules X of docs/design/standby.md).

import { type DescribeResponse, Standing } from '../../../proto/gen/hexkeep.js';
import { ClusterRole, Counterpart, FailoverState } from '../../../proto/gen/standby.js';
import { isLaterHistory, outranks } from '../../../proto/identity.js';
import { limits } from '../../limits.js';
import {
  describesAsOwn,
  hasMetStandby,
  isDetached,
  isFromRestore,
  isRestoredStandby,
  isSameCluster,
  leadsTo,
  othersIn,
  sharesUrl,
} from './pairs.js';

export interface Role extends ClusterRole {
  readonly cluster: Counterpart;
  readonly state: FailoverState;
  /** Whether it comes from Describe, which says `superseded` before all partitions have stopped. */
  readonly isDescribed?: boolean;
}

export const roleOf = (role: ClusterRole): Role => ({
  ...role,
  cluster: role.cluster ?? Counterpart.empty(),
  state: role.state ?? FailoverState.empty(),
});

/** The role of the cluster that has responded to Describe at the URLs of `known`, as far as it concerns `own`. */
export function describedRole(described: DescribeResponse, known: Counterpart, own: Counterpart): Role {
  const { clusterId, incarnationId, epoch, isStandby, standing, superseded } = described;
  const isKnown = isLaterHistory(described, known);
  // A cluster without a standing names no pair, so only the stored cluster itself counts. To ignore its promotion
  // would leave two clusters serving.
  const isPaired = standing === Standing.UNKNOWN ? isKnown : describesAsOwn(described, own);
  const hasPair = standing === Standing.PAIRED || (standing === Standing.UNKNOWN && epoch > 0);
  return {
    ...ClusterRole.empty(),
    cluster: isKnown ? known : { ...known, clusterId, incarnationId },
    isReadOnly: isStandby,
    isDescribed: true,
    state: {
      ...FailoverState.empty(),
      epoch,
      superseded,
      counterpart: hasPair ? (isPaired ? own : Counterpart.empty()) : undefined,
      standbys:
        isPaired && standing === Standing.RESTORED ? [{ ...Counterpart.empty(), clusterId: own.clusterId }] : [],
      detached: standing === Standing.DETACHED,
    },
  };
}

const isUnchanged = (a: Counterpart | undefined, b: Counterpart): boolean =>
  isSameCluster(a, b) && a?.urls.join() === b.urls.join();

/** Whether the cluster serves, or may resume by itself. */
export const isPrimary = ({ isReadOnly, state }: Role): boolean => !isReadOnly || state.pause !== undefined;

/** Whether the pair's clients have used the cluster. They do not use a detached one, so a drill leaves no trace. */
export const hasServedPair = (role: Role): boolean =>
  role.state.hasServed || (isPrimary(role) && !isDetached(role.state));

/** Whether `a` follows `b`, or has taken over from it. */
export const comesFrom = (a: Role, b: Role): boolean => isSameCluster(a.state.counterpart, b.cluster);

/**
 * Whether `a` counts `b` to its pair. `b` may have been recovered, restored or copied since, and the snapshot from which
 * `a` was restored may name only the cluster that `b` has followed.
 */
export const claims = (a: Role, b: Role): boolean =>
  othersIn(a.state).some((one) => one.clusterId === b.cluster.clusterId || sharesUrl(one, b.cluster)) ||
  a.state.standbys.some((one) => isFromRestore(one) && one.clusterId === b.state.counterpart?.clusterId);

/**
 * X3: only a cluster of the same pair can stop another one. The caller has ruled out that `a` is a copy. `formerSourceId`
 * is the ID of the cluster that `b` has last followed.
 */
export function supersedes(a: Role, b: Role, formerSourceId = a.cluster.clusterId): boolean {
  const isKnown = othersIn(b.state).some((one) => leadsTo(one, a.cluster));
  // A detached copy stores no earlier standby. The clusters that took over before it was detached may still name it too.
  const hasFollowedCopy = a.cluster.clusterId !== formerSourceId && a.state.forkRevision >= b.state.forkRevision;
  // A source may not have stored its standby yet.
  const isPair = isKnown ? claims(a, b) : comesFrom(a, b) && (!b.state.detached || hasFollowedCopy);
  const rankOf = ({ state, cluster }: Role) => ({ epoch: state.epoch, clusterId: cluster.clusterId });
  // The same epoch does not show that a restored cluster is the newer one.
  const isRanked = a.state.epoch > b.state.epoch || a.state.counterpart !== undefined;
  return isPair && isRanked && isPrimary(a) && isPrimary(b) && outranks(rankOf(a), rankOf(b));
}

/** Whether both serve, although clients may take either for their pair's. */
export function areRivals(a: Role, b: Role): boolean {
  if ([a, b].some((one) => !isPrimary(one) || isDetached(one.state))) return false;
  // An emptied or restored cluster may name nobody, but clients have its URLs.
  const isInPlace = ({ state, cluster }: Role, other: Role): boolean =>
    state.counterpart === undefined &&
    !hasMetStandby(state) &&
    othersIn(other.state).some((one) => sharesUrl(one, cluster));
  return (claims(a, b) && claims(b, a)) || isInPlace(a, b) || isInPlace(b, a);
}

/** Whether `source` has decided a switchover to `standby`, which has not been promoted yet. */
export const hasHandedOver = (source: Role, standby: Role): boolean =>
  source.state.handedOver &&
  comesFrom(source, standby) &&
  comesFrom(standby, source) &&
  !isPrimary(standby) &&
  source.state.epoch > standby.state.epoch;

/** The state of `own` once `by` has superseded it. */
export function supersededState(own: Role, by: Role): FailoverState {
  // Unless `by` was promoted from the history that `own` serves, they have differed since the promotion of `own`.
  const hasCopied = comesFrom(by, own) && by.state.epoch > own.state.epoch;
  return {
    ...FailoverState.empty(),
    epoch: by.state.epoch,
    counterpart: by.cluster,
    hasServed: true,
    superseded: true,
    forkRevision: hasCopied ? by.state.forkRevision : Math.min(own.state.forkRevision, by.state.forkRevision),
    lostHistories: own.state.lostHistories + 1,
  };
}

/** The state of a cluster whose rejoin begins to replace its data. The fork is then used only by `isFormerPrimary`. */
export const reloadingState = (state: FailoverState, reloads: boolean): FailoverState => ({
  ...state,
  // A restored standby has refused clients only because its data was old.
  ...(isRestoredStandby(state) && { hasServed: false, standbys: [] }),
  superseded: false,
  reloads,
  forkRevision: Math.max(state.forkRevision, 1),
});

/** The state of a standby after its promotion (X1). */
export function promotedState({ state, revision }: Role, isForced: boolean, hasDiverged = false): FailoverState {
  return {
    ...FailoverState.empty(),
    epoch: state.epoch + 1,
    counterpart: state.counterpart,
    // A restored standby knows the IDs of its pair only from its snapshot.
    standbys: isRestoredStandby(state) ? state.standbys : [],
    hasServed: state.hasServed,
    forkRevision: hasDiverged ? 0 : state.superseded ? state.forkRevision : revision,
    // Clients from its last period of service may have continued at the counterpart, and lost writes there.
    lostHistories: state.lostHistories + Number(isForced && state.hasServed),
  };
}

/**
 * What `own` must store about `other` while it keeps its role. Undefined if there is nothing new. X6: a primary and its
 * standby both take the higher of their epochs, because a restore or a rollback may have lowered either.
 */
export function newsOf(own: Role, other: Role): Partial<FailoverState> | undefined {
  const { counterpart, standbys } = own.state;
  const epoch = Math.max(own.state.epoch, other.state.epoch);
  const isRaised = epoch > own.state.epoch;
  if (!isPrimary(own)) {
    if (!follows(own, other)) return undefined;
    // The data belongs to the stored source until a rejoin, whichever cluster is in its place.
    // The further URLs of `rejoin --source` may be the only ones that this site can reach.
    const urls = other.cluster.urls.every((url) => counterpart?.urls.includes(url)) ? counterpart?.urls : undefined;
    const source = comesFrom(own, other) ? { ...other.cluster, urls: urls ?? other.cluster.urls } : counterpart;
    if (!isRaised && (source === undefined || isUnchanged(counterpart, source))) return undefined;
    return { epoch, counterpart: source, handedOver: own.state.handedOver && !isRaised };
  }
  if (isPrimary(other) || !follows(other, own)) return undefined;
  // A standby from before a drill still follows the detached copy. To store it would open that copy to the pair's clients.
  if (isDetached(own.state) && !other.isLoading) return undefined;
  if (!isRaised && standbys.some((one) => isUnchanged(one, other.cluster))) return undefined;
  // An entry with other URLs stays, because `other` may be a copy that has started while the real standby is down.
  const isOutdated = (one: Counterpart): boolean =>
    sharesUrl(one, other.cluster) && one.clusterId === other.cluster.clusterId;
  const at = Math.max(0, standbys.findIndex(isOutdated));
  const rest = standbys.filter((one) => !isOutdated(one));
  return {
    epoch,
    standbys: [...rest.slice(0, at), other.cluster, ...rest.slice(at)].slice(0, limits.standbysRememberedMax),
  };
}

/** Whether `source` is the one that `standby` copies, or has taken that one's place with its data. */
const follows = (standby: Role, source: Role): boolean =>
  comesFrom(standby, source) || (leadsTo(standby.state.counterpart, source.cluster) && claims(source, standby));
