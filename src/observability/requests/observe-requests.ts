// Creates a node's slow-request log and, if tracing is enabled, the spans of its client requests.

import type { Tracer } from '../../rpc/tracer.js';
import type { Runtime } from '../../runtime/ports.js';
import type { RequestObserver } from '../../server/request-observer.js';
import { RequestSpans } from '../tracing/request-spans.js';
import type { TimedGroup } from './request-facts.js';
import { SlowRequestLog, type SlowThresholds } from './slow-request-log.js';

export interface RequestObservation {
  /** Default: etcd's, 300 ms for a request and 100 ms for applying it. */
  readonly slowThresholds?: SlowThresholds | undefined;
  /** Enables tracing. The caller must close it after the node has stopped. @internal */
  readonly tracer?: Tracer | undefined;
}

export function observeRequests(
  runtime: Pick<Runtime, 'clock' | 'logger'>,
  groups: Iterable<TimedGroup & { readonly id: number }>,
  { slowThresholds, tracer }: RequestObservation,
): { readonly slow: SlowRequestLog; readonly observers: readonly RequestObserver[] } {
  const byId = new Map([...groups].map((group) => [group.id, group]));
  const groupOf = (id: number): TimedGroup | undefined => byId.get(id);
  const slow = new SlowRequestLog(runtime, groupOf, slowThresholds);
  return { slow, observers: tracer === undefined ? [slow] : [slow, new RequestSpans(tracer, groupOf)] };
}
