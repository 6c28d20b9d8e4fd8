// Lets the candidates of one queue share their reads of it. Otherwise, n candidates that arrive or wake together would
// hold n * n keys.

import { toName } from '../bytes.js';
import type { Admission } from '../lock-queue/candidate.js';
import { coalesced } from '../runtime/serial.js';
import type { CoordinationServices } from './dependencies.js';
import { type Candidates, readCandidates } from './queue-store.js';

interface SharedRead {
  readonly next: () => Promise<Candidates>;
  callers: number;
  /** Invariant: both are at least those of every caller so far, so a read that starts now suits all who wait for it. */
  entered: number;
  watchedAfter: number;
}

export class QueueReads {
  readonly #services: CoordinationServices;
  readonly #reads = new Map<string, SharedRead>();

  constructor(services: CoordinationServices) {
    this.#services = services;
  }

  /** The candidates that conflict with `admission`, from a `readCandidates` that starts after this call. */
  async conflicting(
    prefix: Uint8Array,
    admission: Admission,
    entered: number,
    watchedAfter: number,
  ): Promise<Candidates> {
    const range = { ...admission.counts(prefix), keysOnly: admission.beside === 0 };
    const name = `${range.keysOnly} ${admission.mark} ${toName(prefix)}`;
    const read: SharedRead = this.#reads.getOrInsertComputed(name, () => ({
      next: coalesced(() => readCandidates(this.#services, prefix, range, read.entered, read.watchedAfter)),
      callers: 0,
      entered,
      watchedAfter,
    }));
    read.entered = Math.max(read.entered, entered);
    read.watchedAfter = Math.max(read.watchedAfter, watchedAfter);
    read.callers++;
    try {
      return await read.next();
    } finally {
      if (--read.callers === 0) this.#reads.delete(name);
    }
  }
}
