// The metrics of a standby cluster.

import type { NodeServices } from '../kv/node-services.js';
import type { Sources } from './sources.js';

export interface StandbyLag {
  /** Undefined unless this member is the one that copies the source. */
  readonly health:
    | {
        readonly lag: { readonly ms: number; readonly revisions: number };
        readonly problem: string;
        readonly obstacle: string;
        readonly conflict: string;
      }
    | undefined;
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
    () => (standby.health?.lag.ms ?? 0) / 1_000,
  );
  sources.gauge(
    'hexkeep_standby_lag_revisions',
    'How far the standby is behind the newest revision that its source has reported. Only the leader reports it.',
    () => standby.health?.lag.revisions ?? 0,
  );
  sources.gauge(
    'hexkeep_standby_unusable',
    'Whether the standby cannot take over until an operator acts. Only the leader reports it.',
    () => Number((standby.health?.obstacle ?? '') !== ''),
  );
  sources.gauge(
    'hexkeep_failover_conflict',
    'Whether this cluster and another one of its pair both accept writes. Only the leader reports it.',
    () => Number((standby.health?.conflict ?? '') !== ''),
  );
  sources.gauge(
    'hexkeep_failover_epoch',
    'The number of the newest promotion that the cluster knows of.',
    () => router.system.store.standby.failover.epoch,
  );
}
