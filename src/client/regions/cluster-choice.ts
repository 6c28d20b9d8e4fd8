// Decides from their Describe responses which of a region's two clusters a client uses (docs/design/failover.md).

import type { DescribeResponse } from '../../../proto/gen/hexkeep.js';
import { isSameHistory, outranks } from '../../../proto/identity.js';

/** A cluster adds 1 to its incarnation ID when it loses writes. A restored or emptied one draws a random ID. */
const LOSSES_MAX = 65_536n;

/** Whether the member that sent `described` lags behind the one that sent `known`. */
const isOutdated = (described: DescribeResponse, known: DescribeResponse): boolean =>
  described.epoch < known.epoch &&
  described.clusterId === known.clusterId &&
  BigInt.asUintN(64, known.incarnationId - described.incarnationId) < LOSSES_MAX;

const follows = (standby: DescribeResponse, source: DescribeResponse): boolean =>
  standby.isStandby &&
  !source.isStandby &&
  standby.followedClusterId === source.clusterId &&
  standby.epoch <= source.epoch;

const succeeds = ({ sourceClusterId, sourceIncarnationId }: DescribeResponse, former: DescribeResponse): boolean =>
  isSameHistory(former, { clusterId: sourceClusterId, incarnationId: sourceIncarnationId });

export class ClusterChoice {
  /** Whether the cluster in use is the one at the `standby` endpoints. */
  isAtStandby = false;
  /** The newest description of the cluster in use. */
  #current: DescribeResponse | undefined;
  /**
   * The highest epoch seen at the cluster in use. Invariant (X2): it falls only when one cluster has been made the standby
   * of the other, because a restored cluster begins again at 0.
   */
  #epoch = 0;
  /** The cluster that the client has left, until a standby responds in its place. */
  #left: DescribeResponse | undefined;
  #hasOtherFollowed = false;

  get knowsCurrent(): boolean {
    return this.#current !== undefined;
  }

  /** Whether `other` is a standby that agrees with what is known of the cluster in use. */
  isOwnStandby(other: DescribeResponse): boolean {
    return other.epoch === this.#current?.epoch && this.problemOf(other) === undefined;
  }

  noteCurrent(described: DescribeResponse): void {
    if (this.#current !== undefined && isOutdated(described, this.#current)) return;
    this.#current = described;
    this.#epoch = Math.max(this.#epoch, described.epoch);
  }

  /** Returns whether the other cluster has taken over. It is then the one in use. */
  noteOther(other: DescribeResponse): boolean {
    const current = this.#current;
    if (other.isStandby) {
      if (current !== undefined && follows(other, current)) this.#epoch = current.epoch;
      this.#hasOtherFollowed = true;
      this.#left = undefined;
      return false;
    }
    if (!this.#hasTakenOver(other)) return false;
    this.isAtStandby = !this.isAtStandby;
    this.#left = current;
    this.#current = other;
    this.#epoch = other.epoch;
    this.#hasOtherFollowed = false;
    return true;
  }

  #hasTakenOver(other: DescribeResponse): boolean {
    const current = this.#current;
    if (current === undefined) return other.promoted;
    if (follows(current, other)) return true;
    if (!other.promoted) return false;
    if (other.epoch > 0 && this.#epoch > 0) return outranks(other, { ...current, epoch: this.#epoch });
    return this.#seemsNewer(other, current);
  }

  /** Promotions have no epoch before cluster version 9. [compat:peer] */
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
