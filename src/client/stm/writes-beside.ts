// Keeps the retries of a transaction from repeating a direct write of its function (docs/design/recipes.md).

import { clientErrors } from '../../errors.js';
import { nameOf, textOfName } from '../base/bytes.js';
import type { Connection } from '../connection/connection.js';
import type { WriteScope } from '../connection/direct-writes.js';
import { contains, type Range, rangesOf } from '../connection/written-ranges.js';
import type { ReadSet } from './read-set.js';

/** Follows the direct writes of all runs of one function. */
export interface RetryRule {
  /** Set when no further run will start. */
  hasEnded: boolean;
  /** Returns the scope of the next run. */
  nextRun(reads: ReadSet): WriteScope;
  /** Throws ABORTED if the function must not run again. */
  checkRetry(): void;
}

/** The rule of `atomically`. Invariant: all direct writes that are sent come from one run, and no run starts after the first of them. */
export class SingleWriter implements RetryRule {
  hasEnded = false;
  #writer: WriteScope | undefined;

  nextRun(): WriteScope {
    return new Run(this);
  }

  /** A task of an earlier run may write when a later run has already started. The first run to write wins. */
  admit(run: WriteScope): void {
    this.#writer ??= run;
    if (this.#writer !== run) throw clientErrors.repeatedWrite();
  }

  checkRetry(): void {
    if (this.#writer !== undefined) throw clientErrors.wroteBeside();
  }
}

class Run implements WriteScope {
  readonly #rule: SingleWriter;

  constructor(rule: SingleWriter) {
    this.#rule = rule;
  }

  get hasEnded(): boolean {
    return this.#rule.hasEnded;
  }

  admit(): void {
    this.#rule.admit(this);
  }
}

/** The rule of a saga's step, whose effects may repeat. It stops only after a direct write to a key that the run has read. */
export class NoSelfConflict implements RetryRule {
  hasEnded = false;
  readonly #prefix: string;
  /** The reads of the latest run, and what it has written since their snapshot. */
  #latest: { readonly reads: ReadSet; readonly written: Range[] } | undefined;

  constructor({ namespace }: Connection) {
    this.#prefix = nameOf(namespace?.prefix ?? Buffer.of());
  }

  nextRun(reads: ReadSet): WriteScope {
    const run = { reads, written: [] as Range[] };
    this.#latest = run;
    const hasEnded = (): boolean => this.hasEnded || this.#latest !== run;
    return {
      get hasEnded(): boolean {
        return hasEnded();
      },
      admit(operation): void {
        if (operation !== undefined && reads.revision > 0 && !hasEnded()) run.written.push(...rangesOf(operation));
      },
    };
  }

  checkRetry(): void {
    if (this.#latest === undefined) return;
    const { reads, written } = this.#latest;
    const name = reads.entries.keys().find((read) => written.some((range) => contains(range, this.#prefix + read)));
    if (name !== undefined) throw clientErrors.conflictsWithItself(textOfName(name));
  }
}
