// The figures that the charts show, each computed from one member's sample.

import type { Sample } from '../api/diagnostics.js';
import { compact, duration, num, size } from '../model/format.js';

export interface Measure {
  readonly title: string;
  /** Null if nothing was measured in the interval. */
  readonly of: (sample: Sample) => number | null;
  readonly format: (value: number) => string;
  /** The steps between the axis labels, if the usual decimal ones do not fit. */
  readonly steps?: readonly number[];
}

const BINARY_STEPS = Array.from({ length: 50 }, (_, i) => 2 ** i);
const WHOLE_STEPS = Array.from({ length: 12 }, (_, i) => [1, 2, 5].map((factor) => factor * 10 ** i)).flat();

const rate = (title: string, field: keyof Sample): Measure => ({
  title,
  of: (sample) => (1_000 * num(sample[field])) / Math.max(1, num(sample.duration_ms)),
  format: compact,
});
const latency = (title: string, field: keyof Sample): Measure => ({
  title,
  of: (sample) => (sample[field] === undefined ? null : num(sample[field]) / 1_000),
  format: duration,
});
const count = (title: string, field: keyof Sample): Measure => ({
  title,
  of: (sample) => num(sample[field]),
  format: compact,
  steps: WHOLE_STEPS,
});
const bytes = (title: string, field: keyof Sample): Measure => ({
  title,
  of: (sample) => num(sample[field]),
  format: size,
  steps: BINARY_STEPS,
});

export const MEASURES = {
  reads: rate('Reads per second', 'reads'),
  writes: rate('Writes per second', 'writes'),
  failures: rate('Failed requests per second', 'failures'),
  readMedian: latency('Read latency, median', 'read_p50_micros'),
  readTail: latency('Read latency, p99', 'read_p99_micros'),
  writeMedian: latency('Write latency, median', 'write_p50_micros'),
  writeTail: latency('Write latency, p99', 'write_p99_micros'),
  sync: latency('Log sync, p99', 'sync_p99_micros'),
  roundTrip: latency('Round trip to the slowest peer', 'peer_round_trip_micros'),
  loopDelay: latency('Event-loop delay, p99', 'loop_delay_p99_micros'),
  busy: {
    title: 'Event-loop utilization',
    of: (sample) => num(sample.busy_percent),
    format: (value) => `${compact(value)}%`,
  },
  memory: bytes('Resident memory', 'memory_bytes'),
  size: bytes('Database size', 'size_bytes'),
  keys: count('Keys', 'keys'),
  leases: count('Leases', 'leases'),
  watchers: count('Watchers', 'watchers'),
  slowWatchers: count('Slow watchers', 'slow_watchers'),
} as const satisfies Record<string, Measure>;
