// Writes changes in the layout of release 0.1.0, in which every change is a LevelDB record.

import { toName } from '../../bytes.js';
import {
  type Current,
  changeBytes,
  currentKey,
  decodeCurrent,
  encodeChange,
  encodeCurrent,
  newCounters,
  refOfCurrent,
  Tag,
} from '../../mvcc/format/state-records.js';
import type { StoredChange } from '../../mvcc/history/history-types.js';
import type { StateGeneration } from '../../storage/storage-types.js';
import { putHistoryRecord } from './history-records.js';
import { changeKey } from './version-blocks.js';

export class RecordWriter {
  /** Of the changes so far. */
  readonly counters = newCounters();
  readonly #disk: StateGeneration;

  /** The state must have no records of this layout. */
  constructor(disk: StateGeneration) {
    this.#disk = disk;
  }

  /** Changes must be written in order. */
  async write(changes: readonly StoredChange[]): Promise<void> {
    const batch = this.#disk.batch();
    const newest = new Map<string, Current | null>();
    for (const change of changes) {
      const { type, kv, moved, revision, sub } = change;
      const [name, key] = [toName(kv.key), currentKey(Tag.wholeCurrent, kv.key)];
      const old = newest.has(name) ? newest.get(name) : this.#stored(kv.key);
      const current = type === 'put' ? { kv, sub, came: moved ? revision : undefined } : null;
      newest.set(name, current);
      batch.put(changeKey(revision, sub), encodeChange(change));
      this.counters.sizeBytes += changeBytes(change);
      if (old) {
        putHistoryRecord(batch, kv.key, refOfCurrent(old));
        this.#count(old, -1);
      }
      if (current === null) {
        putHistoryRecord(batch, kv.key, change, true);
        batch.del(key);
      } else {
        batch.put(key, encodeCurrent(current));
        this.#count(current, 1);
      }
    }
    await this.#disk.write(batch);
  }

  #stored(key: Uint8Array): Current | undefined {
    const record = this.#disk.getSync(currentKey(Tag.wholeCurrent, key));
    return record && decodeCurrent(key, record);
  }

  #count({ kv }: Current, sign: 1 | -1): void {
    this.counters.keyCount += sign;
    this.counters.liveBytes += sign * (kv.key.length + kv.value.length);
  }
}
