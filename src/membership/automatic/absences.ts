// How long each member has been disconnected from this one, and the removal of voters that are gone for good.

import type { Member } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { MemberAction } from '../../mvcc/tables/member-table.js';
import { mayHold, votingMembers } from '../../mvcc/tables/region-checks.js';
import { queryStanding } from '../../placement/replicas/partition-status.js';
import type { NodeId } from '../../raft/raft-types.js';
import { commitChange, type MemberContext } from './member-context.js';

export class Absences {
  readonly #context: MemberContext;
  #timeouts = new Map<NodeId, number>();
  /** The latest term in which this member led the system group, and for how many election timeouts. */
  #led = { term: 0, timeouts: 0 };

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Call once per election timeout. */
  tick(): void {
    const { router, isConnected } = this.#context;
    const { isLeader, term } = router.system.leadership;
    if (isLeader) this.#led = { term, timeouts: this.#led.term === term ? this.#led.timeouts + 1 : 1 };
    const absent = [...router.system.store.memberTable.members.keys()].filter((id) => !isConnected(id));
    this.#timeouts = new Map(absent.map((id) => [id, this.timeoutsOf(id) + 1]));
  }

  /** The election timeouts for which a member has been disconnected. */
  timeoutsOf(id: NodeId): number {
    return this.#timeouts.get(id) ?? 0;
  }

  /** The disconnected or stalled voters whose removal has not begun. */
  get downVoters(): Member[] {
    const { router, isConnected, isStalled } = this.#context;
    const isDown = (id: NodeId): boolean => !isConnected(id) || isStalled(id);
    const { members, leaving } = router.system.store.memberTable;
    return [...members.values()].filter(({ ID, isLearner }) => !isLearner && !leaving.has(ID) && isDown(ID));
  }

  /**
   * On the leader of `term`: begins to remove one voter that has been disconnected for --replace-after, if the cluster can do
   * without it. Rejects with RpcError.
   */
  async removeDeadVoter(term: number): Promise<'removing' | 'too early' | 'needed'> {
    const { config, runtime, isConnected } = this.#context;
    const { electionMs, replaceAfterMs = limits.replaceAfterMsDefault } = config;
    // Only this term counts: a member that a follower cannot reach may replicate normally from the leader.
    const led = this.#led.term === term ? this.#led.timeouts : 0;
    // The first tick may come right after the disconnection.
    const isDead = (id: NodeId): boolean =>
      !isConnected(id) && (Math.min(led, this.timeoutsOf(id)) - 1) * electionMs >= replaceAfterMs;
    const find = (): Member | undefined => this.downVoters.find(({ ID }) => isDead(ID) && !this.#isNeededByRule(ID));
    if (!this.downVoters.some(({ ID }) => isDead(ID))) return 'too early';
    // The voter may return during the queries.
    const dead = (await this.#partitionsHaveQuorums()) ? find() : undefined;
    if (dead === undefined) return 'needed';
    await commitChange(this.#context, term, MemberAction.leave, { ID: dead.ID });
    const fields = { name: dead.name, member: dead.ID.toString(16) };
    runtime.logger.warn(fields, 'removing a voter that has been down for --replace-after');
    return 'removing';
  }

  /** Whether a placement rule would keep at most one replica without this voter. */
  #isNeededByRule(id: NodeId): boolean {
    const { memberTable, placement } = this.#context.router.system.store;
    return [...placement.regions.values()].some((rule) => {
      const inside = votingMembers(memberTable).filter((voter) => mayHold(rule, memberTable.regions.get(voter)));
      return inside.includes(id) && inside.length <= 2;
    });
  }

  /** Asks the leaders, because the placement table drops a dead voter even if its partition cannot. */
  async #partitionsHaveQuorums(): Promise<boolean> {
    const { inUse, system } = this.#context.router;
    const partitions = inUse.filter((group) => group !== system);
    const query = (group: GroupHandle) => queryStanding(group, limits.partitionStatusTimeoutMs).catch(() => undefined);
    return (await Promise.all(partitions.map(query))).every((standing) => standing !== undefined);
  }
}
