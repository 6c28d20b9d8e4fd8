// Plain HTTP on the client port: /health, /version, /metrics, and the probes.

import { plain } from '../net/listener/exchange.js';
import type { HttpRequest, HttpResponse, HttpRoutes } from '../rpc/handlers.js';
import { clusterVersionOf, reportedBy } from '../version.js';
import type { Api } from './api.js';
import { CORS } from './gateway/over-http.js';
import type { ProbeChecks } from './serving.js';

/** The part of observability/ that these endpoints need. */
export interface MetricsText {
  readonly contentType: string;
  text(): Promise<string>;
  healthChecked(healthy: boolean): void;
}

const text = (status: number, body: string): HttpResponse => ({
  status,
  headers: { ...CORS, 'content-type': 'text/plain; charset=utf-8' },
  body,
});

/** The 405 response to any HTTP method other than `allow`. */
export function methodNotAllowed(allow: string): HttpResponse {
  const refused = text(405, 'Method Not Allowed\n');
  return { ...refused, headers: { ...refused.headers, allow, 'x-content-type-options': 'nosniff' } };
}

type Route = (request: HttpRequest) => Promise<HttpResponse>;

/** Refuses every method but GET and HEAD. */
export function getOnly(route: Route): Route {
  return async (request) => {
    return request.method === 'GET' || request.method === 'HEAD' ? route(request) : methodNotAllowed('GET');
  };
}

// /livez and /readyz: liveness and readiness probes, as in etcd 3.5.11 and later. Each check also has its own subpath.
// `?verbose` lists the checks that passed, and `?exclude=NAME` skips a check. `?for=PURPOSE` selects other checks.
// It is a parameter because etcd ignores unknown ones, so the same probe works for both servers.

const UNKNOWN_PURPOSE = 'the parameter "for" must be "clients" or "restart"\n';

/** Runs all named checks, even after a failure, so that the response lists every problem. */
async function runChecks(checks: ProbeChecks, names: readonly string[]): Promise<{ isWell: boolean; text: string }> {
  const failures = await Promise.all(names.map((name) => checks[name]?.()));
  const text = names.map((name, i) =>
    failures[i] === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failures[i]}\n`,
  );
  return { isWell: failures.every((failure) => failure === undefined), text: text.join('') };
}

async function answer(checks: ProbeChecks, names: readonly string[], { query }: HttpRequest): Promise<HttpResponse> {
  const { isWell, text } = await runChecks(checks, names);
  return isWell ? plain(200, `${query.has('verbose') ? text : ''}ok\n`) : plain(503, `${text}\n`);
}

/** `purposes` has the checks for each value of `for`. */
function routesOf(root: string, usual: ProbeChecks, purposes?: ReadonlyMap<string, ProbeChecks>): HttpRoutes {
  const all: Route = async (request) => {
    const checks = purposes === undefined ? usual : purposes.get(request.query.get('for') ?? '');
    // A probe with a misspelt purpose must not pass at a standby.
    if (checks === undefined) return plain(400, UNKNOWN_PURPOSE);
    // Excluding an unknown check is allowed, because it may exist in a later release.
    const excluded = request.query.getAll('exclude');
    const names = Object.keys(checks).filter((name) => !excluded.includes(name));
    return answer(checks, names, request);
  };
  const one = (name: string): [string, Route] => [`${root}/${name}`, (request) => answer(usual, [name], request)];
  return new Map([[root, all], ...Object.keys(usual).map(one)]);
}

/** The state is in memory, so a member that can respond can also serve a serializable read. */
const LIVENESS: ProbeChecks = { serializable_read: () => undefined };

/** The body of /version. From etcd 3.6 on, it includes the storage version. */
function versions(release: string): Readonly<Record<string, string>> {
  const cluster = clusterVersionOf(release);
  const both = { etcdserver: release, etcdcluster: cluster };
  return Number(release.split('.')[1]) < 6 ? both : { ...both, storage: cluster };
}

type RoutesApi = Pick<Api, 'services' | 'serving'> & { readonly interceptor: Pick<Api['interceptor'], 'http'> };

export function createHttpRoutes(api: RoutesApi, metrics: MetricsText): HttpRoutes {
  const { services, interceptor, serving } = api;
  const health: Route = async ({ query }) => {
    const excluded = new Set(query.getAll('exclude').map((name) => name.toUpperCase()));
    const reason = await serving.healthProblem(excluded, query.get('serializable') === 'true');
    metrics.healthChecked(reason === undefined);
    // A string, not a boolean: scripts compare with "true".
    const answer = { health: String(reason === undefined), reason: reason ?? '' };
    return text(reason === undefined ? 200 : 503, JSON.stringify(answer));
  };
  const version: Route = async () => ({
    status: 200,
    headers: { ...CORS, 'content-type': 'application/json' },
    body: JSON.stringify(versions(reportedBy(services.config))),
  });
  const metricsRoute: Route = async () => ({
    status: 200,
    headers: { ...CORS, 'content-type': metrics.contentType },
    body: await metrics.text(),
  });
  const routes: [path: string, route: Route][] = [
    ['/health', health],
    ...routesOf('/livez', LIVENESS),
    ...routesOf('/readyz', serving.readiness, serving.readinessFor),
    ['/version', version],
    ['/metrics', metricsRoute],
  ];
  return new Map(routes.map(([path, route]) => [path, interceptor.http(path, getOnly(route))]));
}

/**
 * Routes for static pages. They need no login, but pass through the interceptor and are audited like other requests.
 */
export const createPageRoutes = ({ interceptor }: Pick<Api, 'interceptor'>, pages: HttpRoutes): HttpRoutes =>
  new Map([...pages].map(([path, route]) => [path, interceptor.http(path, route)]));
