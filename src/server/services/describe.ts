// hexkeep.v1.Server: tells clients which extensions to etcd's API this server supports, and how keys are routed.

import {
  type DescribeResponseInit,
  type RoutesResponseInit,
  ServerService,
  Standing,
} from '../../../proto/gen/hexkeep.js';
import {
  IDEMPOTENCY_CAPABILITY,
  KEEPS_ALL_HISTORY,
  PIPELINE_CAPABILITY,
  ROUTES_CAPABILITY,
} from '../../../proto/metadata.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { describePair } from '../../backup/standby/pairs.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { isSwitchedOver } from '../../mvcc/apply/corrupt-alarm.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import { VERSION } from '../../version.js';
import type { Api } from '../api.js';
import { describeHistory } from '../incarnation-check.js';
import { visibleRules } from '../quotas/visibility.js';

/** What regional clients choose a cluster by. A cluster that has only paused for a switchover is still the primary. */
function describeRole({ store }: GroupHandle): DescribeResponseInit {
  const { phase, isReadOnly, failover } = store.standby;
  const { epoch, pause, superseded, counterpart, hasServed, detached } = failover;
  const isStandby = isReadOnly && pause === undefined;
  const wasPromoted = epoch > 0 || (phase === StandbyPhase.promoted && !hasServed && !detached);
  const followedClusterId = isStandby ? counterpart?.clusterId : 0n;
  const pair = describePair(store);
  return {
    ...pair,
    // A restored cluster has the epoch of its snapshot, which clients must not take for a promotion.
    promoted: wasPromoted && !isStandby && !isSwitchedOver(store) && pair.standing !== Standing.RESTORED,
    isStandby,
    epoch,
    followedClusterId,
    superseded,
  };
}

/** Whether history is bound to fill the quota. A standby follows the compactions of its source. */
function keepsAllHistory({ config, router }: Api['services']): boolean {
  const { compactRevision, quotaBytes, standby } = router.system.store;
  const compacts = config.autoCompaction.mode !== 'off' || config.compactsBeforeQuota === true;
  return !compacts && compactRevision <= 0 && quotaBytes > 0 && !standby.isReadOnly;
}

export function createDescribeMethods({ interceptor, services }: Api): RpcMethod[] {
  const { router } = services;
  const capabilities = [IDEMPOTENCY_CAPABILITY, PIPELINE_CAPABILITY, ROUTES_CAPABILITY];
  const describe = (): DescribeResponseInit => ({
    version: VERSION,
    capabilities: keepsAllHistory(services) ? [...capabilities, KEEPS_ALL_HISTORY] : capabilities,
    region: services.config.region,
    ...describeHistory(services),
    ...describeRole(router.system),
  });
  const routes = (_request: unknown, context: CallContext): RoutesResponseInit => {
    const { slots, rules: all, placed } = router.routes.view.table;
    const rules = visibleRules(services, context, all);
    // Use `rank`, which increases with every step of a routing change. The table's version stays the same when a
    // pending change takes effect.
    const rulesVersion = router.routes.view.rank;
    const leads = router.groups.flatMap(({ leadership }, i) => (leadership.isLeader ? [i + FIRST_PARTITION] : []));
    return {
      partitions: router.groups.length,
      rules,
      rulesVersion,
      leads,
      replicas: router.groups.flatMap(({ isHere }, i) => (isHere ? [i + FIRST_PARTITION] : [])),
      slots,
      placed: visibleRules(services, context, placed),
    };
  };
  return [interceptor.unary(ServerService.describe, describe), interceptor.unary(ServerService.routes, routes)];
}
