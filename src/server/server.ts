// Starts a node's client listeners (gRPC, the JSON gateway and plain HTTP) on the configured addresses.

import { addressOf } from '../config.js';
import { acknowledgedWritesOf } from '../kv/acknowledged-writes.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import type { CallObserver, HttpRoutes, RpcListener, RpcListenerOptions, RpcMethod } from '../rpc/handlers.js';
import { defaultBudgetBytes, MemoryBudget } from '../rpc/memory-budget.js';
import type { RecordFile } from '../runtime/ports.js';
import { createApi } from './api.js';
import { Audit } from './audit/audit.js';
import { clientVersionOf } from './client-version.js';
import type { DiagnosticsSource } from './diagnostics-source.js';
import { heldRoutes } from './gateway/held-routes.js';
import { createGatewayRoutes } from './gateway/routes.js';
import { Health } from './health.js';
import { createHttpRoutes, createPageRoutes, type MetricsText } from './http.js';
import { createMethods } from './methods.js';
import { createOptionsRoute } from './options-route.js';
import { dashboardWriteRoute, withOriginPolicy } from './origin-policy.js';
import type { MessageObserver, RequestObserver } from './request-observer.js';
import type { UsageReports } from './usage-reports.js';

export interface ListenerDeps {
  readonly createFront: (options: RpcListenerOptions) => Promise<RpcListener>;
  /** Additional HTTP routes on the client port. */
  readonly pages?: HttpRoutes;
  /**
   * The audit log's file; `config.auditFilter` selects its records. The caller must close it. By default there is no
   * audit log.
   */
  readonly auditFile?: RecordFile | undefined;
  /** Serves the Usage service. The node provides it. @internal */
  readonly usage?: UsageReports;
  /** Serves the Diagnostics service. The node provides it. @internal */
  readonly diagnostics?: DiagnosticsSource;
  /** @internal */
  readonly requestObservers?: readonly RequestObserver[];
}

export interface Server {
  /** The listener that gRPC clients connect to. */
  readonly clients: RpcListener;
  /** Closes all listeners, giving calls in flight `graceMs` to finish. */
  close(graceMs: number): Promise<void>;
}

/**
 * Health endpoints and metrics are served at once; client requests wait until `health` reports that the member has
 * joined. If an address cannot be bound, closes all listeners and rejects with ConfigError.
 */
export async function startServer(
  services: NodeServices,
  metrics: MetricsText & { readonly observer: CallObserver & MessageObserver },
  { createFront, pages = new Map(), auditFile, diagnostics, usage, requestObservers = [] }: ListenerDeps,
  health = new Health(services),
): Promise<Server> {
  const { config, runtime } = services;
  const {
    clientTls: tls,
    listenClientHttpUrls = [],
    listenMetricsUrls,
    jsonGateway = true,
    callsPerConnectionMax,
  } = config;
  const receiveBytesMax = config.maxRequestBytes + limits.requestOverheadBytes;
  const { observer } = metrics;
  const audit = auditFile && new Audit(services, auditFile, config.auditFilter ?? '');
  const api = { ...createApi(services, audit, health), usage, diagnostics };
  health.onJoined(() => {
    // C8: the replicas have just caught up, so this revision covers what the member acknowledged before its restart.
    const { router, revisions } = services;
    if (revisions?.isSinglePartition === false && !router.system.store.standby.isReadOnly)
      acknowledgedWritesOf(services).addUnknownKeys(router.inUse, revisions.known);
  });
  api.interceptor.observe({
    opened: (caller) => observer.requested?.('stream', clientVersionOf(caller)),
    completed(call, { isStream, isReadOnlyTxn }) {
      const onlyReads = call.request !== undefined && isReadOnlyTxn(call.request);
      // A transport puts its own entry of the method table in the record.
      observer.timed?.(call.method as RpcMethod, call.durationMs, call.responseBytes, call.code, onlyReads);
      if (!isStream) observer.requested?.('unary', clientVersionOf(call.caller));
    },
  });
  api.interceptor.messages = observer;
  for (const one of requestObservers) api.interceptor.observe(one);
  observer.limits?.(api.interceptor.limits.refused);
  const budget = new MemoryBudget(config.memoryBudgetBytes ?? defaultBudgetBytes(runtime.memory), runtime.timers);
  observer.memory?.(budget);
  const methods = createMethods(api, observer, budget);
  const plain = new Map([...createHttpRoutes(api, metrics), ...createOptionsRoute(health)]);
  const gateway = createGatewayRoutes(methods, {
    runtime,
    receiveBytesMax,
    observer,
    budget,
    callsMax: callsPerConnectionMax,
  });
  const served = jsonGateway ? heldRoutes(new Map([...gateway, ...dashboardWriteRoute(gateway)]), health) : [];
  const routes = new Map([...plain, ...served, ...createPageRoutes(api, pages)]);
  const http = withOriginPolicy(routes, config, runtime.logger);

  const fronts: RpcListener[] = [];
  const close = async (graceMs: number): Promise<void> => {
    await Promise.all(fronts.map((front) => front.close(graceMs)));
    audit?.close();
  };
  const listen = async (urls: readonly string[], options: Omit<RpcListenerOptions, 'listen' | 'receiveBytesMax'>) => {
    const { logger } = runtime;
    const front = await createFront({ ...options, listen: urls.map(addressOf), tls, logger, receiveBytesMax, budget });
    fronts.push(front);
    return front;
  };
  try {
    const clients = await listen(config.listenClientUrls, {
      methods,
      http: listenClientHttpUrls.length === 0 ? http : new Map(),
      callsPerConnectionMax,
      keepalive: config.grpcKeepalive,
      observer,
      grpcAfter: health.hasJoined ? undefined : new Promise((resolve) => health.onJoined(resolve)),
    });
    if (listenClientHttpUrls.length > 0) await listen(listenClientHttpUrls, { methods: [], http });
    if (listenMetricsUrls.length > 0) {
      const probes = withOriginPolicy(plain, config, runtime.logger, 'probes');
      await listen(listenMetricsUrls, { methods: [], http: probes, probeAddresses: listenMetricsUrls.map(addressOf) });
    }
    return { clients, close };
  } catch (error) {
    await close(0);
    throw error;
  }
}
