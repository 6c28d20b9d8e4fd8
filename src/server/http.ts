// Plain HTTP on the client port: /health, /version, /metrics, and the probes.

import { AlarmType } from '../../proto/gen/rpc.js';
import { STARTING } from '../errors/waiting-reasons.js';
import { errors } from '../errors.js';
import { activeAlarms } from '../kv/alarms.js';
import { plain } from '../net/listener/exchange.js';
import type { HttpRequest, HttpResponse, HttpRoutes } from '../rpc/handlers.js';
import { clusterVersionOf, reportedBy } from '../version.js';
import type { Api } from './api.js';
import { CORS } from './gateway/over-http.js';
import { namePartitions } from './health.js';
import { isLearnerHere } from './interceptor.js';

/** The part of observability/ that these endpoints need. */
export interface MetricsText {
  readonly contentType: string;
  text(): Promise<string>;
  healthChecked(healthy: boolean): void;
}

/** Returns the reason why this member is unhealthy, or undefined if it is healthy. */
async function problem({ services, health }: Api, request: HttpRequest): Promise<string | undefined> {
  const excluded = new Set(request.query.getAll('exclude').map((name) => name.toUpperCase()));
  const hasNoSpace = activeAlarms(services).some(({ alarm }) => alarm === AlarmType.NOSPACE);
  if (hasNoSpace && !excluded.has('NOSPACE')) return 'ALARM NOSPACE';
  if (health.isCorrupt && !excluded.has('CORRUPT')) return 'ALARM CORRUPT';
  if (request.query.get('serializable') === 'true') return undefined;
  const outage = await health.outage();
  if (outage === undefined) return undefined;
  if (!outage.isLeaderless) return `RANGE ERROR:${outage.message}`;
  return outage.partitions.length === 0 ? 'RAFT NO LEADER' : `RAFT NO LEADER: ${namePartitions(outage.partitions)}`;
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
// `?verbose` lists the checks that passed, and `?exclude=NAME` skips a check.

/** Throws or rejects with the reason if the check fails. */
type Check = () => unknown;
type Checks = Readonly<Record<string, Check>>;

/** Runs all named checks, even after a failure, so that the response lists every problem. */
async function runChecks(checks: Checks, names: readonly string[]): Promise<{ isWell: boolean; text: string }> {
  const failures = await Promise.all(
    names.map(async (name) => {
      try {
        await checks[name]?.();
        return undefined;
      } catch (error) {
        return (error as Error).message;
      }
    }),
  );
  const text = names.map((name, i) =>
    failures[i] === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failures[i]}\n`,
  );
  return { isWell: failures.every((failure) => failure === undefined), text: text.join('') };
}

async function answer(checks: Checks, names: readonly string[], { query }: HttpRequest): Promise<HttpResponse> {
  const { isWell, text } = await runChecks(checks, names);
  return isWell ? plain(200, `${query.has('verbose') ? text : ''}ok\n`) : plain(503, `${text}\n`);
}

function routesOf(root: string, checks: Checks): HttpRoutes {
  const all = Object.keys(checks);
  return new Map([
    [
      root,
      // Excluding an unknown check is allowed, because it may exist in a later release.
      (request) => {
        const excluded = request.query.getAll('exclude');
        return answer(
          checks,
          all.filter((name) => !excluded.includes(name)),
          request,
        );
      },
    ],
    ...all.map((name) => [`${root}/${name}`, (request: HttpRequest) => answer(checks, [name], request)] as const),
  ]);
}

function createProbes({ services, health }: Api): HttpRoutes {
  // The state is in memory, so a member that can respond can also serve a serializable read.
  const serializableRead = (): void => {};
  const ready: Checks = {
    data_corruption: () => {
      if (health.isCorrupt) throw new Error('alarm activated: CORRUPT');
    },
    serializable_read: async () => {
      await health.waitBrieflyForJoin();
      if (!health.hasJoined) throw new Error(STARTING);
    },
    linearizable_read: async () => {
      const reason = await health.unreadiness();
      if (reason !== undefined) throw new Error(reason);
    },
    non_learner: () => {
      if (isLearnerHere(services)) throw errors.learnerUnsupported();
    },
  };
  return new Map([...routesOf('/livez', { serializable_read: serializableRead }), ...routesOf('/readyz', ready)]);
}

/** The body of /version. From etcd 3.6 on, it includes the storage version. */
function versions(release: string): Readonly<Record<string, string>> {
  const cluster = clusterVersionOf(release);
  const both = { etcdserver: release, etcdcluster: cluster };
  return Number(release.split('.')[1]) < 6 ? both : { ...both, storage: cluster };
}

export function createHttpRoutes(api: Api, metrics: MetricsText): HttpRoutes {
  const { services, interceptor } = api;
  const health: Route = async (request) => {
    const reason = await problem(api, request);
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
    ...createProbes(api),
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
