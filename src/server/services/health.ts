// grpc.health.v1.Health: the server is serving while /readyz would pass.

import { HealthService, ServingStatus } from '../../../proto/gen/health.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { sleep } from '../../runtime/sleep.js';
import type { Api } from '../api.js';

type Watcher = (status: ServingStatus) => void;

export function createHealthMethods({ interceptor, serving, services }: Api): RpcMethod[] {
  const status = async (): Promise<ServingStatus> =>
    (await serving.isReady()) ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;

  const watchers = new Set<Watcher>();
  let isPolling = false;
  /** One polling loop serves all health watches, and stops when none is left. */
  const poll = async (): Promise<void> => {
    isPolling = true;
    for (;;) {
      await sleep(services.runtime.timers, limits.healthWatchIntervalMs);
      if (watchers.size === 0) break;
      const now = await status();
      for (const watcher of watchers) watcher(now);
    }
    isPolling = false;
  };

  return [
    interceptor.unary(HealthService.check, async (request) => {
      if (request.service !== '') throw errors.unknownHealthService();
      return { status: await status() };
    }),
    interceptor.serverStream(HealthService.watch, (request, out, context) => {
      if (request.service !== '') return void out.send({ status: ServingStatus.SERVICE_UNKNOWN });
      let sent: ServingStatus | undefined;
      const watcher: Watcher = (now) => {
        if (now !== sent && watchers.has(watcher)) out.send({ status: now });
        sent = now;
      };
      watchers.add(watcher);
      context.onCancel(() => watchers.delete(watcher));
      void status().then(watcher);
      if (!isPolling) void poll();
    }),
  ];
}
