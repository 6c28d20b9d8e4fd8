// Watches the member table: updates the node's peers, responds to member queries, and detects the node's own removal.

import type {
  Challenge,
  MemberAnswer,
  MemberAnswerInit,
  MemberQuery,
  PeerLineage,
  PeerMember,
} from '../../proto/gen/peer.js';
import type { Member } from '../../proto/gen/rpc.js';
import { addressOf } from '../config.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { type PeerAddress, queryMember, type Transport } from '../multiraft/transport/transport.js';
import { mismatch } from '../placement/routing/routing-rules.js';
import { membersOf } from '../raft/conf-change.js';
import type { NodeId } from '../raft/raft-types.js';
import type { Runtime, Timer } from '../runtime/ports.js';

export interface MembershipWatcherOptions {
  readonly clusterId: bigint;
  readonly self: NodeId;
  readonly partitions: number;
  readonly grows: boolean;
  readonly system: GroupHandle;
  readonly transport: Transport;
  readonly runtime: Runtime;
  /** The peers to use until the member table is available. */
  readonly initial: readonly PeerAddress[];
  readonly electionMs: number;
  /** Called at most once per process, when the member table differs from `initial`. */
  readonly onChanged: () => void;
  /** Called once, when the removal of this member begins. */
  readonly onLeaving: () => void;
  /** Called once, when this member has been removed. */
  readonly onRemoved: () => void;
}

/** Election timeouts without a leader after which a node asks a peer whether it is still a member. */
const LEADERLESS_TIMEOUTS = 2;
const COMPARE_PEER_URLS = 'compare it with --initial-advertise-peer-urls';

const union = (first: readonly string[] | undefined, second: readonly string[]): string[] => [
  ...new Set([...(first ?? []), ...second]),
];

export class MembershipWatcher {
  readonly #options: MembershipWatcherOptions;
  /** Peer addresses learned from other members while there is no leader, since the local table may be stale. */
  readonly #learnedAddresses = new Map<NodeId, readonly string[]>();
  /** The peers whose report of this member's removal is being checked. */
  readonly #removedBy = new Set<NodeId | undefined>();
  #version = -1;
  #timer: Timer | undefined;
  #leaderless = false;
  #queryCount = 0;
  #leaving = false;
  #removed = false;
  #changed = false;
  #closed = false;

  constructor(options: MembershipWatcherOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#closed) return;
    const { runtime, electionMs } = this.#options;
    this.follow();
    this.#timer = runtime.timers.every(electionMs * LEADERLESS_TIMEOUTS, () => {
      this.#queryIfLeaderless();
      this.#contactDisconnected();
    });
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  /** Call whenever the system group's state may have changed. */
  follow(): void {
    const { memberTable } = this.#options.system.store;
    if (memberTable.version === this.#version) return;
    this.#version = memberTable.version;
    this.#updatePeers();
    if (!this.#changed && this.#isChanged()) {
      this.#changed = true;
      this.#options.onChanged();
    }
    if (memberTable.leaving.has(this.#options.self) && !this.#leaving) {
      this.#leaving = true;
      this.#options.onLeaving();
    }
    if (memberTable.removed.has(this.#options.self)) this.wasRemoved();
  }

  #updatePeers(): void {
    this.#options.transport.update(this.peers(), this.#options.system.store.memberTable.removed);
  }

  #isChanged(): boolean {
    const { initial, system } = this.#options;
    const { members, removed } = system.store.memberTable;
    const first = new Map(initial.map((p) => [p.id, [...p.addresses].sort().join()]));
    const isNew = ({ ID, peerURLs }: Member): boolean => first.get(ID) !== peerURLs.map(addressOf).sort().join();
    return removed.size > 0 || [...members.values()].some(isNew);
  }

  /** Every other member, with the addresses at which it may be. */
  peers(): PeerAddress[] {
    const { initial, system, self } = this.#options;
    const { members, removed } = system.store.memberTable;
    const voting = membersOf(system.store.confState);
    // Once the member table exists, `initial` matters only for members that have not published their addresses yet.
    const first = initial.filter(({ id }) => members.size === 0 || voting.has(id));
    const addresses = new Map<NodeId, readonly string[]>(first.map((p) => [p.id, p.addresses]));
    for (const [id, { peerURLs }] of members) if (peerURLs.length > 0) addresses.set(id, peerURLs.map(addressOf));
    for (const [id, learned] of this.#learnedAddresses) addresses.set(id, union(addresses.get(id), learned));
    return [...addresses]
      .filter(([id]) => id !== self && !removed.has(id))
      .map(([id, addresses]) => ({ id, addresses }));
  }

  /**
   * Handles a peer's report that this member was removed. One peer's table may have diverged, so its word alone counts
   * only if no quorum can be asked. A successful read brings the local table up to date, which then decides.
   */
  toldRemoved(by: NodeId | undefined): void {
    const isNew = !this.#removedBy.has(by);
    this.#removedBy.add(by);
    if (this.#leaving || this.#removedBy.size >= Math.min(2, this.peers().length)) return this.wasRemoved();
    if (!isNew) return;
    const { system, electionMs } = this.#options;
    // This allows for an election. A removed member should not serve its old state for longer.
    system.readIndex((LEADERLESS_TIMEOUTS + 1) * electionMs).then(
      () => this.#removedBy.delete(by),
      (error) => (errors.timeout.is(error) && !this.#closed ? this.wasRemoved() : this.#removedBy.delete(by)),
    );
  }

  wasRemoved(): void {
    if (this.#removed) return;
    this.#removed = true;
    this.#options.onRemoved();
  }

  /** Every member in a stale table may be gone, so a member also learns of those that contact it. */
  contacted(query: MemberQuery, lineage: PeerLineage | undefined): void {
    const { clusterId, self, transport } = this.#options;
    if (query.clusterId !== clusterId || lineage?.toMemberId !== self || query.peerUrls.length === 0) return;
    if (transport.admission?.fits(lineage) === true) this.#learn([query]);
  }

  answer(query: MemberQuery): MemberAnswerInit {
    const { clusterId, self, partitions, grows, system } = this.#options;
    const { members, removed } = system.store.memberTable;
    if (query.clusterId !== 0n && query.clusterId !== clusterId) {
      const [theirs, ours] = [query.clusterId.toString(16), clusterId.toString(16)];
      return { refused: `cluster ID mismatch: this is cluster ${ours}, the requesting node belongs to ${theirs}` };
    }
    const all = [...members.values()].map((m) => ({ memberId: m.ID, peerUrls: m.peerURLs }));
    const known = { clusterId, partitions, grows, members: all };
    if (query.memberId !== 0n) return { ...known, memberId: query.memberId, removed: removed.has(query.memberId) };
    const urls = [...query.peerUrls].sort().join(',');
    const member = [...members.values()].find((m) => [...m.peerURLs].sort().join(',') === urls);
    if (member === undefined || member.ID === self) {
      return {
        refused: `no member of the cluster has the peer URLs ${urls}: run "kvctl member add NAME --peer-urls=${urls}" first, or ${COMPARE_PEER_URLS}`,
      };
    }
    if (member.name !== '') {
      const id = member.ID.toString(16);
      // Refuse, because the member would rejoin without the entries it acknowledged and the votes it cast.
      return {
        ...known,
        refused: `member ${id} (${member.name}) has been started before: start it with its data directory, or, if that is lost, run "kvctl member remove ${id}" and add it again`,
      };
    }
    if (query.partitions !== 0 && query.partitions !== partitions) {
      return {
        ...known,
        refused: `the cluster has ${grows ? 'automatic partitioning' : `${partitions} partitions`}, which cannot be changed: start this node without --partitions ${query.partitions}`,
      };
    }
    const refused = query.hasRoutingRules ? mismatch(system.store.routing.table, query.routingRules) : undefined;
    if (refused !== undefined) return { ...known, refused };
    return { ...known, memberId: member.ID };
  }

  /**
   * Peers do not dial a member that was removed or whose address they lack, so a leaderless member must query them
   * itself.
   */
  #queryIfLeaderless(): void {
    const { system, runtime, clusterId, self } = this.#options;
    const leaderless = system.leadership.leader === 0n;
    const again = leaderless && this.#leaderless;
    this.#leaderless = leaderless;
    if (!leaderless) this.#forgetLearnedAddresses();
    if (!again) return;
    const peers = this.peers();
    const peer = peers[this.#queryCount++ % Math.max(1, peers.length)];
    for (const address of peer?.addresses ?? [])
      queryMember(runtime, address, { clusterId, memberId: self })
        .then((response) => this.#onQueryResponse(response))
        .catch((error) =>
          runtime.logger.warn({ address, error: String(error) }, 'a peer sent a malformed member list'),
        );
  }

  /**
   * Contacts disconnected members. A sole founder that lost its data bootstraps a new cluster and knows no peer to
   * contact, so the leader notifies it that the cluster exists. If there is no leader, every remaining member does so.
   * The peer URLs are for a member that has missed the sender's addition.
   */
  #contactDisconnected(): void {
    const { system, transport, runtime, clusterId, self } = this.#options;
    const { isLeader, leader } = system.leadership;
    if (!isLeader && leader !== 0n) return;
    const peerUrls = system.store.memberTable.members.get(self)?.peerURLs;
    for (const { id, addresses } of this.peers()) {
      if (transport.peers.get(id)?.up === true) continue;
      const query = { clusterId, memberId: self, peerUrls, loginRevision: transport.login.revision };
      const lineage = transport.admission?.describe(id);
      const prove = (challenge: Challenge) => transport.prover.prove(challenge, id);
      for (const address of addresses) void queryMember(runtime, address, query, { lineage, prove });
    }
  }

  #onQueryResponse(response: MemberAnswer | undefined): void {
    if (response?.lineage === undefined || response.clusterId !== this.#options.clusterId) return;
    // Ignore a response from another bootstrap of the same cluster ID: that cluster has other members, and may have
    // removed one with this member's ID.
    if (this.#options.transport.admission?.examine(response.lineage) !== undefined) return;
    if (response.removed) return this.toldRemoved(response.lineage.memberId);
    this.#learn(response.members);
  }

  /** Addresses are only added, because the sender's table may be the stale one. */
  #learn(members: readonly PeerMember[]): void {
    if (this.#options.system.leadership.leader !== 0n) return;
    for (const { memberId, peerUrls } of members)
      this.#learnedAddresses.set(memberId, union(this.#learnedAddresses.get(memberId), peerUrls.map(addressOf)));
    this.#updatePeers();
  }

  /** Call when a login has been enabled. Until then anyone could announce an address. */
  distrustLearnedAddresses(): void {
    if (this.#learnedAddresses.size === 0) return;
    this.#learnedAddresses.clear();
    this.#updatePeers();
  }

  /** With a leader the table becomes current, so a learned address is either in it or out of date. */
  #forgetLearnedAddresses(): void {
    const { members } = this.#options.system.store.memberTable;
    const listed = [...this.#learnedAddresses.keys()].filter((id) => members.has(id));
    for (const id of listed) this.#learnedAddresses.delete(id);
    if (listed.length > 0) this.#updatePeers();
  }
}
