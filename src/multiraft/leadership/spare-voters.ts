// What leadership transfers need from src/placement/replicas/system-voters.ts (rule M21 of docs/design/rules.md).

import type { NodeId } from '../../raft/raft-types.js';

export interface SpareVoters {
  /** The learners of a group that may lead it, because they can take over another member's vote. */
  of(group: number): readonly NodeId[];
  /** On the leader: promotes a spare voter, and keeps it a voter while `transfer` runs. Rejects with RpcError. */
  withVote(id: NodeId, timeoutMs: number, transfer: () => Promise<void>): Promise<void>;
}
