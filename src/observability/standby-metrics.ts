// The metrics of a standby cluster.

import type { NodeServices } from '../kv/node-services.js';
import type { Sources } from './sources.js';

export interface StandbyLag {
  /** Undefined unless this member is the one that copies the source. */
  readonly lag: { readonly ms: number; readonly revisions: number } | undefined;
}

export function addStandbyMetrics(
  sources: Sources,
  { router }: Pick<NodeServices, 'router'>,
  standby: StandbyLag,
): void {
  sources.gauge('hexkeep_standby', 'Whether the cluster is a standby that has not been promoted.', () =>
    Number(router.system.store.standby.isReadOnly),
  );
  sources.gauge(
    'hexkeep_standby_lag_seconds',
    "Time since the standby last had all of its source's changes. Only the leader reports it; other members report 0.",
    () => (standby.lag?.ms ?? 0) / 1_000,
  );
  sources.gauge(
    'hexkeep_standby_lag_revisions',
    'How far the standby is behind the newest revision that its source has reported. Only the leader reports it.',
    () => standby.lag?.revisions ?? 0,
  );
}
