// The map from time to revision, stored in the system group's state (docs/design/backup.md).
//
// Samples are kept in levels, one record each. Level 0 has the newest and is small, because every sample rewrites it. A
// full level moves its older half to the next one. From level 1 on, that halves their number.

import { type RecordTime, type TimeSample, TimeSamples } from '../../../proto/gen/time.js';
import { EMPTY } from '../../../proto/wire.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { metaKey } from '../format/state-records.js';

// These determine the replicated state, so they belong to the data format and cannot be tuned.
const LEVELS = 13;
const NEWEST_SAMPLES_MAX = 32;
const LEVEL_SAMPLES_MAX = 2_048;

const KEYS = Array.from({ length: LEVELS }, (_, level) => metaKey(`time/${level}`));

export interface TimeTableView {
  /**
   * Oldest first. Invariant: revisions increase and times do not decrease, except where the clock was set back. There
   * the time decreases, and the revision may stay the same.
   */
  readonly samples: readonly TimeSample[];
  readonly last: TimeSample | undefined;
}

/** Halves the number of samples. It merges the neighbours that span the least time, so idle periods stay exact. */
function halve(samples: readonly TimeSample[]): TimeSample[] {
  const kept = [...samples];
  const at = (i: number): TimeSample => kept[i] as TimeSample;
  const spanMs = (i: number): number =>
    at(i + 1).latestMs < at(i).latestMs ? Number.POSITIVE_INFINITY : at(i + 1).latestMs - at(i).earliestMs;
  while (kept.length > Math.ceil(samples.length / 2)) {
    let best = 0;
    for (let i = 1; i < kept.length - 1; i++) if (spanMs(i) < spanMs(best)) best = i;
    kept.splice(best, 2, { ...at(best + 1), earliestMs: at(best).earliestMs });
  }
  return kept;
}

export class TimeTable implements TimeTableView {
  #levels: TimeSample[][] = KEYS.map(() => []);
  #all: readonly TimeSample[] | undefined;

  load(state: Pick<GroupState, 'getSync'>): void {
    this.#levels = KEYS.map((key) => TimeSamples.decode(state.getSync(key) ?? EMPTY).samples);
    this.#all = undefined;
  }

  get samples(): readonly TimeSample[] {
    this.#all ??= this.#levels.toReversed().flat();
    return this.#all;
  }

  get last(): TimeSample | undefined {
    return this.#levels.find((level) => level.length > 0)?.at(-1);
  }

  /** Ignores a sample that adds nothing. Without `keepsLater`, a clock that was set back drops the later samples. */
  add(batch: StateBatch, { revision, earliestMs, latestMs, keepsLater }: TimeSample & Partial<RecordTime>): void {
    const { last } = this;
    if (keepsLater && last !== undefined && latestMs < last.latestMs && revision >= last.revision)
      return this.#append(batch, 0, [{ revision, earliestMs: 0, latestMs }]);
    if (revision <= (last?.revision ?? 0)) return;
    let sinceMs = Math.min(earliestMs, latestMs);
    for (const [level, samples] of this.#levels.entries()) {
      if (keepsLater || (samples.at(-1)?.latestMs ?? 0) <= latestMs) continue;
      const kept = samples.filter((sample) => sample.latestMs <= latestMs);
      this.#store(batch, level, kept);
      sinceMs = 0;
    }
    this.#append(batch, 0, [{ revision, earliestMs: Math.max(sinceMs, this.last?.latestMs ?? 0), latestMs }]);
  }

  #append(batch: StateBatch, level: number, added: readonly TimeSample[]): void {
    let samples = [...(this.#levels[level] ?? []), ...added];
    if (samples.length > (level === 0 ? NEWEST_SAMPLES_MAX : LEVEL_SAMPLES_MAX)) {
      const older = samples.splice(0, samples.length >> 1);
      if (level === LEVELS - 1) samples = [...halve(older), ...samples];
      else this.#append(batch, level + 1, level === 0 ? older : halve(older));
    }
    this.#store(batch, level, samples);
  }

  #store(batch: StateBatch, level: number, samples: TimeSample[]): void {
    this.#levels[level] = samples;
    this.#all = undefined;
    batch.put(KEYS[level] as Uint8Array, TimeSamples.encode({ samples }));
  }
}
