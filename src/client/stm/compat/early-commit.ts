// Runs the commits of an attempt one after another. Only the deprecated `StmAttempt.commit` makes more than one: in the
// function of `atomically`, or on an attempt that a program has constructed. This file is frozen: add no features to it.

import { type Committer, committedOrThrow, type Outcome } from '../commit.js';
import { ENDED, type Phase } from '../misuse.js';

export class CommitSequence {
  readonly #committer: Committer;
  #last: Promise<Outcome> | undefined;

  constructor(committer: Committer) {
    this.#committer = committer;
  }

  /** The commit that was requested last. It ends after all the others. */
  get last(): Promise<Outcome> | undefined {
    return this.#last;
  }

  /** See `StmAttempt.commit`. Once the function has ended, it only reports the outcome of the last commit. */
  async commitEarly(phase: Phase): Promise<boolean> {
    // The commit that has called the part is not in `#last` yet, so both would send the same writes.
    if (this.#committer.isCallingParts) throw new TypeError('a part must not call commit(): it is a part of one');
    if (phase === 'ended') return this.#last?.then(committedOrThrow) ?? Promise.reject(new TypeError(ENDED));
    const commit = (): Promise<Outcome> => this.#committer.commit();
    this.#last = this.#last?.then(commit, commit) ?? commit();
    return committedOrThrow(await this.#last);
  }

  /** The commit that follows the function. `last` must have ended. */
  commitFinally(): Promise<Outcome> {
    this.#last = this.#committer.commit();
    return this.#last;
  }
}
