// What a cluster concludes from the role of another one (rules X of docs/design/rules.md).

import { type ClusterRole, Counterpart, FailoverState } from '../../../proto/gen/standby.js';
import { outranks } from '../../../proto/identity.js';
import { limits } from '../../limits.js';

export interface Role extends ClusterRole {
  readonly cluster: Counterpart;
  readonly state: FailoverState;
}

export const roleOf = (role: ClusterRole): Role => ({
  ...role,
  cluster: role.cluster ?? Counterpart.empty(),
  state: role.state ?? FailoverState.empty(),
});

export const isSameCluster = (a: Counterpart | undefined, b: Counterpart): boolean =>
  a?.clusterId === b.clusterId && a.incarnationId === b.incarnationId;

const isUnchanged = (a: Counterpart | undefined, b: Counterpart): boolean =>
  isSameCluster(a, b) && a?.urls.join() === b.urls.join();

/** Whether the cluster serves, or may resume by itself. */
export const isPrimary = ({ isReadOnly, state }: Role): boolean => !isReadOnly || state.pause !== undefined;

/** Whether `a` follows `b`, or has taken over from it. */
export const comesFrom = (a: Role, b: Role): boolean => isSameCluster(a.state.counterpart, b.cluster);

/** X3: only a cluster of the same pair can stop another one. */
export function supersedes(a: Role, b: Role): boolean {
  // The former source of an independent copy may still name it.
  const isDetached = b.state.detached && !b.state.standbys.some((one) => isSameCluster(one, a.cluster));
  const isPair = !isDetached && (comesFrom(a, b) || comesFrom(b, a));
  const rankOf = ({ state, cluster }: Role) => ({ epoch: state.epoch, clusterId: cluster.clusterId });
  return isPair && isPrimary(a) && isPrimary(b) && outranks(rankOf(a), rankOf(b));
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

/** The state of a standby after its promotion (X1). */
export function promotedState({ state, revision }: Role, isForced: boolean): FailoverState {
  return {
    ...FailoverState.empty(),
    epoch: state.epoch + 1,
    counterpart: state.counterpart,
    hasServed: state.hasServed,
    forkRevision: state.superseded ? state.forkRevision : revision,
    // Clients from its last period of service may have continued at the counterpart, and lost writes there.
    lostHistories: state.lostHistories + Number(isForced && state.hasServed),
  };
}

/** What `own` must store about `other` while it keeps its role. Undefined if there is nothing new. */
export function newsOf(own: Role, other: Role): Partial<FailoverState> | undefined {
  const { epoch, counterpart, standbys } = own.state;
  if (!isPrimary(own)) {
    const isNew = other.state.epoch > epoch || !isUnchanged(counterpart, other.cluster);
    if (!comesFrom(own, other) || !isNew) return undefined;
    const handedOver = own.state.handedOver && other.state.epoch <= epoch;
    return { epoch: Math.max(epoch, other.state.epoch), counterpart: other.cluster, handedOver };
  }
  if (isPrimary(other) || !comesFrom(other, own)) return undefined;
  if (standbys.some((one) => isUnchanged(one, other.cluster))) return undefined;
  const others = standbys.filter(({ clusterId }) => clusterId !== other.cluster.clusterId);
  return { standbys: [other.cluster, ...others].slice(0, limits.standbysRememberedMax) };
}
