// Copies the source's idempotency records during a promotion, so that no retried write is applied again at the standby.

import type { DecidedAnswer } from '../../../proto/gen/answers.js';
import type { RecordPosition } from '../../../proto/gen/changes.js';
import type { Copier } from './copier.js';
import type { SourceControl } from './source-control.js';

/**
 * Invariant (G5): the standby stores a record only once it has that write. Otherwise, if this promotion fails and a
 * forced one follows, the retry of a lost write would be acknowledged.
 */
export class RecordCopy {
  readonly #copier: Copier;
  #positions: readonly RecordPosition[] = [];
  /** The records that have been read but not stored, by page. */
  readonly #waiting: (readonly DecidedAnswer[])[] = [];
  /** For each record that has been read, the length of its longest response. */
  readonly #seen = new Map<string, number>();

  constructor(copier: Copier) {
    this.#copier = copier;
  }

  /**
   * Continues where the last call has ended. A busy source always has more, so `until: 'ahead'` also ends at a write that
   * the standby lacks. Resolves to false if the source does not support the copy.
   */
  async run(control: SourceControl | undefined, until: 'ahead' | 'complete', signal: AbortSignal): Promise<boolean> {
    if (control?.records === undefined) return false;
    for (;;) {
      const pages = await control.records(this.#positions, signal);
      if (pages === undefined) return false;
      this.#positions = pages.flatMap(({ next }) => next ?? []);
      for (const records of [...this.#waiting.splice(0), ...pages.map((page) => page.records.filter(this.#isNew))]) {
        signal.throwIfAborted();
        const ahead = records.filter(this.#isAhead);
        if (ahead.length > 0) this.#waiting.push(ahead);
        if (ahead.length < records.length)
          await this.#copier.storeRecords(records.filter((record) => !this.#isAhead(record)));
      }
      if (pages.every(({ isLast, records }) => isLast || (until === 'ahead' && records.some(this.#isAhead))))
        return true;
    }
  }

  /** After an earlier promotion, every partition of the source has each record, but only one has its placed values. */
  readonly #isNew = ({ id, answer }: DecidedAnswer): boolean => {
    const name = JSON.stringify([id?.user, id?.name, id?.number, id?.settled, answer?.revision]);
    const length = answer?.response.length ?? 0;
    if (length <= (this.#seen.get(name) ?? -1)) return false;
    this.#seen.set(name, length);
    return true;
  };

  readonly #isAhead = ({ answer }: DecidedAnswer): boolean =>
    (answer?.revision ?? 0) > this.#copier.partition.store.revision;
}
