// Starts a group's first election, when the cluster starts or the group is created.

import { type ConfState, NO_NODE, type NodeId, type RaftCore } from '../../raft/raft-types.js';
import { type Candidacy, isFirstToCampaign } from './election-order.js';

export interface FirstElectionParts {
  readonly id: number;
  /** Groups with the same number get the same first leader. Defaults to the group ID. */
  readonly candidacyNumber?: number | undefined;
  readonly preVote: boolean;
  readonly raft: Pick<RaftCore, 'role' | 'leader' | 'campaign'>;
  readonly store: { readonly confState: Pick<ConfState, 'voters'> };
}

interface Host {
  readonly self: NodeId;
  peer(id: NodeId): { readonly up: boolean } | undefined;
  coldSeconds(node: NodeId): number;
}

export class FirstElection {
  readonly #parts: FirstElectionParts;
  readonly #host: Host;
  hasHadLeader = false;

  constructor(parts: FirstElectionParts, host: Host) {
    this.#parts = parts;
    this.#host = host;
  }

  get #voters(): readonly NodeId[] {
    return this.#parts.store.confState.voters;
  }

  get candidacy(): Candidacy {
    const { id, candidacyNumber: group = id } = this.#parts;
    const isUp = (node: NodeId): boolean => this.#host.peer(node)?.up === true;
    const isCold = (node: NodeId): boolean => this.#host.coldSeconds(node) > 0;
    return { group, self: this.#host.self, voters: this.#voters, isUp, isCold };
  }

  /**
   * Campaigns if this is the designated voter. Call it whenever more voters may be reachable; it resends a pre-vote
   * that they missed.
   */
  stand(): void {
    const { raft, preVote } = this.#parts;
    if (this.hasHadLeader || (raft.role !== 'follower' && raft.role !== 'preCandidate')) return;
    // A leader became known earlier in this event-loop tick.
    if (raft.leader !== NO_NODE) return;
    // Without pre-vote, campaigning would depose a leader that the other voters already have.
    if (!preVote && this.#voters.length > 1) return;
    if (isFirstToCampaign(this.candidacy)) raft.campaign();
  }
}
