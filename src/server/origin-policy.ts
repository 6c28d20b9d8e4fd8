// What web pages may do with the HTTP endpoints: etcd's --cors and --host-whitelist.

import type { NodeConfig } from '../config.js';
import { plain } from '../net/listener/exchange.js';
import type { HttpRequest, HttpResponse, HttpRoutes } from '../rpc/handlers.js';

const MISDIRECTED = 421;
const UNKNOWN_HOST =
  'the Host header of this request is not recognized. To prevent DNS rebinding attacks (CVE-2018-5702), this server accepts only the host names in --host-whitelist: add yours, or use TLS\n';

/** The Host header without its port, and an IPv6 address without its brackets. */
const hostnameOf = ({ headers: { host = '' } }: HttpRequest): string =>
  host.toLowerCase().replace(/^\[(.*)\](?::\d*)?$|^([^:]*):\d*$/, '$1$2');

/**
 * By default, routes allow every origin. This narrows a response to the request's origin if it is listed, and otherwise
 * to none.
 */
function restrict(response: HttpResponse, origin: string | undefined, allowed: readonly string[]): HttpResponse {
  const headers = Object.entries(response.headers);
  const narrowed =
    origin !== undefined && allowed.includes(origin.toLowerCase())
      ? headers.map(([name, value]) => [name, name === 'access-control-allow-origin' ? origin : value] as const)
      : headers.filter(([name]) => !name.startsWith('access-control-'));
  const { vary } = response.headers;
  return { ...response, headers: { ...Object.fromEntries(narrowed), vary: vary ? `${vary}, origin` : 'origin' } };
}

/** Without either list, returns the routes unchanged. */
export function withOriginPolicy(
  routes: HttpRoutes,
  { corsOrigins, hostWhitelist }: Pick<NodeConfig, 'corsOrigins' | 'hostWhitelist'>,
): HttpRoutes {
  if (corsOrigins === undefined && hostWhitelist === undefined) return routes;
  return new Map(
    [...routes].map(([path, route]) => [
      path,
      async (request: HttpRequest): Promise<HttpResponse> => {
        // Over TLS the certificate prevents DNS rebinding, and browsers use HTTP/2 only over TLS.
        if (request.isPlaintextHttp1 === true && hostWhitelist?.includes(hostnameOf(request)) === false) {
          return plain(MISDIRECTED, UNKNOWN_HOST);
        }
        const response = await route(request);
        return corsOrigins === undefined ? response : restrict(response, request.headers['origin'], corsOrigins);
      },
    ]),
  );
}
