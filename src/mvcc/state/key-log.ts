// The most recent creations and deletions of keys. Undoing them turns the key index into that of an earlier revision.

import { limits } from '../../limits.js';

/** Estimated memory for an entry, without its key. */
const ENTRY_BYTES = 56;

export class KeyLog {
  /** Invariant: the log has every creation and deletion after this revision, in revision order. */
  #floor = Number.POSITIVE_INFINITY;
  #names: string[] = [];
  /** The revision of each entry, negated for a deletion. */
  #revisions: number[] = [];
  #bytes = 0;

  /** Empties the log. It then covers the revisions from `revision` on, or none if that is omitted. */
  reset(revision = Number.POSITIVE_INFINITY): void {
    this.#floor = revision;
    this.#names = [];
    this.#revisions = [];
    this.#bytes = 0;
  }

  add(name: string, revision: number, isCreated: boolean): void {
    if (revision <= this.#floor) return;
    this.#names.push(name);
    this.#revisions.push(isCreated ? revision : -revision);
    this.#bytes += ENTRY_BYTES + name.length;
    if (this.#bytes <= limits.keyLogBytesMax) return;
    // Rare branch: the key log drops its older half
    const dropped = Math.ceil(this.#names.length / 2);
    this.#floor = Math.abs(this.#revisions.splice(0, dropped).at(-1) as number);
    for (const old of this.#names.splice(0, dropped)) this.#bytes -= ENTRY_BYTES + old.length;
  }

  covers(revision: number): boolean {
    return revision >= this.#floor;
  }

  /** Visits the entries after `revision` for the keys in [from, end), newest first. `revision` must be covered. */
  undo(revision: number, from: string, end: string | undefined, visit: (name: string, existed: boolean) => void): void {
    for (let i = this.#names.length - 1; i >= 0; i--) {
      const [name, at] = [this.#names[i] as string, this.#revisions[i] as number];
      if (Math.abs(at) <= revision) return;
      if (name >= from && (end === undefined || name < end)) visit(name, at < 0);
    }
  }
}
