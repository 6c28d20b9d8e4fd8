// Gets a diagnosis from the endpoints. It asks all of them at once, because any one may hang or be cut off.

import { DiagnosticsService, type DoctorResponse } from '../../../../../proto/gen/diagnostics.js';
import { ClusterService } from '../../../../../proto/gen/rpc.js';
import type { Connection } from '../../../../../src/client/connection/connection.js';
import { Code, errors, statusOfError } from '../../../../../src/errors.js';
import { highest } from '../../../../../src/observability/doctor/evidence.js';
import { pause, startTimer } from '../../../../../src/timer.js';
import { tlsOptions } from '../../../connection/identity.js';
import { diagnoseEndpoint, fetchMetrics } from '../../../connection/reach.js';
import { errorText } from '../../../connection/rpc-error.js';
import type { Context } from '../../../context.js';
import { Exit, ExitError } from '../../../exit.js';
import { withProgress } from '../../../output/progress.js';
import { fromUtf8, inline } from '../../../text.js';
import { type EndpointTrouble, isRepairing, withEndpoints } from './endpoint-findings.js';
import { diagnoseFromMetrics } from './from-metrics.js';

/** How long the other endpoints have after the first response. */
const GRACE_MS = 500;
/** If that response reports a lost quorum. The side with the quorum may wait two seconds for the member that sent it. */
const MINORITY_GRACE_MS = 2_500;
const SCAN_WAIT_MS_MAX = 20_000;
const SCAN_POLL_MS = 250;
const NAMES_TIMEOUT_MS = 1_000;

export interface Diagnosis {
  readonly response: DoctorResponse;
  /** To the member that made the diagnosis. Undefined if none could. */
  readonly connection: Connection | undefined;
  /** Without a connection: the metrics of each endpoint that has them. */
  readonly metrics: ReadonlyMap<string, string>;
}

interface Attempt {
  readonly endpoint: string;
  readonly connection: Connection;
  response?: DoctorResponse;
  error?: unknown;
}

async function askAll(context: Context): Promise<Attempt[]> {
  const attempts: Attempt[] = [];
  for (const endpoint of await context.endpoints())
    attempts.push({ endpoint, connection: await context.connection([endpoint]) });
  const timers: { cancel(): void }[] = [];
  await new Promise<unknown>((resolve) => {
    const ask = async (attempt: Attempt): Promise<void> => {
      try {
        attempt.response = await attempt.connection.unary(DiagnosticsService.doctor, {}, 'read');
        const isMinority = attempt.response.findings.some(({ check }) => check === 'quorum-lost');
        timers.push(startTimer(isMinority ? MINORITY_GRACE_MS : GRACE_MS, () => resolve(undefined)));
      } catch (error) {
        attempt.error = error;
        if (isRefusal(error)) resolve(undefined);
      }
    };
    void Promise.all(attempts.map(ask)).then(resolve);
  });
  for (const timer of timers) timer.cancel();
  return attempts;
}

const isRefusal = (error: unknown): boolean =>
  [errors.authFailed, errors.permissionDenied, errors.userEmpty, errors.invalidAuthToken].some((kind) =>
    kind.is(error),
  );

const troubleAt = (context: Context, endpoint: string): Promise<string | undefined> =>
  diagnoseEndpoint(endpoint, tlsOptions(context.global, [endpoint]));

async function troublesAt(context: Context, attempts: readonly Attempt[]): Promise<EndpointTrouble[]> {
  const troubles = attempts.map(async ({ endpoint }) => {
    const trouble = await troubleAt(context, endpoint);
    return trouble === undefined ? [] : { endpoint, trouble };
  });
  return (await Promise.all(troubles)).flat();
}

async function metricsOf(context: Context, endpoint: string): Promise<[string, string][]> {
  const result = await fetchMetrics(endpoint, tlsOptions(context.global, [endpoint])).catch(() => undefined);
  return result?.status === 200 ? [[endpoint, result.body]] : [];
}

/** Names by hexadecimal ID. A login would need a quorum, and the member list needs none by default. */
async function memberNames(context: Context, endpoints: readonly string[]): Promise<Map<string, string>> {
  if (endpoints.length === 0) return new Map();
  const anonymous = context.forCluster({
    user: '',
    password: '',
    authJwtToken: '',
    commandTimeout: NAMES_TIMEOUT_MS,
    dialTimeout: NAMES_TIMEOUT_MS,
  });
  const connection = await anonymous.connection(endpoints);
  const { members } = await connection.unary(ClusterService.memberList, {}, 'read').catch(() => ({ members: [] }));
  return new Map(members.map(({ ID, name }) => [ID.toString(16), name]));
}

async function explainFailure(
  context: Context,
  attempts: readonly Attempt[],
  isReachable: boolean,
): Promise<ExitError> {
  const reasons = attempts.map(async ({ endpoint, error }) => {
    if (statusOfError(error).code === Code.unimplemented)
      return `${endpoint}: the server is etcd, which "kvctl doctor" cannot check`;
    const trouble = await troubleAt(context, endpoint);
    return `${endpoint}: ${trouble === undefined ? errorText(error) : fromUtf8(trouble)}`;
  });
  const text = `no member could be checked: ${(await Promise.all(reasons)).join('; ')}`;
  return new ExitError(isReachable ? Exit.error : Exit.badConnection, inline(text, process.stderr));
}

/** Asks again until the member knows what fills the store. It does not delay the news that a member is missing. */
function awaitUsage(connection: Connection, first: DoctorResponse): Promise<DoctorResponse> {
  const isWorthWaiting = ({ lacksUsage, members, membersResponding }: DoctorResponse): boolean =>
    lacksUsage && membersResponding === members;
  if (!isWorthWaiting(first)) return Promise.resolve(first);
  return withProgress('Waiting for the scan of the store', 'seconds', async (progress) => {
    const startMs = performance.now();
    let response = first;
    while (isWorthWaiting(response) && performance.now() - startMs < SCAN_WAIT_MS_MAX) {
      progress.update(Math.floor((performance.now() - startMs) / 1_000), SCAN_WAIT_MS_MAX / 1_000);
      await pause(SCAN_POLL_MS);
      const next = await connection.unary(DiagnosticsService.doctor, {}, 'read').catch(() => undefined);
      if (next === undefined) break;
      response = next;
    }
    return response;
  });
}

/** Throws ExitError if there is nothing to go on. */
export async function consult(context: Context): Promise<Diagnosis> {
  const attempts = await askAll(context);
  const best = highest(attempts, ({ response }) => response?.membersResponding ?? 0);
  if (best?.response !== undefined) {
    const { connection } = best;
    const response = await awaitUsage(connection, best.response);
    const silent = attempts.filter((attempt) => attempt.response === undefined);
    return { response: withEndpoints(response, await troublesAt(context, silent)), connection, metrics: new Map() };
  }
  const refused = attempts.find(({ error }) => isRefusal(error));
  if (refused !== undefined) {
    const exit = errors.authFailed.is(refused.error) ? Exit.badConnection : Exit.error;
    throw new ExitError(exit, `${errorText(refused.error)}: "kvctl doctor" needs a user with the root role`);
  }
  const metrics = new Map((await Promise.all(attempts.map(({ endpoint }) => metricsOf(context, endpoint)))).flat());
  const response = diagnoseFromMetrics(
    [...metrics.values()],
    await memberNames(context, [...metrics.keys()]),
    Date.now(),
  );
  if (response === undefined) throw await explainFailure(context, attempts, metrics.size > 0);
  const silent = attempts.filter(({ endpoint }) => !metrics.has(endpoint));
  const repairing = (await troublesAt(context, silent)).filter(isRepairing);
  return { response: withEndpoints(response, repairing), connection: undefined, metrics };
}
