// Makes a read that may be stale wait for the writes that this member has acknowledged (C8 of docs/design/rules.md).
//
// A snapshot of several partitions is at the lowest of their closed revisions, so a write is missing from it until the
// *other* partitions have closed its revision. Only those that have not are asked, and the sequencer is not.

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Routes } from '../placement/routing/router-types.js';
import { closedIn } from '../txn/read-snapshots.js';
import { type AcknowledgedWrites, acknowledgedWritesOf } from './acknowledged-writes.js';
import type { NodeServices } from './node-services.js';
import type { ReadRequest } from './read-request.js';
import { lacksLeader } from './request-helpers.js';

type Services = Pick<NodeServices, 'config' | 'revisions' | 'router' | 'runtime'>;

/** The state of a replica when a read gave up waiting for it. */
interface Stuck {
  readonly closed: number;
  readonly term: number;
}

export class CatchUp {
  readonly #services: Services;
  readonly #acknowledged: AcknowledgedWrites;
  /** When each group last lost its leader, or this node started. */
  readonly #leaderlessSinceMs = new Map<GroupHandle, number>();
  readonly #stuck = new Map<GroupHandle, Stuck>();

  constructor(services: Services) {
    this.#services = services;
    this.#acknowledged = acknowledgedWritesOf(services);
    if (services.revisions !== undefined) for (const group of services.router.groups) this.#followLeader(group);
  }

  #followLeader(group: GroupHandle): void {
    const { clock } = this.#services.runtime;
    const update = (): void => {
      if (!lacksLeader(group)) this.#leaderlessSinceMs.delete(group);
      else if (!this.#leaderlessSinceMs.has(group)) this.#leaderlessSinceMs.set(group, clock.monotonicMs());
    };
    group.onLeadership(update);
    update();
  }

  /**
   * Returns undefined if the read, which `routes` send to `routed`, need not or cannot wait. The promise resolves when
   * the local replicas have its writes, or one of them has turned out to be unavailable.
   */
  before(read: ReadRequest, routes: Routes, routed: readonly GroupHandle[]): Promise<void> | undefined {
    const { revisions } = this.#services;
    // Without a sequencer there is one partition, whose local replica applies a write before it is acknowledged.
    if (revisions === undefined) return undefined;
    // H6: an older snapshot also involves the partitions that held the keys then.
    const oldest = closedIn(routed);
    const groups = oldest >= routes.view.pastUntil ? routed : [...new Set([...routed, ...routes.holdersSince(oldest)])];
    const closed = closedIn(groups);
    // A read of a partition without a local replica is linearizable.
    if (!this.#acknowledged.hasAbove(groups, closed) || !routed.every(({ isHere }) => isHere)) return undefined;
    const current = read.ranges.filter(({ revision }) => revision <= 0);
    const needed = current.length === 0 ? 0 : this.#acknowledged.revisionFor(groups, current, closed);
    const lagging = groups.filter((group) => group.isHere && group.closed.revision < needed);
    if (lagging.length === 0) return undefined;
    if (lagging.some((group) => this.#patienceMs(group) <= 0)) {
      this.#acknowledged.incompleteReads++;
      return undefined;
    }
    // A round closes the highest revision that this node knows.
    revisions.learn(needed);
    return Promise.all(lagging.map((group) => this.#close(group, needed))).then((haveClosed) => {
      if (haveClosed.includes(false)) this.#acknowledged.incompleteReads++;
    });
  }

  /** How long a read may wait for the group. It is enough for an election, and 0 or less for the rest of an outage. */
  #patienceMs(group: GroupHandle): number {
    const { config, runtime } = this.#services;
    const stuck = this.#stuck.get(group);
    if (stuck?.closed === group.closed.revision && (lacksLeader(group) || stuck.term === group.leadership.term))
      return 0;
    const nowMs = runtime.clock.monotonicMs();
    const leaderlessMs = nowMs - (this.#leaderlessSinceMs.get(group) ?? nowMs);
    return limits.catchUpElectionTimeouts * config.electionMs - leaderlessMs;
  }

  /** Resolves to false if the read will be served from a replica that has not closed `revision`. */
  async #close(group: GroupHandle, revision: number): Promise<boolean> {
    try {
      await group.readIndex(Math.max(1, this.#patienceMs(group)));
    } catch (error) {
      // The read now goes to the leader.
      if (errors.replicaGone.is(error)) return true;
      if (!errors.timeout.is(error)) throw error;
    }
    if (group.closed.revision >= revision) return true;
    // Rare branch: a serializable read gives up waiting for a write that its member has acknowledged
    this.#stuck.set(group, { closed: group.closed.revision, term: group.leadership.term });
    return false;
  }
}
