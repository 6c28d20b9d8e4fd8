// Tracks the keys that have changed since the last flush. A version that is overwritten before the next flush is
// cheaper: it needs no current-version record, and goes into a block instead of its own records (version-blocks.ts).

import type { KeyValue } from '../../../proto/gen/kv.js';
import { Scratch } from '../../storage/scratch.js';
import type { StateBatch } from '../../storage/storage-types.js';
import { HISTORY_TOMBSTONE, putHistoryRecord } from '../format/key-history.js';
import {
  CHANGE_KEY_BYTES,
  type Change,
  type Current,
  changeBytes,
  currentBytes,
  currentKeyIn,
  historyKey,
  sinceOf,
  writeChange,
  writeChangeKey,
  writeCurrent,
} from '../format/state-records.js';
import { putBlocks } from '../format/version-blocks.js';

/** A version that was put since the last flush. */
interface Version extends Current {
  /**
   * Set if the version was overwritten before the flush. It is then packed into a shared block instead of its own
   * record.
   */
  isPast?: true | undefined;
}

interface Changed {
  /** The key's newest version; `null` if it was deleted. */
  current: Version | null;
  /** The key did not exist at the last flush. */
  readonly isNew: boolean;
  /**
   * (revision, sub) pairs of old versions that are not yet in a history record. Invariant: all but the first are in
   * blocks, and the change that follows the last one is not.
   */
  past: number[];
}

/** The keys count as hot if more than this fraction of the puts are overwritten. */
const HOT_SHARE = 0.04;

const NO_PLACES: number[] = [];
const KEYS = new Scratch();
const VALUES = new Scratch();

export class DirtyKeys {
  /** True if each flush covers whole revisions (a window), so overwritten versions may go into blocks. */
  readonly #hasWindows: boolean;
  readonly #keys = new Map<string, Changed>();
  readonly #puts: Version[] = [];
  #lastRevision = 0;
  /** Bytes of keys and values that were put, including overwritten ones. */
  bytes = 0;

  constructor(hasWindows: boolean) {
    this.#hasWindows = hasWindows;
  }

  /** Approximate number of records in the next flush: changes plus keys. */
  get length(): number {
    return this.#puts.length + this.#keys.size;
  }

  /** Whether the same keys are put repeatedly. Delaying the flush then reduces the records per put. */
  get isHot(): boolean {
    return this.#keys.size < (1 - HOT_SHARE) * this.#puts.length;
  }

  has(name: string): boolean {
    return this.#keys.has(name);
  }

  /** Returns the key's unflushed version, null if it was deleted, or undefined if it is unchanged. */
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
    writeHistory(changed, kv.key, batch);
    changed.current = null;
    putChange(batch, kv.modRevision, sub, change);
    batch.put(historyKey(kv.key, kv.modRevision, sub, KEYS), HISTORY_TOMBSTONE);
  }

  #change(name: string, old: Current | null, revision: number, batch: StateBatch): Changed {
    this.#lastRevision = revision;
    let changed = this.#keys.get(name);
    if (changed === undefined) {
      changed = { current: null, isNew: old === null, past: NO_PLACES };
      this.#keys.set(name, changed);
    }
    if (old === null) return changed;
    const { current } = changed;
    if (this.#hasWindows && current !== null && current.came === undefined && current.kv.modRevision < revision) {
      current.isPast = true;
    } else {
      writeHistory(changed, old.kv.key, batch);
    }
    if (changed.past === NO_PLACES) changed.past = [sinceOf(old), old.sub];
    else changed.past.push(sinceOf(old), old.sub);
    return changed;
  }

  write(batch: StateBatch): void {
    const past: Version[] = [];
    for (const put of this.#puts) {
      const { kv, sub, came, isPast } = put;
      if (isPast) past.push(put);
      else putChange(batch, sinceOf(put), sub, { type: 'put', kv, moved: came !== undefined });
    }
    putBlocks(batch, past, this.#lastRevision);
    for (const [name, changed] of this.#keys) {
      const { current, isNew } = changed;
      if (current !== null) {
        writeHistory(changed, current.kv.key, batch);
        const record = VALUES.take(currentBytes(current));
        writeCurrent(record, 0, current);
        batch.put(currentKeyIn(KEYS, name), record);
      } else if (!isNew) {
        // The deletion has written the history. A key that was created and deleted between two flushes was never on disk.
        batch.del(currentKeyIn(KEYS, name));
      }
    }
  }
}

function putChange(batch: StateBatch, revision: number, sub: number, change: Change): void {
  const key = KEYS.take(CHANGE_KEY_BYTES);
  const record = VALUES.take(changeBytes(change));
  writeChangeKey(key, 0, revision, sub);
  writeChange(record, 0, change);
  batch.put(key, record);
}

function writeHistory(changed: Changed, key: Uint8Array, batch: StateBatch): void {
  if (changed.past.length > 0) putHistoryRecord(batch, key, changed.past);
  changed.past = NO_PLACES;
}
