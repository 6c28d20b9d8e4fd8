// grpc.health.v1.Health: the server is serving while /readyz would pass. A service name is a value of its parameter `for`.

import { HealthService, ServingStatus } from '../../../proto/gen/health.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { sleep } from '../../runtime/sleep.js';
import type { Api } from '../api.js';
import type { ProbeChecks } from '../serving.js';

interface Watcher {
  readonly checks: ProbeChecks;
  notify(status: ServingStatus): void;
}

async function statusOf(checks: ProbeChecks): Promise<ServingStatus> {
  const failures = await Promise.all(Object.values(checks).map((check) => check()));
  return failures.every((failure) => failure === undefined) ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
}

export function createHealthMethods({ interceptor, serving, services }: Api): RpcMethod[] {
  const watchers = new Set<Watcher>();
  const update = async (checks: ProbeChecks): Promise<void> => {
    const now = await statusOf(checks);
    for (const watcher of watchers) if (watcher.checks === checks) watcher.notify(now);
  };

  let isPolling = false;
  /** One polling loop serves all health watches, and stops when none is left. */
  const poll = async (): Promise<void> => {
    isPolling = true;
    for (;;) {
      await sleep(services.runtime.timers, limits.healthWatchIntervalMs);
      if (watchers.size === 0) break;
      const watched = new Set(Array.from(watchers, ({ checks }) => checks));
      await Promise.all(Array.from(watched, update));
    }
    isPolling = false;
  };

  return [
    interceptor.unary(HealthService.check, async (request) => {
      const checks = serving.readinessFor.get(request.service);
      if (checks === undefined) throw errors.unknownHealthService();
      return { status: await statusOf(checks) };
    }),
    interceptor.serverStream(HealthService.watch, (request, out, context) => {
      const checks = serving.readinessFor.get(request.service);
      if (checks === undefined) return void out.send({ status: ServingStatus.SERVICE_UNKNOWN });
      let sent: ServingStatus | undefined;
      const notify = (now: ServingStatus): void => {
        if (now !== sent && watchers.has(watcher)) out.send({ status: now });
        sent = now;
      };
      const watcher: Watcher = { checks, notify };
      watchers.add(watcher);
      context.onCancel(() => watchers.delete(watcher));
      void statusOf(checks).then(notify);
      if (!isPolling) void poll();
    }),
  ];
}
