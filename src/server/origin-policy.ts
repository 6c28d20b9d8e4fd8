// What web pages may do with the HTTP endpoints: etcd's --cors and --host-whitelist, and the dashboard's writes.

import type { NodeConfig } from '../config.js';
import { plain } from '../net/listener/exchange.js';
import type { HttpRequest, HttpResponse, HttpRoutes } from '../rpc/handlers.js';
import type { Logger } from '../runtime/ports.js';
import {
  ALL_PAGES,
  hostnameOf,
  isAddress,
  isLoopback,
  isPrivate,
  LOOPBACK_PAGES,
  PRIVATE_HOSTS,
} from './local-pages.js';

export type PageSettings = Pick<NodeConfig, 'corsOrigins' | 'hostWhitelist' | 'advertiseClientUrls'>;

interface Policy {
  readonly origins: readonly string[];
  /** The Host headers that any request without TLS may have. Undefined accepts all. */
  readonly hosts: readonly string[] | undefined;
  /** The names that the operator has given this member. No other site controls them. */
  readonly ownNames: ReadonlySet<string>;
}

const FORBIDDEN = 403;
const MISDIRECTED = 421;
const UNKNOWN_HOST =
  'the Host header of this request is not recognized. To prevent DNS rebinding attacks (CVE-2018-5702), this server accepts only the host names in --host-whitelist: add yours, or use TLS\n';

const unknownPage = (origin: string): string =>
  `this server refuses the web pages of other sites. If you trust ${origin}, add it to --cors: run "kvctl cluster up --cors=${origin}", start kvd with --cors=${LOOPBACK_PAGES},${origin}, or list it in the option "cors" of an embedded cluster\n`;

/** The refusal suggests a command, so it repeats only an origin that means nothing to a shell. */
const printable = (origin: string): string => (/^[\w.:/-]{1,300}$/.test(origin) ? origin : 'ORIGIN');

function acceptsHost({ isPlaintextHttp1, headers }: HttpRequest, { hosts }: Policy): boolean {
  // Over TLS the certificate prevents DNS rebinding, and browsers use HTTP/2 only over TLS.
  if (hosts === undefined || isPlaintextHttp1 !== true) return true;
  const name = hostnameOf(headers['host'] ?? '');
  return hosts.includes(name) || (hosts.includes(PRIVATE_HOSTS) && isPrivate(name));
}

function allowsOrigin(origin: string, allowed: readonly string[]): boolean {
  if (allowed.includes(origin.toLowerCase())) return true;
  const host = /^[^/]+:\/\/([^/@]+)$/.exec(origin)?.[1];
  return host !== undefined && allowed.includes(LOOPBACK_PAGES) && isLoopback(hostnameOf(host));
}

/**
 * Whether no other site can have pointed the request's host at this server, which is DNS rebinding. A private name is not
 * enough, because the local network resolves it.
 */
function hasOwnName({ headers }: HttpRequest, { ownNames }: Policy): boolean {
  const name = hostnameOf(headers['host'] ?? '');
  return isAddress(name) || isLoopback(name) || ownNames.has(name);
}

/**
 * Whether the browser has used TLS, whose certificate prevents rebinding. A proxy may end TLS, and may also forward a
 * request without TLS over TLS or HTTP/2. A page cannot set Sec-Fetch-Site, and it can send X-Forwarded-Proto to another
 * origin only after a preflight, which is refused.
 */
function hasUsedTls({ isPlaintextHttp1, headers }: HttpRequest, origin: string): boolean {
  if (origin.startsWith('http://')) return false;
  if (isPlaintextHttp1 !== true) return true;
  return headers['sec-fetch-site'] !== undefined || headers['x-forwarded-proto'] === 'https';
}

/** Whether this server has served the page, as it does the dashboard. */
const isOwnPage = (request: HttpRequest, origin: string, policy: Policy): boolean =>
  isSameOrigin(request) && (hasOwnName(request, policy) || hasUsedTls(request, origin));

const isRead = ({ method }: HttpRequest): boolean => method === 'GET' || method === 'HEAD';

/**
 * Whether a browser has sent the request without TLS. It sends Sec-Fetch-Site whenever it uses TLS. Every browser has
 * "Gecko" in its name and asks for a language; the `fetch` of Node.js and Deno asks for `*`.
 */
const isPlaintextBrowser = ({ isPlaintextHttp1, headers }: HttpRequest): boolean =>
  isPlaintextHttp1 === true &&
  headers['sec-fetch-site'] === undefined &&
  ((headers['user-agent'] ?? '').includes('Gecko') || (headers['accept-language'] ?? '*') !== '*');

/**
 * Returns the origin of the page that has sent the request, if that page is not allowed. CORS headers only hide a
 * response, and a page needs no preflight for a POST of plain text or a WebSocket. Browsers send Origin with both, and
 * with every other request that can write or return keys. They omit it when a page reads its own origin, which after
 * rebinding has this server's metrics.
 */
function strangerIn(request: HttpRequest, policy: Policy): string | undefined {
  const { origin, host } = request.headers;
  if (origin !== undefined)
    return allowsOrigin(origin, policy.origins) || isOwnPage(request, origin, policy) ? undefined : origin;
  if (!isPlaintextBrowser(request) || hasOwnName(request, policy)) return undefined;
  return allowsOrigin(`http://${host}`, policy.origins) ? undefined : `http://${host}`;
}

/**
 * Routes allow every origin. This narrows a response to the request's origin if it is allowed, and otherwise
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

function policyOf(settings: PageSettings, checksHost: boolean): Policy {
  const { corsOrigins = [LOOPBACK_PAGES], hostWhitelist, advertiseClientUrls } = settings;
  const advertised = advertiseClientUrls.flatMap((url) => /^https?:\/\/([^/]+)/.exec(url)?.[1] ?? []).map(hostnameOf);
  const listed = (hostWhitelist ?? []).filter((name) => name !== PRIVATE_HOSTS);
  return {
    origins: corsOrigins,
    hosts: checksHost ? hostWhitelist : undefined,
    ownNames: new Set([...advertised, ...listed]),
  };
}

/** Refuses the pages of other sites. As in etcd, --host-whitelist does not restrict the programs that call `probes`. */
export function withOriginPolicy(
  routes: HttpRoutes,
  settings: PageSettings,
  logger: Pick<Logger, 'warn'>,
  purpose: 'clients' | 'probes' = 'clients',
): HttpRoutes {
  const policy = policyOf(settings, purpose === 'clients');
  const allowsAll = policy.origins.includes(ALL_PAGES);
  // A browser hides the refusal from the page's developer. Only the first of each kind is logged, so that no page can
  // fill the log.
  const loggedStatuses = new Set<number>();
  const refuse = async ({ headers: { origin, host } }: HttpRequest, refusal: HttpResponse): Promise<HttpResponse> => {
    if (!loggedStatuses.has(refusal.status))
      logger.warn({ origin, host, reason: String(refusal.body).trim() }, 'refused an HTTP request');
    loggedStatuses.add(refusal.status);
    return refusal;
  };
  return new Map(
    [...routes].map(([path, route]) => [
      path,
      (request: HttpRequest): Promise<HttpResponse> => {
        if (!acceptsHost(request, policy)) return refuse(request, plain(MISDIRECTED, UNKNOWN_HOST));
        const { origin } = request.headers;
        // A browser may keep the response to a GET, and give it to a page later, so only that needs narrowing for programs.
        if (allowsAll || (origin === undefined && !isRead(request))) return route(request);
        const stranger = strangerIn(request, policy);
        if (stranger !== undefined) return refuse(request, plain(FORBIDDEN, unknownPage(printable(stranger))));
        return route(request).then((response) => restrict(response, origin, policy.origins));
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
