/** Fault probabilities of a random schedule, per step or per message. */
export interface Faults {
  readonly loss: number;
  readonly duplicate: number;
  readonly crash: number;
  readonly confChange: number;
  readonly compact: number;
  /**
   * Repeatedly isolates the leader with at most one follower, and does so with this probability right after a proposal.
   * This makes entries of several terms compete (figure 8 of the Raft paper).
   */
  readonly strand?: number;
  /** Probability that a state machine skips applying committed entries in a step. */
  readonly lag?: number;
  /** Probability that a state machine stalls for a long time while membership changes continue. */
  readonly stall?: number;
  /**
   * Probability, per step that could change the membership, that a removed member discards its replica. Voters are
   * replaced while one of them is isolated, and that voter then reaches only the member that discarded its replica.
   */
  readonly forget?: number;
  /** Leaders have leases, and clocks run at different rates. */
  readonly leases?: boolean;
}
