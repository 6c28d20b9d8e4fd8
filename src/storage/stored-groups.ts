// Rebuilds the state of each group's log by replaying the log's records in order.

import type { StoredGroup } from './group-log.js';
import type { LiveBytes } from './log-index.js';
import { LogLocations } from './log-index.js';
import {
  hardStateOf,
  type LogRecord,
  Owner,
  ownerOf,
  pointOf,
  RecordKind,
  recordBytes,
  recordsOf,
  runOf,
} from './log-records.js';
import { Terms } from './terms.js';

export class StoredGroups {
  readonly live: LiveBytes = { bytes: 0 };
  readonly places = new Map<number, LogLocations>();
  readonly #groups = new Map<number, StoredGroup>();
  #owner: Owner | undefined;

  /**
   * Whether this log is authoritative. If not, the LevelDB log of a release before 0.1.0 is, or nothing was ever
   * written. [compat:data]
   */
  get isInForce(): boolean {
    return this.#owner === Owner.whole;
  }

  /** The groups that have not been handed over by `take`. */
  get stored(): ReadonlyMap<number, StoredGroup> {
    return this.#groups;
  }

  /** Hands over a group's replayed state. The caller maintains it from then on. */
  take(group: number): StoredGroup {
    const stored = this.#group(group);
    this.#groups.delete(group);
    return stored;
  }

  #group(group: number): StoredGroup {
    let found = this.#groups.get(group);
    if (found === undefined) {
      const places = this.places.get(group) ?? new LogLocations(this.live);
      this.places.set(group, places);
      found = { places, terms: new Terms(), hardState: undefined, point: undefined };
      this.#groups.set(group, found);
    }
    return found;
  }

  /** Discards the records replayed so far. They come from an interrupted migration, or from before a downgrade. */
  #forget(): void {
    this.places.clear();
    this.#groups.clear();
    this.live.bytes = 0;
  }

  replay(data: Uint8Array, batch: number): void {
    for (const record of recordsOf(data)) this.#replay(record, batch);
  }

  #replay(record: LogRecord, batch: number): void {
    if (record.kind === RecordKind.owner) {
      this.#owner = ownerOf(record);
      if (this.#owner === Owner.begins) this.#forget();
      return;
    }
    // The record that marks this log as authoritative may have been in a log file that has since been reused.
    this.#owner ??= Owner.whole;
    const stored = this.#group(record.group);
    const { places, terms } = stored;
    const bytes = recordBytes(record);
    switch (record.kind) {
      case RecordKind.entries: {
        const { first, last, term } = runOf(record);
        places.append(first, last, batch, bytes);
        terms.truncateFrom(first);
        terms.append(first, term);
        return;
      }
      case RecordKind.moved: {
        const { first, last, term } = runOf(record);
        places.move(first, last, batch, bytes);
        terms.insert(first, term);
        return;
      }
      case RecordKind.hardState:
        stored.hardState = hardStateOf(record);
        return places.putHardState(batch, bytes);
      case RecordKind.restart:
        places.truncateFrom(0);
        terms.reset();
        break;
      default:
    }
    stored.point = pointOf(record);
    places.dropUpTo(stored.point.index);
    terms.dropUpTo(stored.point.index);
    places.putPoint(batch, bytes);
  }
}
