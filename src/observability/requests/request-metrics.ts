// Counters of the slow-request log and of trace export.

import type { Tracer } from '../../rpc/tracer.js';
import type { Sources } from '../sources.js';
import type { SlowRequestLog } from './slow-request-log.js';

export interface RequestCounters {
  readonly slowRequests?: Pick<SlowRequestLog, 'count' | 'slowApplies'> | undefined;
  /** Undefined unless tracing is enabled. */
  readonly tracer?: Pick<Tracer, 'exported' | 'dropped'> | undefined;
}

export function addRequestMetrics(sources: Sources, { slowRequests, tracer }: RequestCounters): void {
  sources.counter(
    'hexkeep_slow_requests_total',
    'Slow requests, including those that the rate limit kept out of the log.',
    () => slowRequests?.count ?? 0,
  );
  sources.counter(
    'etcd_server_slow_apply_total',
    'Requests that exceeded --warning-apply-duration.',
    () => slowRequests?.slowApplies ?? 0,
  );
  sources.counter(
    'hexkeep_trace_spans_exported_total',
    'Spans that the collector accepted.',
    () => tracer?.exported ?? 0,
  );
  sources.counter(
    'hexkeep_trace_spans_dropped_total',
    'Spans that were lost because the collector was unreachable or too slow, or rejected them.',
    () => tracer?.dropped ?? 0,
  );
}
