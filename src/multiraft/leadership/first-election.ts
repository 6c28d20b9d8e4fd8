// How a group comes to its first leader, when the cluster starts or the group is created.

import { type ConfState, NO_NODE, type NodeId, type RaftCore } from '../../raft/types.js';
import { type Candidacy, isFirstToStand } from './election-order.js';

export interface FirstElectionParts {
  readonly id: number;
  /** Groups with the same number are first led by the same voter. Default: the group's own. */
  readonly candidacyNumber?: number | undefined;
  readonly preVote: boolean;
  readonly raft: Pick<RaftCore, 'role' | 'leader' | 'campaign'>;
  readonly store: { readonly confState: Pick<ConfState, 'voters'> };
}

interface Host {
  readonly self: NodeId;
  peer(id: NodeId): { readonly up: boolean } | undefined;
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
    return { group, self: this.#host.self, voters: this.#voters, isUp };
  }

  /** To be called whenever more voters may be reachable. A pre-vote that they missed is sent again. */
  stand(): void {
    const { raft, preVote } = this.#parts;
    if (this.hasHadLeader || (raft.role !== 'follower' && raft.role !== 'preCandidate')) return;
    // Heard of in this very turn of the event loop.
    if (raft.leader !== NO_NODE) return;
    // Without asking first it would unseat the leader that the others have.
    if (!preVote && this.#voters.length > 1) return;
    if (isFirstToStand(this.candidacy)) raft.campaign();
  }
}
