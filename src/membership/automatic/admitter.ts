// On the system group's leader: adds a candidate as a learner, after removing the member whose place it takes.

import type { JoinCandidate } from '../../../proto/gen/peer.js';
import type { Member } from '../../../proto/gen/rpc.js';
import { errors, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { MemberAction } from '../../mvcc/tables/member-table.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Absences } from './absences.js';
import { addressesOf } from './channel.js';
import { commitChange, type MemberContext } from './member-context.js';

const REASONS_MAX = 256;
/** Election timeouts after which a disconnected learner no longer keeps others from joining. */
const ABSENT_TIMEOUTS = 10;
const HOLDS_LOST_WRITES =
  'a partition recovery removed this member, so its data may be the only copy of acknowledged writes: save it if needed with "kvctl snapshot save FILE --data-dir DIR --accept-data-loss", then restart with an empty data directory';
const MAY_BE_CLIENT =
  'the cluster has a login, and its peers and clients share a CA, so a certificate does not show that this node may join: set --peer-cert-allowed-cn or --join-token-file on all members';

const nameOf = ({ ID, name }: Member): string => `member ${ID.toString(16)} (${JSON.stringify(name)})`;

export class Admitter {
  readonly #context: MemberContext;
  readonly #absences: Absences;
  readonly #fail: (error: unknown) => void;
  /** Candidates for which a dead voter has been removed. Each takes the place of only one. */
  readonly #successors = new Set<NodeId>();
  readonly #busy = new Set<NodeId>();
  /** The outcome of the latest attempt for each candidate. */
  readonly #reasons = new Map<NodeId, string>();

  constructor(context: MemberContext, absences: Absences, fail: (error: unknown) => void) {
    this.#context = context;
    this.#absences = absences;
    this.#fail = fail;
  }

  /** Takes the next step in the background. Returns why the previous attempt did not admit the candidate, if known. */
  consider(candidate: JoinCandidate): string {
    const { memberId } = candidate;
    const { ready, term } = this.#context.router.system.leadership;
    if (!ready) return '';
    if (!this.#busy.has(memberId)) {
      this.#busy.add(memberId);
      this.#admit(candidate, term)
        .catch((error: unknown) => {
          if (errors.tooManyLearners.is(error)) return 'waiting until another learner is promoted: see --max-learners';
          if (error instanceof RpcError) return error.message;
          throw error;
        })
        .then((reason) => {
          this.#busy.delete(memberId);
          if (this.#reasons.size >= REASONS_MAX) this.#reasons.clear();
          this.#reasons.set(memberId, reason);
        }, this.#fail);
    }
    return this.#reasons.get(memberId) ?? '';
  }

  async #admit({ memberId, name, peerUrls, removed, replaces }: JoinCandidate, term: number): Promise<string> {
    const context = this.#context;
    const { router, channel, clusterId, config, runtime, settings } = context;
    if (memberId === 0n || addressesOf(peerUrls).length < peerUrls.length)
      return 'the join request has no member ID or an invalid peer URL: check --initial-advertise-peer-urls';
    await router.system.readIndex();
    const mayBeClient = settings.tokens().length === 0 && runtime.network.admitsClients === true;
    if (mayBeClient && router.system.store.users.enabled) return MAY_BE_CLIENT;
    if (router.system.store.placement.recovery?.lost.some((lost) => lost.memberId === removed))
      return HOLDS_LOST_WRITES;
    // The request may be old, or come from a node with a wrong URL. Only the node that is at that URL now may take it.
    const response = await channel.requestAt(peerUrls, {});
    const there = typeof response === 'string' ? undefined : response.candidate;
    if (there?.memberId !== memberId || there.clusterId !== clusterId)
      return `the leader does not reach this node at ${peerUrls.join(',')}: check --initial-advertise-peer-urls`;
    const members = [...router.system.store.memberTable.members.values()];
    // A founder that has not run yet is a voter, and replaces itself if no other founder is left to tell it so.
    if (members.some((m) => m.ID === memberId && m.isLearner)) return '';
    const former = members.find((m) => m.peerURLs.some((url) => peerUrls.includes(url)));
    if (former !== undefined) return this.#replace(former, name, term);
    const namesake = members.find((m) => m.name === name);
    if (namesake !== undefined)
      return `${nameOf(namesake)} has the same name but other peer URLs: remove it, or choose another --name`;
    // M19: a ready newcomer lets the operator stop the next machine. With a size file, a member returns under its name.
    const [down] = this.#absences.downVoters;
    if (down !== undefined && !replaces && !this.#successors.has(memberId) && settings.size === undefined) {
      const outcome = await this.#absences.removeDeadVoter(term);
      if (outcome === 'removing') {
        if (this.#successors.size >= REASONS_MAX) this.#successors.clear();
        this.#successors.add(memberId);
        return 'taking the place of a voter that is being removed';
      }
      const remove = `run "kvctl member remove ${down.ID.toString(16)}"`;
      if (context.isStalled(down.ID))
        return `${nameOf(down)} has a stalled disk and still votes: repair the disk, or ${remove}`;
      const otherwise =
        outcome === 'needed'
          ? 'it is not removed automatically, because a partition or a placement rule needs it'
          : 'otherwise this node takes its place after --replace-after';
      return `${nameOf(down)} is down and still votes: start it, or ${remove}; ${otherwise}`;
    }
    const absent = members.filter((m) => m.isLearner && this.#absences.timeoutsOf(m.ID) >= ABSENT_TIMEOUTS).length;
    const learnersMax = (config.learnersMax ?? limits.learnersMax) + absent;
    // It is added without its name: peers refuse a member that has a name but no log entries, as one that lost its data.
    const learner = { ID: memberId, peerURLs: peerUrls, isLearner: true };
    await commitChange(context, term, MemberAction.add, learner, learnersMax);
    runtime.logger.info({ name, member: memberId.toString(16), peerUrls }, 'added a joining member as a learner');
    return '';
  }

  async #replace(former: Member, name: string, term: number): Promise<string> {
    const context = this.#context;
    const { ID } = former;
    if (former.name !== '' && former.name !== name)
      return `${nameOf(former)} has the same peer URL but another name: remove it, or correct --name`;
    if (!context.router.system.store.memberTable.leaving.has(ID)) {
      if (context.isConnected(ID)) return `${nameOf(former)} has the same peer URL and is still running`;
      await commitChange(context, term, MemberAction.leave, { ID });
      context.runtime.logger.warn(
        { name, member: ID.toString(16) },
        'removing a member that returned without its data',
      );
    }
    return `waiting for the removal of ${nameOf(former)}, which this node replaces; that needs a quorum in each of its partitions: see "kvctl partition ring"`;
  }
}
