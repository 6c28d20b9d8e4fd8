// The client and metrics listeners of a node that belongs to no cluster yet, repairs its state, or cannot reopen its
// stores. They serve only the probes: the process is alive, but not ready.

import { addressOf, type NodeConfig } from '../config.js';
import { limits } from '../limits.js';
import { plain } from '../net/listener/exchange.js';
import type { HttpRoutes, RpcListener } from '../rpc/handlers.js';
import type { Logger } from '../runtime/ports.js';
import { getOnly } from '../server/http.js';
import { withOriginPolicy } from '../server/origin-policy.js';
import type { ListenerDeps } from '../server/server.js';

const probesFor = (reason: string): HttpRoutes =>
  new Map([
    ['/livez', getOnly(async () => plain(200, 'ok\n'))],
    ['/readyz', getOnly(async () => plain(503, `${reason}\n`))],
    [
      '/health',
      // With `serializable=true` it is the liveness probe of earlier etcd releases.
      getOnly(async ({ query }) =>
        query.get('serializable') === 'true'
          ? plain(200, JSON.stringify({ health: 'true', reason: '' }))
          : plain(503, JSON.stringify({ health: 'false', reason })),
      ),
    ],
  ]);

/** Serves the probes while `wait` runs. Rejects with ConfigError if an address cannot be bound. */
export async function whileServingProbes<T>(
  config: NodeConfig,
  { createFront, logger }: Pick<ListenerDeps, 'createFront'> & { readonly logger: Logger },
  reason: string,
  wait: () => Promise<T>,
): Promise<T> {
  const { listenClientUrls, listenClientHttpUrls = [], listenMetricsUrls, clientTls: tls } = config;
  const front: RpcListener = await createFront({
    listen: [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls].map(addressOf),
    probeAddresses: listenMetricsUrls.map(addressOf),
    tls,
    logger,
    methods: [],
    http: withOriginPolicy(probesFor(reason), config, logger, 'probes'),
    receiveBytesMax: limits.requestOverheadBytes,
    // gRPC clients find no usable connection, and so use another endpoint.
    grpcAfter: new Promise(() => {}),
  });
  try {
    return await wait();
  } finally {
    await front.close(0);
  }
}
