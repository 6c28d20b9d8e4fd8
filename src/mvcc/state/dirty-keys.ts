// Keys that have changed since the state was last written. What is overwritten before the next write costs less: no record as
// a current version, and a place in a block instead of records of its own (blocks.ts).

import type { KeyValue } from '../../../proto/gen/kv.js';
import { fromName } from '../../bytes.js';
import type { StateBatch } from '../../storage/types.js';
import {
  type Change,
  type Current,
  changeKey,
  currentKey,
  encodeChange,
  encodeCurrent,
  HISTORY_TOMBSTONE,
  historyKey,
  putPast,
  sinceOf,
} from '../format/state-records.js';
import { putBlocks } from '../format/version-blocks.js';

/** A version that was put since the last write. */
interface Version extends Current {
  /** Overwritten: it goes to a block. */
  isPast?: true | undefined;
}

interface Changed {
  /** `null`: deleted. */
  current: Version | null;
  /** Did not exist at the last write. */
  readonly isBorn: boolean;
  /**
   * Versions that are no longer current, and in no record of history yet: revision and sub of each. Invariant: all but the
   * first are in blocks, and the change behind the last one is not.
   */
  past: number[];
}

/** Of puts that are overwritten. */
const HOT_SHARE = 0.04;

const NO_PLACES: number[] = [];

export class Unwritten {
  /** Whole windows of revisions are written: what is overwritten may go to blocks. */
  readonly #hasWindows: boolean;
  readonly #keys = new Map<string, Changed>();
  readonly #puts: Version[] = [];
  #lastRevision = 0;
  /** Of keys and values that were put, overwritten ones, too. */
  bytes = 0;

  constructor(hasWindows: boolean) {
    this.#hasWindows = hasWindows;
  }

  /** Changes and keys: about as many records as the next write has. */
  get length(): number {
    return this.#puts.length + this.#keys.size;
  }

  /** The same keys are put again and again: the later they are written, the fewer records a put takes. */
  get isHot(): boolean {
    return this.#keys.size < (1 - HOT_SHARE) * this.#puts.length;
  }

  has(name: string): boolean {
    return this.#keys.has(name);
  }

  /** undefined: not changed. */
  get(name: string): Current | null | undefined {
    return this.#keys.get(name)?.current;
  }

  *[Symbol.iterator](): Generator<readonly [name: string, current: Current | null]> {
    for (const [name, { current }] of this.#keys) yield [name, current];
  }

  put(name: string, kv: KeyValue, sub: number, came: number | undefined, old: Current | null, batch: StateBatch): void {
    const version: Version = { kv, sub, came, isPast: undefined };
    this.#change(name, old, sinceOf(version), batch).current = version;
    this.#puts.push(version);
    this.bytes += kv.key.length + kv.value.length;
  }

  delete(name: string, change: Change & { readonly sub: number }, old: Current | null, batch: StateBatch): void {
    const { kv, sub } = change;
    const changed = this.#change(name, old, kv.modRevision, batch);
    closePast(changed, kv.key, batch);
    changed.current = null;
    batch.put(changeKey(kv.modRevision, sub), encodeChange(change));
    batch.put(historyKey(kv.key, kv.modRevision, sub), HISTORY_TOMBSTONE);
  }

  #change(name: string, old: Current | null, revision: number, batch: StateBatch): Changed {
    this.#lastRevision = revision;
    let changed = this.#keys.get(name);
    if (changed === undefined) {
      changed = { current: null, isBorn: old === null, past: NO_PLACES };
      this.#keys.set(name, changed);
    }
    if (old === null) return changed;
    const { current } = changed;
    if (this.#hasWindows && current !== null && current.came === undefined && current.kv.modRevision < revision) {
      current.isPast = true;
      if (changed.past === NO_PLACES) changed.past = [];
    } else {
      closePast(changed, old.kv.key, batch);
      changed.past = [];
    }
    changed.past.push(sinceOf(old), old.sub);
    return changed;
  }

  write(batch: StateBatch): void {
    const past: Version[] = [];
    for (const put of this.#puts) {
      const { kv, sub, came, isPast } = put;
      if (isPast) past.push(put);
      else batch.put(changeKey(sinceOf(put), sub), encodeChange({ type: 'put', kv, moved: came !== undefined }));
    }
    putBlocks(batch, past, this.#lastRevision);
    for (const [name, changed] of this.#keys) {
      const { current, isBorn } = changed;
      const key = fromName(name);
      closePast(changed, key, batch);
      if (current !== null) batch.put(currentKey(key), encodeCurrent(current));
      // A key that came and went between two writes was never on disk.
      else if (!isBorn) batch.del(currentKey(key));
    }
  }
}

function closePast(changed: Changed, key: Uint8Array, batch: StateBatch): void {
  if (changed.past.length > 0) putPast(batch, key, changed.past);
  changed.past = NO_PLACES;
}
