// Process metrics: memory, CPU, garbage collection and event-loop delay.

import { collectDefaultMetrics, Histogram, type Registry } from 'prom-client';

/** A source of Raft ticks that reports how late each tick fires. */
export interface TickTimes {
  /** Registers a callback that receives the delay of each tick in milliseconds. */
  onTick(fn: (lateMs: number) => void): void;
}

/**
 * The metrics library's event-loop statistics are disabled. They need a timer that by default fires 100 times a second,
 * which costs more than everything else an idle node does. The delay of Raft ticks gives the same information.
 */
const LAG_STATISTICS = ['min', 'max', 'mean', 'stddev', 'p50', 'p90', 'p99'];
const NEVER_MS = 2 ** 31 - 1;

export function addProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: NEVER_MS });
  for (const name of LAG_STATISTICS) registry.removeSingleMetric(`nodejs_eventloop_lag_${name}_seconds`);
}

/**
 * 1 ms, doubled up to 2.048 s. That covers the default election timeout of one second, after which a follower starts an
 * election.
 */
const DELAY_BUCKETS_SECONDS = Array.from({ length: 12 }, (_, i) => 0.001 * 2 ** i);

export function addTickDelay(registry: Registry, ticks: TickTimes): void {
  const delay = new Histogram({
    name: 'hexkeep_tick_delay_seconds',
    help: 'How late Raft ticks fire, which shows how long the event loop was blocked.',
    buckets: DELAY_BUCKETS_SECONDS,
    registers: [registry],
  });
  ticks.onTick((lateMs) => delay.observe(lateMs / 1_000));
}
