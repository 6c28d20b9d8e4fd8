// What web pages may do with the HTTP endpoints: etcd's --cors and --host-whitelist, and the dashboard's writes.

import type { NodeConfig } from '../config.js';
import { plain } from '../net/listener/exchange.js';
import type { HttpRequest, HttpResponse, HttpRoutes } from '../rpc/handlers.js';
import type { Logger } from '../runtime/ports.js';
import { hostnameOf, isAddress, isLoopback, isPrivate, LOOPBACK_PAGES, PRIVATE_HOSTS } from './local-pages.js';

type Policy = Pick<NodeConfig, 'corsOrigins' | 'hostWhitelist'>;

const FORBIDDEN = 403;
const MISDIRECTED = 421;
const UNKNOWN_HOST =
  'the Host header of this request is not recognized. To prevent DNS rebinding attacks (CVE-2018-5702), this server accepts only the host names in --host-whitelist: add yours, or use TLS\n';

const unknownPage = (origin: string): string =>
  `this server refuses the web pages of other sites. If you trust ${origin}, add it to --cors: run "kvctl cluster up --cors=${origin}", start kvd with --cors=${LOOPBACK_PAGES},${origin}, or list it in the option "cors" of an embedded cluster\n`;

/** The refusal suggests a command, so it repeats only an origin that means nothing to a shell. */
const printable = (origin: string): string => (/^[\w.:/-]{1,300}$/.test(origin) ? origin : 'ORIGIN');

function acceptsHost({ isPlaintextHttp1, headers }: HttpRequest, { hostWhitelist }: Policy): boolean {
  // Over TLS the certificate prevents DNS rebinding, and browsers use HTTP/2 only over TLS.
  if (hostWhitelist === undefined || isPlaintextHttp1 !== true) return true;
  const name = hostnameOf(headers['host'] ?? '');
  return hostWhitelist.includes(name) || (hostWhitelist.includes(PRIVATE_HOSTS) && isPrivate(name));
}

function allowsOrigin(origin: string, allowed: readonly string[]): boolean {
  if (allowed.includes(origin.toLowerCase())) return true;
  const host = /^[^/]+:\/\/([^/@]+)$/.exec(origin)?.[1];
  return host !== undefined && allowed.includes(LOOPBACK_PAGES) && isLoopback(hostnameOf(host));
}

/**
 * Whether this server has served the page, as it does the dashboard. After DNS rebinding another site's page has the
 * server's origin too, so a name counts only with TLS or if it is listed. A private name is not enough, because the
 * local network resolves it.
 */
function isOwnPage(request: HttpRequest, { hostWhitelist = [] }: Policy): boolean {
  const name = hostnameOf(request.headers['host'] ?? '');
  const isListed = name !== PRIVATE_HOSTS && hostWhitelist.includes(name);
  return isSameOrigin(request) && (request.isPlaintextHttp1 !== true || isAddress(name) || isListed);
}

/**
 * CORS headers only hide a response, and a page needs no preflight for a POST of plain text or a WebSocket. Browsers send
 * Origin with both, and with every other request that can write or return keys.
 */
function refusalOf(request: HttpRequest, policy: Policy): HttpResponse | undefined {
  if (!acceptsHost(request, policy)) return plain(MISDIRECTED, UNKNOWN_HOST);
  const { corsOrigins = [] } = policy;
  const { origin } = request.headers;
  if (origin === undefined || !corsOrigins.includes(LOOPBACK_PAGES)) return undefined;
  if (allowsOrigin(origin, corsOrigins) || isOwnPage(request, policy)) return undefined;
  return plain(FORBIDDEN, unknownPage(printable(origin)));
}

/**
 * By default, routes allow every origin. This narrows a response to the request's origin if it is allowed, and otherwise
 * to none.
 */
function restrict(response: HttpResponse, origin: string | undefined, allowed: readonly string[]): HttpResponse {
  const headers = Object.entries(response.headers);
  const narrowed =
    origin !== undefined && allowsOrigin(origin, allowed)
      ? headers.map(([name, value]) => [name, name === 'access-control-allow-origin' ? origin : value] as const)
      : headers.filter(([name]) => !name.startsWith('access-control-'));
  const { vary } = response.headers;
  return { ...response, headers: { ...Object.fromEntries(narrowed), vary: vary ? `${vary}, origin` : 'origin' } };
}

/** Without either list, returns the routes unchanged. */
export function withOriginPolicy(routes: HttpRoutes, policy: Policy, logger: Pick<Logger, 'warn'>): HttpRoutes {
  const { corsOrigins, hostWhitelist } = policy;
  if (corsOrigins === undefined && hostWhitelist === undefined) return routes;
  // A browser hides the refusal from the page's developer. Only the first of each kind is logged, so that no page can
  // fill the log.
  const loggedStatuses = new Set<number>();
  const refuse = ({ headers: { origin, host } }: HttpRequest, refusal: HttpResponse): HttpResponse => {
    if (!loggedStatuses.has(refusal.status))
      logger.warn({ origin, host, reason: String(refusal.body).trim() }, 'refused an HTTP request');
    loggedStatuses.add(refusal.status);
    return refusal;
  };
  return new Map(
    [...routes].map(([path, route]) => [
      path,
      async (request: HttpRequest): Promise<HttpResponse> => {
        const refusal = refusalOf(request, policy);
        if (refusal !== undefined) return refuse(request, refusal);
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
