/**
 * The highest revision that this node knows to be assigned ("known" in the protocol). It is learned from the sequencer,
 * another node or the log, never from a client.
 */
export class SeenRevision {
  #revision = 0;

  get revision(): number {
    return this.#revision;
  }

  learn(revision: number): void {
    if (revision > this.#revision) this.#revision = revision;
  }

  #rulesRank = 0;

  /**
   * The position in version order (see `rankOf`) of the newest routing table that another node has used in a response
   * to this one (H5).
   */
  get rulesRank(): number {
    return this.#rulesRank;
  }

  learnRules(rank: number): void {
    if (rank > this.#rulesRank) this.#rulesRank = rank;
  }
}
