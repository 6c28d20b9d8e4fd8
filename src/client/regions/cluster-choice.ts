// Decides from their Describe responses which of a region's two clusters a client uses (docs/design/standby.md).

import { type DescribeResponse, Standing } from '../../../proto/gen/hexkeep.js';
import { isLaterHistory, isSameHistory, outranks } from '../../../proto/identity.js';

const { UNKNOWN, UNPAIRED, RESTORED, PAIRED, DETACHED } = Standing;

/** Whether the member that sent `described` lags behind the one that sent `known`. */
const isOutdated = (described: DescribeResponse, known: DescribeResponse): boolean =>
  described.epoch < known.epoch && described.standing !== DETACHED && isLaterHistory(known, described);

/** Whether a cluster that serves may be the primary of a pair, at whichever of a region's endpoints it is. */
export const mayLead = ({ promoted, standing }: DescribeResponse): boolean =>
  promoted || standing === PAIRED || standing === RESTORED;

/** Whether `a` counts `b`, or an earlier cluster at the URLs of `b`, to its pair. */
const names = (a: DescribeResponse, b: DescribeResponse): boolean =>
  // The snapshot of a cluster without a standby has only its own ID.
  (a.standing !== RESTORED || a.pairClusterIds.length > 1) &&
  (a.pairClusterIds.includes(b.clusterId) || b.urlHashes.some((hash) => a.pairUrlHashes.includes(hash)));

/** X8: whether the cluster was restored in another place than that of its pair's primary, which may therefore still serve. */
const mayBeCopy = ({ standing, restoredElsewhere, epoch }: DescribeResponse, isAtStandby: boolean): boolean =>
  standing === RESTORED && (restoredElsewhere || (isAtStandby && epoch === 0));

const follows = (standby: DescribeResponse, source: DescribeResponse): boolean =>
  standby.isStandby &&
  !source.isStandby &&
  standby.followedClusterId === source.clusterId &&
  standby.epoch <= source.epoch;

/** Whether the cluster names only its source. A restored standby also names the clusters of its snapshot. */
const namesOnlySource = ({ followedClusterId, pairClusterIds }: DescribeResponse): boolean =>
  followedClusterId !== 0n && pairClusterIds.every((id) => id === followedClusterId);

const succeeds = ({ sourceClusterId, sourceIncarnationId }: DescribeResponse, former: DescribeResponse): boolean =>
  isSameHistory(former, { clusterId: sourceClusterId, incarnationId: sourceIncarnationId });

export class ClusterChoice {
  /** Whether the cluster in use is the one at the `standby` endpoints. */
  isAtStandby = false;
  /** The newest description of the cluster in use. */
  #current: DescribeResponse | undefined;
  /**
   * The highest epoch seen at the cluster in use. Invariant (X2): it falls only when one cluster has been made the standby
   * of the other, because a snapshot may be from an older epoch.
   */
  #epoch = 0;
  /** The cluster that the client has left, until a standby responds in its place. */
  #left: DescribeResponse | undefined;
  #hasOtherFollowed = false;

  /** Whether a comparison has shown which cluster to use, after which requests may have been sent. */
  #hasChosen = false;
  #hasSeenPair = false;
  /** Whether a cluster in use has ever described itself as one that serves. */
  #hasBeenServed = false;
  /** The newest description of the cluster that is not in use. */
  #other: DescribeResponse | undefined;

  /** Whether the description of the cluster in use stays true until a promotion of the other one. */
  get knowsCurrent(): boolean {
    return this.#current?.isStandby === false && !this.isUndecided;
  }

  /** Whether the cluster in use has described itself as a standby. */
  get isReadOnly(): boolean {
    return this.#current?.isStandby === true;
  }

  /** Nothing shows yet which cluster the running clients use. No request may be sent. */
  get isUndecided(): boolean {
    return !this.#hasChosen;
  }

  /** How many of the clusters have responded to the last comparison. Only meaningful while `isUndecided`. */
  get responses(): number {
    return [this.#current, this.#other].filter((one) => one !== undefined).length;
  }

  /** Whether a cluster that has never had a standby cannot be the region's, because it has had a pair or other data. */
  get needsPair(): boolean {
    const [current, other] = [this.#current, this.#other];
    return this.#hasSeenPair || (other?.standing === PAIRED && (current === undefined || names(other, current)));
  }

  /** Whether `other` is a standby that agrees with what is known of the cluster in use. */
  isOwnStandby(other: DescribeResponse): boolean {
    return other.epoch === this.#current?.epoch && this.problemOf(other) === undefined;
  }

  /** `described` is undefined if the cluster has not responded. */
  noteCurrent(described: DescribeResponse | undefined): void {
    if (described === undefined) {
      if (this.isUndecided) this.#current = undefined;
      return;
    }
    if (this.#current !== undefined && isOutdated(described, this.#current)) return;
    this.#current = described;
    this.#hasBeenServed ||= !described.isStandby;
    this.#epoch = Math.max(this.#epoch, described.epoch);
    this.#hasSeenPair ||= described.standing === PAIRED || described.standing === RESTORED;
  }

  /** The cluster in use has responded with an error, as etcd does. So it is no restored copy, or it refuses this client anyway. */
  noteUndescribed(): void {
    this.#hasChosen = true;
  }

  /** Returns whether the other cluster has taken over. It is then the one in use. `other` is undefined if it has not responded. */
  noteOther(other: DescribeResponse | undefined): boolean {
    const current = this.#current;
    const hasTakenOver = other?.isStandby === false && this.#hasTakenOver(other);
    this.#hasChosen ||= hasTakenOver || !this.#isAmbiguous(other);
    if (other === undefined) {
      if (this.isUndecided) this.#other = undefined;
      return false;
    }
    this.#other = other;
    if (other.isStandby) {
      if (current !== undefined && follows(other, current)) this.#epoch = current.epoch;
      this.#hasOtherFollowed = true;
      this.#left = undefined;
    }
    if (!hasTakenOver) return false;
    this.isAtStandby = !this.isAtStandby;
    this.#left = current;
    this.#other = undefined;
    this.#current = undefined;
    this.#epoch = 0;
    this.noteCurrent(other);
    this.#hasOtherFollowed = false;
    return true;
  }

  /**
   * A restored cluster may replace a lost one, or be a mistake beside one that still serves. An unpaired one may be a new
   * site, or be in use while the other endpoints are wrong.
   */
  #isAmbiguous(other: DescribeResponse | undefined): boolean {
    const current = this.#current;
    // A cluster that has not responded may be a restored copy itself.
    if (other === undefined) return current === undefined || mayBeCopy(current, this.isAtStandby);
    if (other.isStandby || !mayLead(other)) return false;
    // Only a restored copy has not taken over from a cluster that does not respond.
    if (current === undefined) return true;
    if (current.isStandby) return false;
    if (current.standing === UNKNOWN || other.standing === UNKNOWN) return false;
    if (current.standing === UNPAIRED) return other.promoted || other.standing === RESTORED;
    if (current.standing === RESTORED) return !(current.epoch > other.epoch && names(current, other));
    return other.standing === RESTORED && (names(current, other) || names(other, current));
  }

  #hasTakenOver(other: DescribeResponse): boolean {
    const current = this.#current;
    if (other.standing === UNPAIRED || other.standing === DETACHED) return false;
    if (current === undefined) return mayLead(other) && !mayBeCopy(other, !this.isAtStandby);
    if (current.standing === DETACHED) return mayLead(other);
    if (follows(current, other)) return true;
    if (current.standing === UNKNOWN || other.standing === UNKNOWN)
      return other.promoted && this.#isNewer(other, current);
    if (current.standing === UNPAIRED) return names(other, current) && other.epoch >= this.#epoch;
    // A restored standby has the epoch of its snapshot, and until its rejoin it may name a cluster that it had replaced.
    const epoch = current.superseded && current.followedClusterId === 0n ? this.#epoch : current.epoch;
    // Its standby cannot serve, so a restored source need not prove that it is newer.
    if (current.isStandby && names(current, other) && (other.standing === RESTORED || other.epoch >= epoch))
      return true;
    // A source that has gone back to earlier data has a lower epoch until its standby reaches it, also after a promotion.
    if (!this.#hasBeenServed && namesOnlySource(current) && names(current, other)) return true;
    if (!names(other, current)) return false;
    if (other.standing === RESTORED) return other.epoch > this.#epoch;
    // Its tokens are above those of a lost cluster that returns, whichever epoch its snapshot had.
    if (current.standing === RESTORED && !this.#hasOtherFollowed) return false;
    return other.promoted && this.#isNewer(other, current);
  }

  #isNewer(other: DescribeResponse, current: DescribeResponse): boolean {
    if (other.epoch > 0 && this.#epoch > 0) return outranks(other, { ...current, epoch: this.#epoch });
    return this.#seemsNewer(other, current);
  }

  /**
   * Infers the order if a cluster has no epoch. That is so until its first promotion, after it has been emptied, and for a
   * stored promotion from before cluster version 9.
   */
  #seemsNewer(other: DescribeResponse, current: DescribeResponse): boolean {
    if (this.#left !== undefined && isSameHistory(this.#left, other) && other.epoch <= this.#left.epoch) return false;
    if (this.#hasOtherFollowed || succeeds(other, current)) return true;
    if (this.isAtStandby) return other.epoch > 1;
    if (!current.promoted) return true;
    // If the other cluster took over from an earlier incarnation of this one, this one was promoted after it.
    return !succeeds(current, other) && other.sourceClusterId !== current.clusterId;
  }

  /** Why the other cluster could not take over from the one in use. */
  problemOf({ isStandby, superseded, followedClusterId }: DescribeResponse): string | undefined {
    if (!isStandby) return 'it is not a standby';
    if (superseded) return 'it was superseded, and has not rejoined';
    const clusterId = this.#current?.clusterId;
    if (clusterId === undefined || followedClusterId === 0n || followedClusterId === clusterId) return undefined;
    return `it follows cluster ${followedClusterId.toString(16)}, and not ${clusterId.toString(16)}`;
  }
}
