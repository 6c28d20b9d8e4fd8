// Metrics of watches, and of how far the slowest one is behind.

import type { Clock } from '../../runtime/ports.js';
import type { WatchHub } from '../../watch/hub.js';
import type { Watcher } from '../../watch/watcher.js';
import type { Sources } from '../sources.js';

/** A revision that a watcher had not received at a scrape. */
interface Missing {
  readonly revision: number;
  readonly sinceMs: number;
}

export function addWatchMetrics(sources: Sources, watch: WatchHub, clock: Clock): void {
  const missing = new WeakMap<Watcher, Missing>();
  const greatest = (value: (watcher: Watcher) => number) => (): number => {
    let max = 0;
    for (const watcher of watch.laggingWatchers()) max = Math.max(max, value(watcher));
    return max;
  };
  // Events carry no time. A revision that was missing at an earlier scrape is at least as old as that scrape.
  const lagSeconds = (watcher: Watcher): number => {
    const nowMs = clock.monotonicMs();
    const known = missing.get(watcher);
    if (known !== undefined && watcher.position <= known.revision) return (nowMs - known.sinceMs) / 1_000;
    missing.set(watcher, { revision: watcher.feed.lastRevision, sinceMs: nowMs });
    return 0;
  };
  sources.gauge('etcd_debugging_mvcc_watch_stream_total', 'Total number of watch streams.', () => watch.streams);
  sources.gauge('etcd_debugging_mvcc_watcher_total', 'Total number of watchers.', () => watch.watchers);
  sources.gauge(
    'etcd_debugging_mvcc_slow_watcher_total',
    'Total number of unsynced slow watchers.',
    () => watch.slowWatchers,
  );
  sources.gauge(
    'hexkeep_watch_lag_revisions',
    'How many revisions the slowest watcher is behind.',
    greatest((watcher) => watcher.feed.lastRevision + 1 - watcher.position),
  );
  sources.gauge(
    'hexkeep_watch_lag_seconds',
    'How long the slowest watcher has been behind a revision that an earlier scrape saw. It is a lower bound of the lag.',
    greatest(lagSeconds),
  );
}
