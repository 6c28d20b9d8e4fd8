// Responds to OPTIONS requests: the CORS preflights of browsers, and the default health checks of HAProxy.

import { STARTING } from '../errors/waiting-reasons.js';
import { OPTIONS_OF_ANY_PATH, plain } from '../net/listener/exchange.js';
import type { HttpResponse, HttpRoutes } from '../rpc/handlers.js';
import { CORS } from './gateway/over-http.js';
import type { Health } from './health.js';

/**
 * As in etcd, the response is 200 for every path, whatever the member's health. A member that has not joined responds
 * with 503, because etcd would not respond yet.
 */
export function createOptionsRoute(health: Pick<Health, 'hasJoined'>): HttpRoutes {
  const respond = async (): Promise<HttpResponse> =>
    health.hasJoined ? { status: 200, headers: CORS, body: '' } : plain(503, `${STARTING}\n`);
  return new Map([[OPTIONS_OF_ANY_PATH, respond]]);
}
