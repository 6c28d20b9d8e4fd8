import { errors } from '../errors.js';
import { limits } from '../limits.js';

/** What a node's own state says about the revisions that its peers report. */
export interface RevisionEvidence {
  /** Whether a local replica numbers all writes itself (I11). A peer's revision is then only that peer's own count. */
  isCountedHere(): boolean;
  /** The highest revision that the sequencer has reserved; infinity while there is no sequencer. */
  bound(): number;
}

/**
 * The highest revision that this node knows to be assigned ("known" in the protocol). It is learned from the sequencer,
 * another node or the log, never from a client.
 */
export class SeenRevision {
  #revision = 0;
  /** The highest revision that a peer reported while revisions were counted here. */
  #withheld = 0;
  #evidence: RevisionEvidence | undefined;
  /** How often a peer's revision has contradicted this node's state. An increase starts a comparison of the replicas. */
  contradictions = 0;

  get revision(): number {
    return this.#revision;
  }

  get believesPeers(): boolean {
    return this.#evidence?.isCountedHere() !== true;
  }

  /** Call it whenever `isCountedHere` may have changed, because peers report a revision only once. */
  judgeBy(evidence: RevisionEvidence): void {
    this.#evidence = evidence;
    if (this.believesPeers && this.isPlausible(this.#withheld)) this.learn(this.#withheld);
  }

  /** Records a revision from a local replica or from the sequencer. */
  learn(revision: number): void {
    if (revision > this.#revision) this.#revision = revision;
  }

  /** Records a revision that a peer reports (A5). Throws RpcError unless it is plausible. */
  hear(revision: number): void {
    if (revision <= this.#revision) return;
    if (!this.isPlausible(revision)) {
      this.contradictions++;
      throw errors.implausiblePeerRevision();
    }
    if (this.believesPeers) this.#revision = revision;
    else this.#withheld = Math.max(this.#withheld, revision);
  }

  /** Whether the sequencer could skip to `revision` (A4) without using up the revisions. */
  isPlausible(revision: number): boolean {
    const reserved = Math.max(this.#revision, this.#evidence?.bound() ?? Number.POSITIVE_INFINITY);
    return Number.isSafeInteger(revision) && revision <= reserved + limits.revisionSkipMax;
  }

  #rulesRank = 0;
  /** The rank that `checkRules` is checking, or 0. */
  #checkedRank = 0;

  /**
   * The position in version order (see `rankOf`) of the newest routing table that another node has used in a response
   * to this one (H5).
   */
  get rulesRank(): number {
    return Math.max(this.#rulesRank, this.#checkedRank);
  }

  learnRules(rank: number): void {
    if (rank > this.#rulesRank) this.#rulesRank = rank;
  }

  /**
   * Forgets the ranks learned so far once `catchUp` has applied the system group's log. This node then has every table
   * that existed, and a wrong rank would keep its reads waiting for ever.
   */
  checkRules(catchUp: () => Promise<unknown>): void {
    if (this.#checkedRank > 0) return;
    [this.#checkedRank, this.#rulesRank] = [this.#rulesRank, 0];
    void catchUp()
      .catch(() => this.learnRules(this.#checkedRank))
      .finally(() => {
        this.#checkedRank = 0;
      });
  }
}
