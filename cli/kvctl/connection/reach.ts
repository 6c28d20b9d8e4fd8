// Probes an endpoint over HTTP to explain a failed request, for which gRPC reports only a timeout.

import * as http from 'node:http';
import { connect } from 'node:net';
import { parseEndpoint } from '../../../src/client/connection/endpoints.js';
import { createSecurer } from '../../../src/client/connection/tls.js';
import type { TlsOptions } from '../../../src/client/index.js';
import { socketHostOf } from '../../../src/config.js';
import { REPAIRING, UPGRADING, WAITING_FOR_READS, WAITING_FOR_SPACE } from '../../../src/errors/waiting-reasons.js';
import { errors, explainTlsError } from '../../../src/errors.js';
import { ADDRESS_TIMEOUT_MS, lookupBothFamilies } from '../../../src/net/lookup.js';
import { groupText, listText } from '../../../src/observability/doctor/wording.js';

/** Timeout of one probe. It adds to the run time of a command that has already failed. */
export const PROBE_TIMEOUT_MS = 1_000;
/** A member needs a second or two for `/health` and `/metrics` if a remote partition does not respond. */
const LEADERS_TIMEOUT_MS = 3_000;
const RESPONSE_BYTES_MAX = 10_000;
const METRICS_BYTES_MAX = 64 * 2 ** 20;
/** The content type of a TLS alert record, with which a TLS server responds to plaintext. */
const TLS_ALERT = 0x15;

const NO_SERVER = 'not an etcd or Hexkeep server; check the port';
export const HAS_ALARM = 'the server is running, but an alarm is active: check "kvctl alarm list"';
const LOADING = 'the server is a standby that has not loaded its source yet: check "kvctl standby status"';
const NO_CLUSTER = 'the server is running but belongs to no cluster yet: its log says what it is waiting for';

const CONNECTION: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused: nothing listens there',
  ENOENT: 'there is no such socket file',
  ENOTFOUND: 'unknown host',
  EAI_AGAIN: 'DNS lookup failed: the name server does not respond',
  EHOSTUNREACH: 'no route to that host',
  ENETUNREACH: 'no route to that network',
  ETIMEDOUT: 'the host does not respond',
  ECONNRESET: `connection reset: ${NO_SERVER}`,
};
const TLS_REQUIRED = 'the server requires TLS: write https:// before the address';
const FLAGS = { ca: '--cacert', own: '--cert and --key' };
const FORBIDDEN = 403;
const NOT_FOUND = 404;

interface HttpResult {
  readonly status: number | undefined;
  readonly body: string;
}

type HttpGet = (path: string) => Promise<HttpResult>;

function failureText(error: NodeJS.ErrnoException & { readonly rawPacket?: Buffer }): string {
  const { code = '', message, rawPacket } = error;
  if (rawPacket !== undefined) return rawPacket[0] === TLS_ALERT ? TLS_REQUIRED : NO_SERVER;
  return explainTlsError(message, FLAGS) ?? CONNECTION[code] ?? message.trim();
}

/**
 * Returns a function that sends an HTTP GET for a path to `address`. It rejects with an Error whose message explains
 * the failure.
 */
export function httpGetter(
  address: string,
  tls: TlsOptions | undefined,
  bodyBytesMax = RESPONSE_BYTES_MAX,
  timeoutMs = PROBE_TIMEOUT_MS,
): HttpGet {
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  const socketPath = address.startsWith('unix:') ? address.slice('unix:'.length) : undefined;
  // A short probe leaves time for a second address.
  const autoSelectFamilyAttemptTimeout = Math.min(ADDRESS_TIMEOUT_MS, Math.ceil(timeoutMs / 2));
  const tcp = { host, port: Number(port), lookup: lookupBothFamilies, autoSelectFamilyAttemptTimeout };
  const target = socketPath === undefined ? tcp : { path: socketPath };
  const name = socketPath === undefined ? host : socketHostOf(socketPath);
  return (path) =>
    new Promise((resolve, reject) => {
      let connected = false;
      const signal = AbortSignal.timeout(timeoutMs);
      const fail = (error: Error): void => {
        const late = connected
          ? 'the server accepts connections but does not respond: it hangs, is overloaded, or is not an etcd or Hexkeep server'
          : 'the host does not respond';
        reject(new Error(signal.aborted ? late : failureText(error)));
      };
      const secure = tls && createSecurer(tls, tls.serverName ?? name, ['http/1.1']);
      const createConnection: http.RequestOptions['createConnection'] = (_, onOpen) => {
        const socket = connect({ ...target, signal }).on('error', fail);
        socket.once('connect', () => {
          connected = true;
          secure?.(socket).then((verified) => onOpen(null, verified), fail);
        });
        // Node.js would discard a connected socket on which another kind of server has already sent its greeting.
        return secure === undefined ? socket : undefined;
      };
      const request = http.get({ host: name, port, path, signal, createConnection });
      request.on('error', fail);
      request.on('response', (response) => {
        let body = '';
        response.on('error', fail);
        response.on('data', (chunk: Buffer) => {
          body += chunk.toString('latin1');
          if (body.length > bodyBytesMax) response.destroy();
        });
        response.on('close', () => resolve({ status: response.statusCode, body }));
      });
    });
}

/** Returns what is wrong with an endpoint, or undefined if it responds and reports itself healthy. */
export async function diagnoseEndpoint(endpoint: string, tls: TlsOptions | undefined): Promise<string | undefined> {
  const { address, tls: used } = parseEndpoint(endpoint, tls);
  const get = httpGetter(address, used);
  try {
    const version = await get('/version');
    if (/to an HTTPS server/.test(version.body)) return TLS_REQUIRED;
    if (version.status === FORBIDDEN) return version.body.trim();
    const hasVersion = version.body.includes('"etcdserver"');
    if (!hasVersion && version.status !== NOT_FOUND) return NO_SERVER;
    // A cluster that has switched over responds at once, and its own error explains that.
    const { body } = await httpGetter(
      address,
      used,
      RESPONSE_BYTES_MAX,
      LEADERS_TIMEOUT_MS,
    )('/health?exclude=SWITCHOVER');
    const isUnhealthy = /"health":\s*"false"/.test(body);
    if (!isUnhealthy) return hasVersion ? undefined : NO_SERVER;
    const reason = /"reason":\s*"([^"]+)"/.exec(body)?.[1];
    if (reason?.startsWith('ALARM ') === true) return HAS_ALARM;
    if (reason?.endsWith(errors.standbyLoading().message) === true) return LOADING;
    // A node that waits for a cluster, a repair or disk space serves only the probes.
    if (!hasVersion)
      return (
        [REPAIRING, UPGRADING, WAITING_FOR_READS, WAITING_FOR_SPACE].find((known) => known === reason) ?? NO_CLUSTER
      );
    return `the server is running but unhealthy${reason === undefined ? '' : ` (${reason})`}: check that a quorum of members is running`;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Requests `/metrics` from a client endpoint. */
export function fetchMetrics(
  endpoint: string,
  given: TlsOptions | undefined,
  timeoutMs = LEADERS_TIMEOUT_MS,
): ReturnType<HttpGet> {
  const { address, tls } = parseEndpoint(endpoint, given);
  return httpGetter(address, tls, METRICS_BYTES_MAX, timeoutMs)('/metrics');
}

/**
 * Explains a timeout at an endpoint in which `diagnoseEndpoint` finds no fault. `/health` ignores the partitions that
 * placement rules keep in other regions, so only the metrics show whether all have a leader.
 */
export async function explainTimeout(endpoint: string, tls: TlsOptions | undefined): Promise<string> {
  const metrics = (await fetchMetrics(endpoint, tls).catch(() => undefined))?.body ?? '';
  if (/^etcd_server_has_leader(\{.*\})? 1$/m.test(metrics))
    return 'the server is healthy but did not respond in time; raise --command-timeout';
  const leaderless = Array.from(metrics.matchAll(/^hexkeep_group_has_leader\{.*\bgroup="(\d+)".*\} 0$/gm), ([, id]) =>
    groupText(Number(id)),
  );
  return leaderless.length > 0
    ? `the server is running, but finds no leader of ${listText(leaderless)}: run "kvctl doctor"`
    : 'the server is running but did not respond in time; run "kvctl doctor", or raise --command-timeout';
}
