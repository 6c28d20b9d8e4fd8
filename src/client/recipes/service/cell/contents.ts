// What the owner loads with a cell: its state, its timers and retries, and the keys `wake` and `attempts`.

import { nameOfText } from '../../../base/bytes.js';
import type { Codec } from '../../../collection/codec.js';
import type { Misplaced } from '../method/misplaced.js';
import { Memory } from '../reads/memory.js';
import type { Change, Entry } from '../stored/entry.js';
import type { CellKeys } from '../stored/keys.js';
import type { Page } from '../worker/lane-watch.js';
import type { Call } from './call.js';
import { Schedule } from './schedule.js';

export class Contents {
  memory: Memory;
  readonly schedule: Schedule;
  /** Those of the collections of `state`, by their names. Each run would otherwise build their prefixes again. */
  readonly codecs = new Map<string, Codec<unknown>>();
  wake: Entry | undefined;
  attempts: Entry | undefined;
  /** The collections whose values were in the other place when that was last checked. */
  misplaced: Misplaced;
  /** It has every change up to this revision. */
  revision: number;
  /** That of the read. The watch may still deliver earlier changes, which the read has included. */
  readonly #readRevision: number;
  readonly #prefixLength: number;

  constructor(keys: CellKeys, { found, revision }: Page, misplaced: Misplaced) {
    this.memory = Memory.of(keys, found, revision);
    this.schedule = new Schedule(keys);
    this.misplaced = misplaced;
    this.revision = revision;
    this.#readRevision = revision;
    this.#prefixLength = nameOfText(keys.loaded).length;
    for (const change of found) this.#applyBesideState(change);
  }

  get heapBytes(): number {
    return this.memory.heapBytes + this.schedule.heapBytes;
  }

  /** Returns the timer or the retry that the change has ended or replaced after it was found due. */
  apply(change: Change): Call | undefined {
    if (change.revision <= this.#readRevision) return undefined;
    this.revision = change.revision;
    if (!this.memory.covers(change.name)) return this.#applyBesideState(change);
    this.memory = this.memory.with(change);
    return undefined;
  }

  #applyBesideState(change: Change): Call | undefined {
    const { name, entry } = change;
    if (this.schedule.covers(name)) return this.schedule.apply(change);
    const rest = name.slice(this.#prefixLength);
    if (rest === 'wake') this.wake = entry;
    else if (rest === 'attempts') this.attempts = entry;
    return undefined;
  }
}
