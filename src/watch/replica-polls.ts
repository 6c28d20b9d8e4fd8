// Sends the polls of a RemoteSource: chooses the replica, and keeps that replica's filter up to date.
//
// A busy leader refers the feed to a follower for a limited time. The next poll of the leader renews the referral, and with
// it the history that the leader keeps for the feed's watchers. A follower that fails or lags is left at once.

import { type FilterChangeInit, type Follow, Followed, FollowedRanges, FollowRanges } from '../../proto/gen/remote.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { NO_NODE, type NodeId } from '../raft/raft-types.js';
import type { Clock } from '../runtime/ports.js';
import type { WatchedRanges } from './watched-ranges.js';

export interface ReplicaPollsOptions {
  readonly group: GroupHandle;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly ranges: WatchedRanges;
  /** Returns the newest revision that this node knows to be assigned. */
  readonly known: () => number;
}

export interface Polled extends Followed {
  /** See WatchedRanges. */
  readonly filteredUpTo: number;
}

/** Timeout of a poll: the time that the leader may wait for an event, plus a margin. */
const POLL_TIMEOUT_MS = limits.remoteFollowMs + 2_000;

interface Replica {
  /** NO_NODE stands for whichever member leads. */
  readonly id: NodeId;
  /** The version of the ranges that the replica last confirmed; 0 if it holds none. */
  version: number;
  /** Until then the replica gets no ranges, because it had no memory for them. */
  fullUntilMs: number;
}

interface Referral {
  readonly endMs: number;
  /** The follower must have reached this revision at `dueMs`. */
  dueRevision: number;
  dueMs: number;
}

const replicaOf = (id: NodeId): Replica => ({ id, version: 0, fullUntilMs: Number.NEGATIVE_INFINITY });

export class ReplicaPolls {
  readonly #options: ReplicaPollsOptions;
  readonly #leader = replicaOf(NO_NODE);
  #follower = replicaOf(NO_NODE);
  #referral: Referral | undefined;
  #polls = 0;
  /** Whether the last poll advanced so soon that a follower's poll would have too. An idle feed stays with the leader. */
  #isActive = false;
  #refusesFollowersUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: ReplicaPollsOptions) {
    this.#options = options;
  }

  /** Rejects only with an error of the leader. After a follower's failure, it resolves to a response without progress. */
  async send(follow: Follow, isFiltered: boolean): Promise<Polled> {
    const poll = ++this.#polls;
    if (follow.begin || this.#nowMs >= (this.#referral?.endMs ?? 0)) this.#referral = undefined;
    const referral = this.#referral;
    if (referral === undefined) return polledOf(await this.#atLeader(follow, isFiltered));
    const response = await this.#call(this.#follower, follow, isFiltered).catch(() => FollowedRanges.empty());
    // A poll that the next one has ended says nothing about the follower.
    if (poll === this.#polls) this.#checkProgress(referral, follow.from, coveredBy(response));
    return polledOf(response);
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  async #atLeader(follow: Follow, isFiltered: boolean): Promise<FollowedRanges> {
    const response = await this.#call(this.#leader, follow, isFiltered);
    if (response.toMemberId === NO_NODE) return response;
    if (response.toMemberId !== this.#follower.id) this.#follower = replicaOf(response.toMemberId);
    const nowMs = this.#nowMs;
    this.#referral = {
      // The leader forgets a feed that has not polled it for `remoteFollowMs`.
      endMs: nowMs + limits.remoteFollowMs / 2,
      dueRevision: this.#options.known(),
      dueMs: nowMs + limits.watchFollowerLagMsMax,
    };
    return response;
  }

  #checkProgress(referral: Referral, from: number, covered: number): void {
    const nowMs = this.#nowMs;
    if (covered >= referral.dueRevision) {
      referral.dueRevision = this.#options.known();
      referral.dueMs = nowMs + limits.watchFollowerLagMsMax;
    }
    if (covered > from && nowMs < referral.dueMs) return;
    // Rare branch: a feed leaves a follower that makes no progress
    this.#referral = undefined;
    this.#refusesFollowersUntilMs = nowMs + limits.watchReplicaPauseMs;
  }

  async #call(replica: Replica, follow: Follow, isFiltered: boolean): Promise<FollowedRanges> {
    const { group, ranges } = this.#options;
    const nowMs = this.#nowMs;
    const change: FilterChangeInit | undefined =
      isFiltered && nowMs >= replica.fullUntilMs ? ranges.changeSince(replica.version) : undefined;
    const isAtFollower = replica !== this.#leader;
    const acceptsFollower = !isAtFollower && this.#isActive && !follow.begin && nowMs >= this.#refusesFollowersUntilMs;
    const body = FollowRanges.encode({ follow, change, isAtFollower, acceptsFollower });
    const timeoutMs = isAtFollower ? limits.watchFollowerLagMsMax : POLL_TIMEOUT_MS;
    const response = FollowedRanges.decode(
      await group.callLeader(PeerMethod.followRanges, body, timeoutMs, { once: isAtFollower, keeper: replica.id }),
    );
    this.#isActive =
      !follow.begin && coveredBy(response) > follow.from && this.#nowMs - nowMs < limits.watchFollowerLagMsMax / 2;
    if (change === undefined) return response;
    replica.version = response.version;
    if (change.base === 0 && response.version === 0) replica.fullUntilMs = this.#nowMs + limits.watchReplicaPauseMs;
    return response;
  }
}

const coveredBy = ({ followed }: FollowedRanges): number => followed?.history?.covered ?? 0;

const polledOf = ({ followed = Followed.empty(), filteredUpTo }: FollowedRanges): Polled => ({
  ...followed,
  filteredUpTo,
});
