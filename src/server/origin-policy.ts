// What web pages may do with the HTTP endpoints: etcd's --cors and --host-whitelist, and the dashboard's writes.

import type { NodeConfig } from '../config.js';
import { plain } from '../net/listener/exchange.js';
import type { HttpRequest, HttpResponse, HttpRoutes } from '../rpc/handlers.js';

const FORBIDDEN = 403;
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

/** A proxy may rewrite Host, but browsers send Sec-Fetch-Site only over TLS and to loopback addresses. */
const isSameOrigin = ({ headers: { 'sec-fetch-site': site, origin, host } }: HttpRequest): boolean =>
  site === undefined ? origin === `http://${host}` || origin === `https://${host}` : site === 'same-origin';

/** The dashboard writes through the gateway's transaction, at a path that refuses other origins whatever --cors says. */
export function dashboardWriteRoute(gateway: HttpRoutes): HttpRoutes {
  const txn = gateway.get('/v3/kv/txn');
  if (txn === undefined) return new Map();
  const route = async (request: HttpRequest): Promise<HttpResponse> =>
    isSameOrigin(request) ? txn(request) : plain(FORBIDDEN, 'the dashboard accepts writes only from its own origin\n');
  return new Map([['/ui/txn', route]]);
}
