// Transfers the groups of a node with a broken link to voters with fewer cut links (S10 of docs/design/rules.md).
//
// Invariant: each transfer lowers the number of cut links of the group's leader, and balancing never raises it (S11).
// So transfers end while the network stays as it is.

import { FIRST_PARTITION, SYSTEM_GROUP } from '../../../proto/slots.js';
import { limits } from '../../limits.js';
import { isJoint } from '../../raft/conf-change.js';
import { NO_NODE, type NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { Connectivity } from './connectivity.js';
import { acceptsLeadership, type BalancedGroup, type LeaderBalancerHost, possibleLeaders } from './leader-balancer.js';

export interface LinkFailoverHost
  extends Pick<
    LeaderBalancerHost,
    'self' | 'groups' | 'isSinglePartition' | 'beatsPerElection' | 'liveness' | 'isOutsideLeaderRegion' | 'spareVoters'
  > {
  readonly hostsMany: boolean;
  readonly links: Pick<Connectivity, 'cutBeats' | 'cuts' | 'unreliableLinks'>;
  readonly runtime: Pick<Runtime, 'logger'>;
}

/** Election timeouts for which a new leader stays. It may have been given the group to remove its predecessor's replica. */
const NEW_LEADER_ELECTIONS = 2;
/** Election timeouts between attempts. A transfer that fails blocks the group's writes for one. */
const RETRY_ELECTIONS = 5;

/** A term in which this node leads a group while one of its links is cut. */
interface Attempts {
  readonly term: number;
  waitBeats: number;
  lastTarget: NodeId;
}

export class LinkFailover {
  readonly #host: LinkFailoverHost;
  readonly #attempts = new Map<number, Attempts>();

  constructor(host: LinkFailoverHost) {
    this.#host = host;
  }

  /** Called once per heartbeat interval. All groups move at once, because requests may be waiting for each. */
  beat(): void {
    const { links, beatsPerElection } = this.#host;
    if (links.cutBeats === 0) return;
    const led = [...this.#host.groups].filter(({ leadership }) => leadership.isLeader);
    const elections = this.#isSoleLeader(led) ? limits.linkSoleLeaderElections : limits.linkBrokenElections;
    const isDue = links.cutBeats >= elections * beatsPerElection;
    for (const group of led) {
      const attempts = this.#attemptsOf(group);
      if (--attempts.waitBeats <= 0 && isDue) this.#transfer(group, attempts);
    }
  }

  /** Whether this node is the only leader, as in etcd. Every member that reaches it then serves all requests. */
  #isSoleLeader(led: readonly BalancedGroup[]): boolean {
    const leads = (group: number): boolean => led.some(({ id }) => id === group);
    return !this.#host.hostsMany || (this.#host.isSinglePartition && leads(SYSTEM_GROUP) && leads(FIRST_PARTITION));
  }

  #attemptsOf({ id, leadership: { term } }: BalancedGroup): Attempts {
    const known = this.#attempts.get(id);
    if (known?.term === term) return known;
    const attempts = { term, waitBeats: NEW_LEADER_ELECTIONS * this.#host.beatsPerElection, lastTarget: NO_NODE };
    this.#attempts.set(id, attempts);
    return attempts;
  }

  #transfer(group: BalancedGroup, attempts: Attempts): void {
    const to = this.#target(group, attempts.lastTarget);
    if (to === undefined) return;
    attempts.lastTarget = to;
    attempts.waitBeats = RETRY_ELECTIONS * this.#host.beatsPerElection;
    const { logger } = this.#host.runtime;
    const fields = { group: group.id, to: to.toString(16) };
    group.transferLeadership(to).then(
      () => logger.info(fields, 'transferred leadership because of a broken link'),
      (error) => logger.warn({ ...fields, error: String(error) }, 'leadership transfer after a broken link failed'),
    );
  }

  /** Ties go to the lowest ID, so that both ends of a link choose the same member and gathered leaders stay together. */
  #target(group: BalancedGroup, failed: NodeId): NodeId | undefined {
    const host = this.#host;
    const { links } = host;
    const { conf, progress, transferee } = group.status();
    if (transferee !== NO_NODE || isJoint(conf)) return undefined;
    const ownCuts = links.cuts(host.self);
    const isBetter = (node: NodeId): boolean =>
      progress.get(node)?.state === 'replicate' && acceptsLeadership(host.liveness(node)) && links.cuts(node) < ownCuts;
    const isAway = (node: NodeId): number => Number(host.isOutsideLeaderRegion?.(group.id, node) === true);
    const byPreference = (a: NodeId, b: NodeId): number =>
      Number(a === failed) - Number(b === failed) ||
      links.cuts(a) - links.cuts(b) ||
      isAway(a) - isAway(b) ||
      links.unreliableLinks(a) - links.unreliableLinks(b) ||
      Number(a - b);
    return possibleLeaders(host, group.id, conf.voters).filter(isBetter).sort(byPreference)[0];
  }
}
