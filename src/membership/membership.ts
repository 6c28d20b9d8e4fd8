// Membership changes. The system group's leader validates and proposes a change; the member that received the request
// waits for it to take effect. The checks and error texts are etcd's (server.go: mayAddMember, mayRemoveMember,
// promoteMember).

import { MemberChange } from '../../proto/gen/placement.js';
import type { Member, MemberInit } from '../../proto/gen/rpc.js';
import type { Caller } from '../../proto/gen/users.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { callerIn, withCaller } from '../mvcc/apply/authorization.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { encodeMemberChange, MemberAction } from '../mvcc/tables/member-table.js';
import { membersOf } from '../raft/conf-change.js';
import type { NodeId } from '../raft/raft-types.js';
import { poll } from '../runtime/poll.js';
import type { Runtime } from '../runtime/ports.js';
import { SerialQueue } from '../runtime/serial.js';
import { isInSync } from './joining.js';

export interface MembershipOptions {
  readonly system: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Runtime;
  /** etcd's --strict-reconfig-check: reject changes that could cost the cluster its quorum. */
  readonly strict: boolean;
  readonly learnersMax: number;
  /** Monotonic time since which a member has been connected to this one. Undefined if it is disconnected. */
  readonly connectedSinceMs: (id: NodeId) => number | undefined;
  /** Whether a connected member's disk is stalled. Such a member counts as down. */
  readonly isStalled: (id: NodeId) => boolean;
  /** Whether a learner has also caught up with the partitions. Called on the system group's leader. */
  readonly hasCaughtUp: (id: NodeId) => Promise<boolean>;
  /** Whether the member is a voter in all groups where a ready member must be one. */
  readonly votes: (id: NodeId) => boolean;
  /** Throws RpcError if the other members have no space for replicas that only this running member can keep. */
  readonly checkSpaceWithout?: (id: NodeId) => void;
  /** Reconciles the groups immediately instead of at the next interval. */
  readonly kick: () => void;
}

const POLL_MS = 10;
const NOTHING = Buffer.alloc(0);

export class Membership {
  readonly #options: MembershipOptions;
  readonly #changes = new SerialQueue();
  #isRemoved = false;

  constructor(options: MembershipOptions) {
    this.#options = options;
    options.system.setLeaderHandler(PeerMethod.changeMember, (body) =>
      this.#serve(MemberChange.decode(body), callerIn(body)),
    );
  }

  // ---- on the member that receives the request ----

  /** Resolves when the member is in the member table and in the system group, initially as a learner. */
  async add(member: Member, caller?: Caller): Promise<void> {
    await this.#change(MemberAction.add, member, caller);
    await this.#waitUntil(() => this.#members.has(member.ID) && membersOf(this.#store.confState).has(member.ID));
  }

  async update(id: NodeId, peerURLs: readonly string[], caller?: Caller): Promise<void> {
    await this.#change(MemberAction.update, { ID: id, peerURLs: [...peerURLs] }, caller);
    const same = (urls: readonly string[]): boolean => urls.join(',') === peerURLs.join(',');
    await this.#waitUntil(() => same(this.#members.get(id)?.peerURLs ?? []) || this.#store.memberTable.removed.has(id));
  }

  /** Resolves when the member's vote counts. */
  async promote(id: NodeId, caller?: Caller): Promise<void> {
    await this.#change(MemberAction.promote, { ID: id }, caller);
    await this.#waitUntil(() => this.#options.votes(id) || this.#store.memberTable.removed.has(id));
  }

  /** Resolves when the member has been removed from every group. */
  async remove(id: NodeId, caller?: Caller): Promise<void> {
    await this.#change(MemberAction.leave, { ID: id }, caller);
    // A member that removes itself may never apply its own removal.
    const gone = (): boolean => this.#store.memberTable.removed.has(id) || this.#isRemoved;
    await this.#waitUntil(gone);
  }

  /** Call when this member has been removed and will apply no more entries. Lets pending `remove` calls resolve. */
  wasRemoved(): void {
    this.#isRemoved = true;
  }

  async #change(action: MemberAction, member: MemberInit, caller: Caller | undefined): Promise<void> {
    const { learnersMax } = this.#options;
    const body = withCaller(encodeMemberChange(action, member, { learnersMax }), caller);
    await this.#options.system.callLeader(PeerMethod.changeMember, body);
  }

  async #waitUntil(holds: () => boolean): Promise<void> {
    if (!(await poll(this.#options.runtime, holds, POLL_MS, limits.requestTimeoutMs))) throw errors.timeout();
  }

  get #store() {
    return this.#options.system.store;
  }

  get #members(): ReadonlyMap<NodeId, Member> {
    return this.#store.memberTable.members;
  }

  // ---- on the leader ----

  #serve(change: MemberChange, caller: Caller | undefined): Promise<Uint8Array> {
    return this.#changes.run(() => this.#decide(change, caller));
  }

  async #decide({ action, member, learnersMax }: MemberChange, caller: Caller | undefined): Promise<Uint8Array> {
    if (member === undefined) throw errors.memberNotFound();
    const { system } = this.#options;
    const { ready, term } = system.leadership;
    // Until the leader is ready, it may not have applied all changes from earlier terms.
    if (!ready) throw errors.notLeader();
    if (this.#isDone(action as MemberAction, member)) return NOTHING;
    this.#check(action as MemberAction, member);
    if (action === MemberAction.promote && !(await this.#options.hasCaughtUp(member.ID)))
      throw errors.learnerNotReady();
    const payload = withCaller(encodeMemberChange(action as MemberAction, member, { learnersMax }), caller);
    const { error } = await system.propose(CommandKind.changeMember, payload, limits.requestTimeoutMs, term);
    if (error !== undefined) throw error;
    this.#options.kick();
    return NOTHING;
  }

  /** Whether the change is already applied, i.e. this is a retry after a lost response. */
  #isDone(action: MemberAction, { ID, peerURLs }: Member): boolean {
    const known = this.#members.get(ID);
    if (action === MemberAction.add) return known !== undefined && known.peerURLs.join() === peerURLs.join();
    return action === MemberAction.leave && this.#store.memberTable.leaving.has(ID);
  }

  /** The state machine makes the remaining checks when it applies the change. */
  #check(action: MemberAction, member: Member): void {
    const { strict } = this.#options;
    if (action === MemberAction.add && strict) this.#mayAdd(member);
    else if (action === MemberAction.promote) this.#mayPromote(member.ID);
    else if (action === MemberAction.leave && strict) this.#mayRemove(member.ID);
    const isRunning = member.ID === this.#options.self || this.#options.connectedSinceMs(member.ID) !== undefined;
    if (action === MemberAction.leave && isRunning) this.#options.checkSpaceWithout?.(member.ID);
  }

  get #voting(): Member[] {
    const { leaving } = this.#store.memberTable;
    return [...this.#members.values()].filter((m) => !m.isLearner && !leaving.has(m.ID));
  }

  #mayAdd({ isLearner }: Member): void {
    const voting = this.#voting;
    const started = startedIn(voting);
    // A single-member cluster may always add a second member, which votes only once it has caught up.
    const first = started === 1 && voting.length === 1;
    if (!isLearner && !first && started < majority(voting.length + 1)) throw errors.notEnoughStarted();
    // The members that run must be a quorum of the larger cluster, in case the new one never starts.
    const needed = Math.min(voting.length, majority(voting.length + 1));
    if (voting.filter((m) => this.#isHealthy(m.ID)).length < needed) throw errors.unhealthy();
  }

  #mayPromote(id: NodeId): void {
    const member = this.#members.get(id);
    if (member === undefined || this.#store.memberTable.leaving.has(id)) throw errors.memberNotFound();
    if (!member.isLearner) throw errors.memberNotLearner();
    const { progress, lastIndex } = this.#options.system.status();
    const replica = progress.get(id);
    if (replica?.recentlyActive !== true || !isInSync(replica.match, lastIndex)) throw errors.learnerNotReady();
    const voting = this.#voting;
    const started = startedIn([...voting, member]);
    if (this.#options.strict && started < majority(voting.length + 1)) throw errors.notEnoughStarted();
  }

  #mayRemove(id: NodeId): void {
    const member = this.#members.get(id);
    if (member === undefined) throw errors.memberNotFound();
    if (member.isLearner) return;
    const voting = this.#voting;
    const left = voting.filter((m) => m.ID !== id);
    if (startedIn(left) < majority(left.length)) throw errors.notEnoughStarted();
    // Removing a stalled or disconnected member does not reduce the number of active voters.
    if (this.#options.isStalled(id)) return;
    if (id !== this.#options.self && this.#options.connectedSinceMs(id) === undefined) return;
    const healthy = voting.filter((m) => this.#isHealthy(m.ID)).length;
    if (healthy - 1 < 1 + Math.floor((voting.length - 1) / 2)) throw errors.unhealthy();
  }

  #isHealthy(id: NodeId): boolean {
    if (this.#options.isStalled(id)) return false;
    if (id === this.#options.self) return true;
    const since = this.#options.connectedSinceMs(id);
    return since !== undefined && this.#options.runtime.clock.monotonicMs() - since >= limits.healthyAfterMs;
  }
}

const majority = (count: number): number => Math.floor(count / 2) + 1;
const startedIn = (members: readonly Member[]): number => members.filter((m) => m.name !== '').length;
