import { AlarmAction, AlarmType, MaintenanceService } from '../../../../proto/gen/rpc.js';
import { Code, RpcError } from '../../../../src/errors.js';
import { endpointsOf } from '../../connection/endpoints.js';
import { probeQuorum } from '../../connection/quorum-probe.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, SilentExit } from '../../exit.js';
import type { EndpointHash, EndpointHealth, EndpointStatus } from '../../output/printer.js';
import type { Run } from '../../syntax/command-spec.js';
import { writeError } from '../../text.js';

/** A member may refuse the list of alarms, as to a user without the root role. That says nothing about its health. */
const REFUSALS: ReadonlySet<number> = new Set([
  Code.permissionDenied,
  Code.invalidArgument,
  Code.resourceExhausted,
  Code.unimplemented,
]);

async function healthOf(context: Context, endpoint: string): Promise<EndpointHealth> {
  const startedMs = performance.now();
  const result = (error: string, tookMs = performance.now() - startedMs): EndpointHealth => ({
    endpoint,
    healthy: error === '',
    tookMs,
    error,
  });
  const connection = await context.connection([endpoint]);
  try {
    await probeQuorum(connection);
  } catch (error) {
    const denied = error instanceof RpcError && error.code === Code.permissionDenied;
    const tookMs = performance.now() - startedMs;
    if (!denied) return result(await context.reasonAt(endpoint, error), tookMs);
  }
  const took = result('');
  const alarms = await connection.unary(MaintenanceService.alarm, { action: AlarmAction.GET }, 'read').then(
    (response) => response.alarms,
    (error: unknown) => (error instanceof RpcError && REFUSALS.has(error.code) ? [] : undefined),
  );
  if (alarms === undefined) return { ...took, healthy: false, error: 'Unable to fetch the alarm list' };
  if (alarms.length === 0) return took;
  const names = alarms.map(({ alarm }) =>
    alarm === AlarmType.NOSPACE ? 'NOSPACE ' : alarm === AlarmType.CORRUPT ? 'CORRUPT ' : 'UNKNOWN ',
  );
  return { ...took, healthy: false, error: `Active Alarm(s): ${names.join('')}` };
}

export const health: Run = async (context) => {
  const printer = await context.printer();
  const endpoints = await endpointsOf(context);
  const list = await Promise.all(endpoints.map((endpoint) => healthOf(context, endpoint)));
  printer.endpointHealth(list);
  if (list.some((each) => !each.healthy)) throw new ExitError(Exit.error, 'unhealthy cluster');
};

export const status: Run = async (context) => {
  const list: EndpointStatus[] = [];
  let failed = false;
  for (const endpoint of await endpointsOf(context)) {
    const connection = await context.connection([endpoint]);
    try {
      list.push({ endpoint, status: await connection.unary(MaintenanceService.status, {}, 'read') });
    } catch (error) {
      failed = true;
      writeError(`Failed to get the status of endpoint ${endpoint} (${await context.reasonAt(endpoint, error)})\n`);
    }
  }
  (await context.printer()).endpointStatus(list);
  if (failed) throw new SilentExit(Exit.error);
};

export const hashKv: Run = async (context) => {
  const { rev } = context.options<{ rev: number }>();
  const list: EndpointHash[] = [];
  let failure: string | undefined;
  for (const endpoint of await endpointsOf(context)) {
    const connection = await context.connection([endpoint]);
    try {
      list.push({ endpoint, response: await connection.unary(MaintenanceService.hashKV, { revision: rev }, 'read') });
    } catch (error) {
      failure = await context.reasonAt(endpoint, error);
      writeError(`Failed to get the hash of endpoint ${endpoint} (${failure})\n`);
    }
  }
  (await context.printer()).endpointHashKv(list);
  if (failure !== undefined) throw new ExitError(Exit.error, failure);
};
