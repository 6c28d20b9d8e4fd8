// etcd's JSON gateway: serves RPCs as POST requests with JSON bodies on the client port. Streams return one line per
// message.

import type { CallObserver, HttpRequest, HttpResponse, HttpRoutes, RpcMethod } from '../../rpc/handlers.js';
import { defaultBudgetBytes, MemoryBudget } from '../../rpc/memory-budget.js';
import type { Runtime } from '../../runtime/ports.js';
import { methodNotAllowed } from '../http.js';
import { METHODS } from '../method-info.js';
import { CallSlots } from './call-slots.js';
import { GatewayCall, type GatewayMethod, type GatewayShared } from './json-call.js';
import { messagesOf } from './message-types.js';

const PREFIXES = ['/v3/', '/v3beta/'];

export interface GatewayOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Maximum size of a request in its protobuf encoding. Larger requests are rejected. */
  readonly receiveBytesMax: number;
  readonly observer?: CallObserver;
  /** Defaults to a separate budget for the gateway. */
  readonly budget?: MemoryBudget;
  /** Maximum number of concurrent calls. Default: no limit. */
  readonly callsMax?: number | undefined;
}

/** Creates routes for those of `methods` that have a gateway path. */
export function createGatewayRoutes(methods: readonly RpcMethod[], options: GatewayOptions): HttpRoutes {
  const { runtime, receiveBytesMax, observer, callsMax } = options;
  const budget = options.budget ?? new MemoryBudget(defaultBudgetBytes(undefined), runtime.timers);
  const slots = callsMax === undefined ? undefined : new CallSlots(callsMax);
  const shared: GatewayShared = { runtime, receiveBytesMax, observer, budget, slots };
  const routes = new Map<string, (request: HttpRequest) => Promise<HttpResponse>>();
  for (const method of methods) {
    let served: GatewayMethod | undefined;
    const route = async (request: HttpRequest): Promise<HttpResponse> => {
      if (request.method !== 'POST') return methodNotAllowed('POST');
      served ??= { method, ...messagesOf(method.path) };
      return GatewayCall.answer(shared, served, request);
    };
    for (const prefix of PREFIXES) {
      for (const path of METHODS.get(method.path)?.gateway ?? []) routes.set(prefix + path, route);
    }
  }
  return routes;
}
