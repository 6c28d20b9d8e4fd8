// The authoritative list of cluster members, stored in the system group's state.
//
// `add` creates a member, which groups then take in as a voter or learner. Removal takes two entries: `leave` says that
// no group may keep the member, and `remove`, once none does, deletes it permanently. The node that drives the change
// may therefore fail at any point: the remaining work follows from this table and the groups' own configurations.

import { MemberChange, MemberRecords } from '../../../proto/gen/placement.js';
import { Member, type MemberInit } from '../../../proto/gen/rpc.js';
import { ClusterVersionChange } from '../../../proto/gen/upgrade.js';
import { errors, InvariantViolation, invariant } from '../../errors.js';
import { INCARNATION_VERSION, NEWEST_CLUSTER_VERSION } from '../../features.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { metaKey, pack, unpack } from '../format/state-records.js';

export const MemberAction = {
  /** Uses the member's ID, peerURLs and isLearner. */
  add: 1,
  /** Uses the member's ID and peerURLs. */
  update: 2,
  /** Makes the learner with this ID a voter. */
  promote: 3,
  /** Starts removing the member with this ID: no group may keep it. */
  leave: 4,
  /** Deletes the member with this ID, which is leaving and no longer in any group. */
  remove: 5,
  /** Sets the zone of the member with this ID. */
  zone: 6,
} as const;
export type MemberAction = (typeof MemberAction)[keyof typeof MemberAction];

const MEMBERS = metaKey('members');
const RECORDS = metaKey('member-records');
const CLUSTER_VERSION = metaKey('cluster-version');

/** Read-only view of the member table. */
export interface MemberTableView {
  /** Members by ID. `isLearner` is the intended role, to which the groups converge. */
  readonly members: ReadonlyMap<NodeId, Member>;
  /** Members whose removal has started. Invariant: all are still in `members`. */
  readonly leaving: ReadonlySet<NodeId>;
  /** IDs of removed members. Invariant: none is in `members`, or will ever be again. */
  readonly removed: ReadonlySet<NodeId>;
  readonly zones: ReadonlyMap<NodeId, string>;
  readonly regions: ReadonlyMap<NodeId, string>;
  /** A random ID that distinguishes this cluster from others bootstrapped with the same cluster ID; 0 until one is committed. */
  readonly incarnation: bigint;
  /** Increases whenever the table may have changed. Restarts from 0 with the process. */
  readonly version: number;
}

export class MemberTable implements MemberTableView {
  members = new Map<NodeId, Member>();
  leaving = new Set<NodeId>();
  removed = new Set<NodeId>();
  zones = new Map<NodeId, string>();
  regions = new Map<NodeId, string>();
  incarnation = 0n;
  /** Invariant: it never decreases, and it is 0 until the cluster has an incarnation. */
  clusterVersion = 0;
  version = 0;

  load(state: GroupState): void {
    this.version++;
    this.members = new Map(
      unpack(state.getSync(MEMBERS))
        .map(Member.decode)
        .map((m) => [m.ID, m]),
    );
    const { records, removed, incarnationId } = MemberRecords.decode(state.getSync(RECORDS) ?? Buffer.alloc(0));
    this.leaving = new Set(records.filter((r) => r.leaving).map((r) => r.memberId));
    this.zones = new Map(records.filter((r) => r.zone !== '').map((r) => [r.memberId, r.zone]));
    this.regions = new Map(records.filter((r) => r.region !== '').map((r) => [r.memberId, r.region]));
    this.removed = new Set(removed);
    this.incarnation = incarnationId;
    const { clusterVersion } = ClusterVersionChange.decode(state.getSync(CLUSTER_VERSION) ?? Buffer.alloc(0));
    this.clusterVersion = incarnationId === 0n ? 0 : clusterVersion || INCARNATION_VERSION;
  }

  /** Sets the initial members of a group that starts for the first time. */
  seed(batch: StateBatch, members: readonly Member[]): void {
    invariant(this.members.size === 0, 'cannot seed a member table that already has members');
    for (const member of members) this.members.set(member.ID, member);
    this.#write(batch);
  }

  /**
   * Stores the name and client URLs that a member publishes. The table's peer URLs take precedence over the member's.
   * Throws memberNotFound.
   */
  publish(batch: StateBatch, member: Member): void {
    const known = this.members.get(member.ID);
    // Accept unknown members unless they were removed: in states of the first release, a member appears only when it
    // publishes itself.
    if (known === undefined && this.removed.has(member.ID)) throw errors.memberNotFound();
    const { peerURLs, isLearner } = known ?? member;
    this.members.set(member.ID, {
      ...member,
      peerURLs: peerURLs.length > 0 ? peerURLs : member.peerURLs,
      isLearner,
    });
    this.#write(batch);
  }

  /** Applies a membership change. If it is rejected, throws RpcError and changes nothing. */
  change(batch: StateBatch, { action, member, zone, learnersMax, incarnationId, located }: MemberChange): void {
    if (located !== undefined) return this.#setRegion(batch, located.memberId, located.region);
    if (incarnationId !== 0n) return this.#setIncarnation(batch, incarnationId);
    invariant(member !== undefined, 'a membership change names no member');
    switch (action) {
      case MemberAction.add:
        this.#add(member, learnersMax);
        break;
      case MemberAction.update:
        this.#checkPeerUrlsUnused(member);
        this.members.set(member.ID, { ...this.#requireMember(member.ID), peerURLs: member.peerURLs });
        break;
      case MemberAction.promote:
        this.#promote(this.#requireMember(member.ID));
        break;
      case MemberAction.leave:
        this.leaving.add(this.#requireMember(member.ID).ID);
        break;
      case MemberAction.remove:
        this.#remove(member.ID);
        break;
      case MemberAction.zone:
        this.#requireMember(member.ID);
        if (zone === '') this.zones.delete(member.ID);
        else this.zones.set(member.ID, zone);
        break;
      default:
        throw new InvariantViolation(`the log contains a membership change of unknown kind ${action}`);
    }
    this.#write(batch);
  }

  /** P1: removes lost members in one step, although groups may still count them as voters. */
  evict(batch: StateBatch, ids: readonly NodeId[]): void {
    for (const id of ids) {
      this.leaving.add(id);
      this.#remove(id);
    }
    this.#write(batch);
  }

  raiseClusterVersion(batch: StateBatch, { clusterVersion, incarnationId }: ClusterVersionChange): void {
    invariant(
      clusterVersion <= NEWEST_CLUSTER_VERSION,
      `the cluster is at version ${clusterVersion}, which this release does not support: upgrade the member`,
    );
    this.#setIncarnation(batch, incarnationId);
    if (clusterVersion <= this.clusterVersion) return;
    this.clusterVersion = clusterVersion;
    putClusterVersion(batch, clusterVersion);
  }

  /** Sets the cluster's random incarnation ID, unless it already has one: the first committed proposal wins. */
  #setIncarnation(batch: StateBatch, incarnation: bigint): void {
    if (this.incarnation !== 0n) return;
    this.incarnation = incarnation;
    this.clusterVersion = INCARNATION_VERSION;
    this.#write(batch);
  }

  #setRegion(batch: StateBatch, id: NodeId, region: string): void {
    this.#requireMember(id);
    if (region === '') this.regions.delete(id);
    else this.regions.set(id, region);
    this.#write(batch);
  }

  #requireMember(id: NodeId): Member {
    const member = this.members.get(id);
    if (member === undefined) throw errors.memberNotFound();
    return member;
  }

  #add(member: Member, learnersMax: number): void {
    if (this.removed.has(member.ID)) throw errors.memberNotFound();
    if (this.members.has(member.ID)) throw errors.memberIdExists();
    this.#checkPeerUrlsUnused(member);
    const learners = [...this.members.values()].filter((m) => m.isLearner).length;
    if (member.isLearner && learners >= learnersMax) throw errors.tooManyLearners();
    this.members.set(member.ID, member);
  }

  #checkPeerUrlsUnused({ ID, peerURLs }: Member): void {
    for (const other of this.members.values()) {
      if (other.ID !== ID && other.peerURLs.some((url) => peerURLs.includes(url))) throw errors.peerUrlExists();
    }
  }

  #promote(member: Member): void {
    if (!member.isLearner) throw errors.memberNotLearner();
    this.members.set(member.ID, { ...member, isLearner: false });
  }

  /** Idempotent, because another node may have taken over the removal and proposed it again. */
  #remove(id: NodeId): void {
    if (!this.leaving.delete(id)) return;
    this.members.delete(id);
    this.zones.delete(id);
    this.regions.delete(id);
    this.removed.add(id);
  }

  #write(batch: StateBatch): void {
    this.version++;
    batch.put(MEMBERS, pack([...this.members.values()].map(Member.encode)));
    const records = [...this.members.keys()]
      .map((memberId) => ({
        memberId,
        leaving: this.leaving.has(memberId),
        zone: this.zones.get(memberId) ?? '',
        region: this.regions.get(memberId) ?? '',
      }))
      .filter((r) => r.leaving || r.zone !== '' || r.region !== '');
    batch.put(RECORDS, MemberRecords.encode({ records, removed: [...this.removed], incarnationId: this.incarnation }));
  }
}

export function putClusterVersion(batch: StateBatch, clusterVersion: number): void {
  batch.put(CLUSTER_VERSION, ClusterVersionChange.encode({ clusterVersion }));
}

export const encodeMemberChange = (
  action: MemberAction,
  member: MemberInit,
  more: { readonly zone?: string; readonly learnersMax?: number } = {},
): Uint8Array => MemberChange.encode({ action, member, ...more });

/** Encodes the entry that sets a member's region. Its action and its member are ignored. */
export const encodeRegion = (memberId: NodeId, region: string): Uint8Array =>
  MemberChange.encode({ action: MemberAction.zone, member: { ID: 0n }, located: { memberId, region } });
