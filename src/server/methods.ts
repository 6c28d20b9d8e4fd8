// The method table of the client port.

import type { CallObserver, RpcMethod } from '../rpc/handlers.js';
import type { MemoryBudget } from '../rpc/memory-budget.js';
import type { Api } from './api.js';
import { createPipelineGate } from './memory/gate.js';
import { Metering } from './memory/metering.js';
import { createPipelineMethod } from './pipeline.js';
import { createAuthMethods } from './services/auth.js';
import { createChangeMethods } from './services/changes.js';
import { createClusterMethods } from './services/cluster.js';
import { createDescribeMethods } from './services/describe.js';
import { createDiagnosticsMethods } from './services/diagnostics.js';
import { createElectionMethods } from './services/election.js';
import { createHealthMethods } from './services/health.js';
import { createKvMethods } from './services/kv.js';
import { createLeaseMethods } from './services/lease.js';
import { createLimitMethods } from './services/limits.js';
import { createLockMethods } from './services/lock.js';
import { createMaintenanceMethods } from './services/maintenance.js';
import { createPartitionMethods } from './services/partitions.js';
import { createPlacementMethods } from './services/placement.js';
import { createReflectionMethods } from './services/reflection.js';
import { createRoutingMethods } from './services/routing.js';
import { createSessionMethods } from './services/sessions.js';
import { createStandbyMethods } from './services/standby.js';
import { createTimeMethods } from './services/time.js';
import { createUpgradeMethods } from './services/upgrade.js';
import { createUsageMethods } from './services/usage.js';
import { createWatchMethods } from './services/watch.js';

/**
 * Creates every RPC that a node serves to clients. `observer` is notified of pipelined calls, which the listener does
 * not see. Calls are charged to `budget`; without it they are not metered.
 */
export function createMethods(api: Api, observer?: CallObserver, budget?: MemoryBudget): RpcMethod[] {
  api.interceptor.metering = budget && new Metering(api, budget);
  const methods = [
    ...createKvMethods(api),
    ...createWatchMethods(api),
    ...createLeaseMethods(api),
    ...createSessionMethods(api),
    ...createClusterMethods(api),
    ...createMaintenanceMethods(api),
    ...createChangeMethods(api),
    ...createTimeMethods(api),
    ...createStandbyMethods(api),
    ...createUpgradeMethods(api),
    ...createLockMethods(api),
    ...createElectionMethods(api),
    ...createHealthMethods(api),
    ...createAuthMethods(api),
    ...createPartitionMethods(api),
    ...createRoutingMethods(api),
    ...createPlacementMethods(api),
    ...createLimitMethods(api),
    ...createUsageMethods(api),
    ...createDiagnosticsMethods(api),
    ...createDescribeMethods(api),
    ...createReflectionMethods(api),
  ];
  const pipeline = createPipelineMethod(methods, api.services.runtime, observer);
  return [...methods, budget ? { ...pipeline, gate: createPipelineGate(budget, pipeline) } : pipeline];
}
