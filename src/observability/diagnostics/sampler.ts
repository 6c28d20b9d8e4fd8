// A member's figures of the last hour, computed from the differences between snapshots of its counters.

import type { Sample } from '../../../proto/gen/diagnostics.js';
import { Code } from '../../errors.js';
import type { Clock } from '../../runtime/ports.js';
import { METHODS } from '../../server/method-info.js';
import { SYNCS_MIN } from '../doctor/latency-checks.js';
import { BUCKETS, Distribution } from '../metrics/distribution.js';
import type { Figures } from '../metrics/figures.js';

export const SAMPLE_INTERVAL_MS = 10_000;
export const SAMPLES_MAX = 360;
/** How far back `recent` looks for the syncs of an idle member: five minutes. */
const SNAPSHOTS_MAX = 30;

const READS = [...METHODS.values()].flatMap(({ path, metrics }) => (metrics === 'reads' ? path : []));
const WRITES = [...METHODS.values()].flatMap(({ path, metrics }) => (metrics === 'writes' ? path : []));
const SERVER_FAULTS = [Code.unknown, Code.deadlineExceeded, Code.internal, Code.unavailable, Code.dataLoss];

/** The fields of a Sample that describe a moment. */
export type Levels = Pick<
  Sample,
  | 'memoryBytes'
  | 'sizeBytes'
  | 'inUseBytes'
  | 'keys'
  | 'revision'
  | 'watchers'
  | 'slowWatchers'
  | 'leases'
  | 'quotaBytes'
  | 'peerRoundTripMicros'
>;

export type SampledFigures = Pick<Figures, 'calls' | 'logSync' | 'tickDelay'>;

/** Totals since the start. */
interface Snapshot {
  readonly atMs: number;
  readonly reads: Distribution;
  readonly writes: Distribution;
  readonly syncs: Distribution;
  readonly loopDelay: Distribution;
  readonly failures: number;
  readonly busySum: number;
  readonly busyCount: number;
}

const micros = (now: Distribution, before: Distribution, q: number): number =>
  Math.round(1e6 * now.quantile(q, before)) || 0;

const syncsBetween = (before: Snapshot, now: Snapshot) => ({
  syncs: now.syncs.count - before.syncs.count,
  syncP50Micros: micros(now.syncs, before.syncs, 0.5),
  syncP99Micros: micros(now.syncs, before.syncs, 0.99),
});

export class Sampler {
  /** Oldest first. */
  readonly samples: Sample[] = [];
  /** Oldest first. Invariant: never empty. */
  readonly #snapshots: Snapshot[];
  readonly #figures: SampledFigures;
  readonly #levels: () => Levels;
  readonly #clock: Clock;
  #busySum = 0;
  #busyCount = 0;

  constructor(figures: SampledFigures, levels: () => Levels, clock: Clock) {
    this.#figures = figures;
    this.#levels = levels;
    this.#clock = clock;
    this.#snapshots = [this.#snapshot()];
  }

  /** Keeps what was measured so far out of later figures. A start is slow in ways that say nothing about the machine. */
  forgetStartup(): void {
    this.#snapshots.splice(0, this.#snapshots.length, this.#snapshot());
  }

  /** Call it about once a second with the utilization of the event loop, from 0 to 1. */
  poll(busy: number): void {
    this.#busySum += busy;
    this.#busyCount++;
    const last = this.#snapshots.at(-1) as Snapshot;
    // Rounded, so that a poll that is slightly early does not postpone the sample by a second.
    if (Math.round((this.#clock.monotonicMs() - last.atMs) / 1_000) * 1_000 < SAMPLE_INTERVAL_MS) return;
    const now = this.#snapshot();
    if (this.samples.push(this.#between(last, now)) > SAMPLES_MAX) this.samples.shift();
    if (this.#snapshots.push(now) > SNAPSHOTS_MAX) this.#snapshots.shift();
  }

  /** The last one to two intervals, up to now. The window is short so that earlier traffic cannot hide a new fault. */
  recent(): Sample {
    const now = this.#snapshot();
    const earlier = this.#snapshots.length > 1 ? this.#snapshots.slice(0, -1) : this.#snapshots;
    const withSyncs = earlier.findLast(({ syncs }) => now.syncs.count - syncs.count >= SYNCS_MIN) ?? earlier[0];
    return { ...this.#between(earlier.at(-1) as Snapshot, now), ...syncsBetween(withSyncs as Snapshot, now) };
  }

  /**
   * How far the store has grown beyond its greatest size in the older half of the samples. The regrowth after each
   * periodic compaction thus does not count.
   */
  growth(): { growthBytes: number; growthMs: number } {
    const half = Math.ceil(this.samples.length / 2);
    const [older, newer] = [this.samples.slice(0, half), this.samples.slice(half)];
    const peakBytes = Math.max(0, ...older.map(({ sizeBytes }) => sizeBytes));
    const growthMs = newer.reduce((sum, { durationMs }) => sum + durationMs, 0);
    return { growthBytes: Math.max(0, (newer.at(-1)?.sizeBytes ?? 0) - peakBytes), growthMs };
  }

  #snapshot(): Snapshot {
    const { calls, logSync, tickDelay } = this.#figures;
    const latencyOf = (paths: readonly string[]): Distribution => {
      const total = new Distribution(BUCKETS.request);
      for (const path of paths)
        for (const [i, count] of calls.get(path)?.latency.counts.entries() ?? []) (total.counts[i] as number) += count;
      return total;
    };
    let failures = 0;
    for (const path of [...READS, ...WRITES])
      for (const code of SERVER_FAULTS) failures += calls.get(path)?.finished[code] ?? 0;
    return {
      atMs: this.#clock.monotonicMs(),
      reads: latencyOf(READS),
      writes: latencyOf(WRITES),
      syncs: logSync.copy(),
      loopDelay: tickDelay.copy(),
      failures,
      busySum: this.#busySum,
      busyCount: this.#busyCount,
    };
  }

  #between(before: Snapshot, now: Snapshot): Sample {
    return {
      timeMs: Math.round(this.#clock.wallMs()),
      durationMs: Math.round(now.atMs - before.atMs),
      reads: now.reads.count - before.reads.count,
      writes: now.writes.count - before.writes.count,
      failures: now.failures - before.failures,
      readP50Micros: micros(now.reads, before.reads, 0.5),
      readP99Micros: micros(now.reads, before.reads, 0.99),
      writeP50Micros: micros(now.writes, before.writes, 0.5),
      writeP99Micros: micros(now.writes, before.writes, 0.99),
      ...syncsBetween(before, now),
      loopDelayP50Micros: micros(now.loopDelay, before.loopDelay, 0.5),
      loopDelayP99Micros: micros(now.loopDelay, before.loopDelay, 0.99),
      busyPercent: Math.round((100 * (now.busySum - before.busySum)) / Math.max(1, now.busyCount - before.busyCount)),
      ...this.#levels(),
    };
  }
}
