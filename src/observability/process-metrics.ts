// Process metrics: memory, CPU, garbage collection and event-loop delay.

import { Counter, collectDefaultMetrics, type Registry } from '@prometheus-io/client';
import { BUCKETS, Distribution } from './metrics/distribution.js';
import type { LateHeartbeats } from './metrics/late-heartbeats.js';
import type { Sources } from './sources.js';

/** A source of Raft ticks that reports how late each tick fires. */
export interface TickTimes {
  /** The ticks that have run. */
  readonly ticks: number;
  /** Registers a callback that receives the delay of each tick in milliseconds. */
  onTick(fn: (lateMs: number) => void): void;
}

/**
 * The metrics library's event-loop statistics are disabled. They need timers that by default fire 110 times a second,
 * which costs more than everything else an idle node does. The delay of Raft ticks gives the same information.
 */
const EVENT_LOOP_STATISTICS = [
  ...['min', 'max', 'mean', 'stddev', 'p50', 'p90', 'p99'].map((name) => `nodejs_eventloop_lag_${name}_seconds`),
  'nodejs_eventloop_utilization_summary',
  'nodejs_eventloop_utilization_histogram',
];
const NEVER_MS = 2 ** 31 - 1;

export function addProcessMetrics(registry: Registry): void {
  preventLateDeoptimization();
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: NEVER_MS,
    eventLoopUtilizationTimeout: NEVER_MS,
  });
  for (const name of EVENT_LOOP_STATISTICS) registry.removeSingleMetric(name);
}

/**
 * V8 optimizes iteration on the assumption that the `value` of objects shaped like `{ value, done }` never changes, and
 * discards all such code when one does. The metrics library changes one on the first scrape of a counter, which may be
 * hours after startup. This function triggers that change early, before any code is optimized.
 */
function preventLateDeoptimization(): void {
  new Counter({ name: 'first', help: 'first', registers: [] }).inc();
}

export function addTickMetrics(
  sources: Sources,
  ticks: TickTimes | undefined,
  heartbeats: LateHeartbeats,
): Distribution {
  const delay = new Distribution(BUCKETS.eventLoop);
  sources.histogram('hexkeep_tick_delay_seconds', 'Event-loop delay: how late the timer for Raft ticks fires.', delay);
  sources.counter(
    'etcd_server_heartbeat_send_failures_total',
    'Heartbeats that this member sent as a leader over two intervals after the previous ones, for each recipient.',
    () => heartbeats.count,
  );
  ticks?.onTick((lateMs) => {
    delay.observeMs(lateMs);
    heartbeats.timerFired(ticks.ticks);
  });
  return delay;
}
