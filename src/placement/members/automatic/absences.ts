// How long each member has been disconnected from this one, and the removal of voters that are gone for good.

import type { Member } from '../../../../proto/gen/rpc.js';
import { limits } from '../../../limits.js';
import { MemberAction } from '../../../mvcc/tables/member-table.js';
import { NO_NODE, type NodeId } from '../../../raft/raft-types.js';
import { commitChange, type MemberContext } from './member-context.js';

export class Absences {
  readonly #context: MemberContext;
  #timeouts = new Map<NodeId, number>();

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Call once per election timeout. Time without a leader does not count: this member may be the one that is cut off. */
  tick(): void {
    const { router, isConnected } = this.#context;
    const step = router.system.leadership.leader === NO_NODE ? 0 : 1;
    const absent = [...router.system.store.memberTable.members.keys()].filter((id) => !isConnected(id));
    this.#timeouts = new Map(absent.map((id) => [id, this.timeoutsOf(id) + step]));
  }

  /** The election timeouts for which a member has been disconnected. */
  timeoutsOf(id: NodeId): number {
    return this.#timeouts.get(id) ?? 0;
  }

  /** The disconnected voters whose removal has not begun. */
  get downVoters(): Member[] {
    const { router, isConnected } = this.#context;
    const { members, leaving } = router.system.store.memberTable;
    return [...members.values()].filter(({ ID, isLearner }) => !isLearner && !leaving.has(ID) && !isConnected(ID));
  }

  /** On the leader of `term`: begins to remove one voter that has been down for --replace-after. Rejects with RpcError. */
  async removeDeadVoter(term: number): Promise<void> {
    const { config, runtime } = this.#context;
    const { electionMs, replaceAfterMs = limits.replaceAfterMsDefault } = config;
    // The first tick may come right after the disconnection.
    const dead = this.downVoters.find(({ ID }) => (this.timeoutsOf(ID) - 1) * electionMs >= replaceAfterMs);
    if (dead === undefined) return;
    await commitChange(this.#context, term, MemberAction.leave, { ID: dead.ID });
    const fields = { name: dead.name, member: dead.ID.toString(16) };
    runtime.logger.warn(fields, 'removing a voter that has been down for --replace-after');
  }
}
