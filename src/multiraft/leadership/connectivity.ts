// Which links between members are down, from this node's connections and the reports in node heartbeats
// (docs/design/operation.md).
//
// A link is *cut* while it is down although both of its members run, and *broken* once it has been cut for some time.
// Invariant: a link to a member that nobody reaches is not cut, so a dead member moves no leader.

import type { LinkReport, LinkReportInit } from '../../../proto/gen/peer.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { limits } from '../../limits.js';
import { NO_NODE, type NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { GroupHandle } from '../group-handle.js';
import type { Liveness } from '../quiescence/liveness.js';
import { Probation } from './probation.js';

interface LinkedPeer {
  readonly id: NodeId;
  readonly up: boolean;
  readonly liveness: Pick<Liveness, 'links' | 'liveTicks'>;
  beat(isPatient: boolean): void;
}

export interface ConnectivityHost {
  readonly self: NodeId;
  readonly groups: Iterable<Pick<GroupHandle, 'id' | 'leadership'>>;
  readonly peers: Iterable<LinkedPeer>;
  readonly beatsPerElection: number;
  readonly isSinglePartition: boolean;
  readonly runtime: Pick<Runtime, 'logger'>;
  peer(id: NodeId): LinkedPeer | undefined;
}

/** One of this node's links. */
class LinkHistory {
  isCut = false;
  /** Heartbeat intervals for which the link has been cut, less those in between. It grows if the link is mostly cut. */
  cutBeats = 0;
  /** Whether the link has broken since `cutBeats` was 0. */
  hasBroken = false;
  /** It begins when the link breaks, and starts over whenever the link is cut again. */
  readonly probation: Probation;

  constructor(beatsPerElection: number) {
    this.probation = new Probation(beatsPerElection);
  }
}

const isHeard = (peer: LinkedPeer): boolean => peer.up && peer.liveness.liveTicks > 0;
const reportOf = (peer: LinkedPeer | undefined): LinkReport | undefined =>
  peer !== undefined && isHeard(peer) ? peer.liveness.links : undefined;

export class Connectivity {
  /** The highest `cutBeats` of this node's links that are cut now. */
  cutBeats = 0;
  readonly #host: ConnectivityHost;
  readonly #histories = new Map<NodeId, LinkHistory>();
  #own: Pick<LinkReport, 'unreached' | 'unreliable'> = { unreached: [], unreliable: [] };

  constructor(host: ConnectivityHost) {
    this.#host = host;
  }

  /** Called once per heartbeat interval. */
  beat(): void {
    const host = this.#host;
    const [unreached, unreliable]: [NodeId[], NodeId[]] = [[], []];
    for (const id of this.#histories.keys()) if (host.peer(id) === undefined) this.#histories.delete(id);
    this.cutBeats = 0;
    for (const peer of host.peers) {
      const { isCut, cutBeats, probation } = this.#observe(peer);
      if (isCut) this.cutBeats = Math.max(this.cutBeats, cutBeats);
      if (!peer.up) unreached.push(peer.id);
      if (probation.isActive) unreliable.push(peer.id);
    }
    this.#own = { unreached, unreliable };
    // A node with one group sends no heartbeats otherwise.
    for (const peer of host.peers) if (unreached.length > 0 || reportOf(peer)?.unreached.length) peer.beat(true);
  }

  #observe({ id, up }: LinkedPeer): LinkHistory {
    const { beatsPerElection, runtime } = this.#host;
    const link = this.#histories.get(id) ?? new LinkHistory(beatsPerElection);
    this.#histories.set(id, link);
    const isCut = !up && this.#isReachedByOthers(id);
    const cutBeatsMax = limits.linkSoleLeaderElections * beatsPerElection;
    link.isCut = isCut;
    link.cutBeats = isCut ? Math.min(cutBeatsMax, link.cutBeats + 1) : Math.max(0, link.cutBeats - 1);
    if (link.cutBeats === 0) link.hasBroken = false;
    if (isCut && link.probation.isActive) link.probation.renew();
    else link.probation.beat();
    if (!link.hasBroken && link.cutBeats >= limits.linkBrokenElections * beatsPerElection) {
      link.hasBroken = true;
      link.probation.begin();
      runtime.logger.warn({ peer: id.toString(16) }, 'the link to a peer is broken; other members still reach it');
    }
    return link;
  }

  #isReachedByOthers(id: NodeId): boolean {
    return [...this.#host.peers].some((peer) => reportOf(peer)?.reached.includes(id));
  }

  #reaches(id: NodeId): boolean {
    return id === this.#host.self || this.#host.peer(id)?.up === true;
  }

  /** This node's report for the peer whose heartbeats `to` tracks. All lists are empty in a sound cluster. */
  reportFor(to: Pick<Liveness, 'links'>): LinkReportInit {
    const unreached = this.#own.unreached.filter((id) => !this.#reaches(id));
    const groups = unreached.length === 0 ? [] : [...this.#host.groups];
    return {
      unreached,
      unreliable: this.#own.unreliable,
      reached: to.links?.unreached.filter((id) => this.#reaches(id)),
      leads: groups.filter(({ leadership }) => leadership.isLeader).map(({ id }) => id),
    };
  }

  /** The other ends of the links of `node` that either end lists. One end suffices, since the report of the other may not arrive. */
  #listed(node: NodeId, list: 'unreached' | 'unreliable'): NodeId[] {
    const host = this.#host;
    if (node === host.self) return [...this.#own[list]];
    const ends = new Set(reportOf(host.peer(node))?.[list]);
    for (const peer of host.peers) if (reportOf(peer)?.[list].includes(node)) ends.add(peer.id);
    if (this.#own[list].includes(node)) ends.add(host.self);
    return [...ends];
  }

  /** The number of cut links of this node or of a connected peer. */
  cuts(node: NodeId): number {
    const runs = (id: NodeId): boolean => this.#reaches(id) || this.#histories.get(id)?.isCut === true;
    return this.#listed(node, 'unreached').filter(runs).length;
  }

  /** The number of links of `node` that are broken or on probation. */
  unreliableLinks(node: NodeId): number {
    return this.#listed(node, 'unreliable').length;
  }

  /** The partitions whose leaders are connected to this node but not to the sequencer, so that they cannot write. */
  partitionsWithoutSequencer(): number[] {
    const host = this.#host;
    const groups = [...host.groups];
    const sequencer = groups.find(({ id }) => id === SYSTEM_GROUP)?.leadership.leader ?? NO_NODE;
    if (host.isSinglePartition || sequencer === NO_NODE) return [];
    const ledBy = (node: NodeId): readonly number[] =>
      reportOf(host.peer(node))?.leads ??
      groups.filter(({ leadership }) => leadership.leader === node).map(({ id }) => id);
    return this.#listed(sequencer, 'unreached')
      .filter((node) => host.peer(node)?.up === true)
      .flatMap(ledBy);
  }
}
