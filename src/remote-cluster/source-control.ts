// Checks the leases of a standby's source, and fences it. Except for a switchover, the source may be etcd.

import { AuthService } from '../../proto/gen/auth.js';
import { ChangesService } from '../../proto/gen/changes.js';
import { type DescribeResponse, ServerService } from '../../proto/gen/hexkeep.js';
import {
  AlarmAction,
  AlarmType,
  CompareResult,
  CompareTarget,
  KVService,
  LeaseService,
  MaintenanceService,
} from '../../proto/gen/rpc.js';
import { StandbyService, SwitchoverStep } from '../../proto/gen/standby.js';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import type { LeaseTimes, SourceControl } from '../backup/standby/source-control.js';
import { EndpointsConnection } from '../client/connection/connection.js';
import type { CallOptions, ConnectionOptions } from '../client/connection/options.js';
import { Code, errors, type RpcError } from '../errors.js';
import { features, isEnabled } from '../features.js';
import { limits } from '../limits.js';
import { isSwitchoverMark, switchoverMarkOf, WHOLE_CLUSTER } from '../mvcc/apply/corrupt-alarm.js';
import { EtcdClient, mapConcurrently, ZERO } from './etcd-client.js';
import { asksForLogin } from './etcd-users.js';

/** The only alarm under which etcd refuses deletions too. */
const FENCE = { action: AlarmAction.ACTIVATE, memberID: WHOLE_CLUSTER, alarm: AlarmType.CORRUPT };
/** A deletion that never takes place, because no version is negative. */
const PROBE = {
  compare: [{ key: ZERO, target: CompareTarget.VERSION, result: CompareResult.LESS, version: 0 }],
  success: [{ requestDeleteRange: { key: ZERO } }],
};

function unlessUnimplemented(error: unknown): undefined {
  if ((error as RpcError).code !== Code.unimplemented) throw error;
}

/** Opens its own connection. Its methods reject if the endpoints belong to a cluster other than `clusterId`. */
export function sourceControl(options: ConnectionOptions, clusterId: bigint): SourceControl {
  const connection = new EndpointsConnection({ ...options, pipelining: false, routing: false });
  const client = new EtcdClient(connection, '', clusterId);
  const describe = (call: CallOptions): Promise<DescribeResponse | undefined> =>
    connection.unary(ServerService.describe, {}, 'read', call).catch(unlessUnimplemented);
  /** Two standbys of one source would both accept writes. */
  const checkNoOtherStandby = async (standbyId: bigint, signal: AbortSignal): Promise<void> => {
    const { alarms } = await client.read(MaintenanceService.alarm, { ...FENCE, action: AlarmAction.GET }, signal);
    if (alarms.some(({ memberID }) => isSwitchoverMark(memberID) && memberID !== switchoverMarkOf(standbyId)))
      throw new Error(
        'another standby has begun to take over from the source: follow that cluster instead. Only if it has never been promoted, stop it and run "kvctl alarm disarm" at the source',
      );
  };
  return {
    async leaseTimes(ids, signal) {
      const times = new Map<bigint, LeaseTimes>();
      await mapConcurrently(ids, async (ID) => {
        const { TTL, grantedTTL } = await client.read(LeaseService.leaseTimeToLive, { ID }, signal);
        if (grantedTTL > 0) times.set(ID, { leftSeconds: TTL, ttlSeconds: grantedTTL });
      });
      return times;
    },
    // Both requests are idempotent, so they are retried like reads.
    async fence(signal) {
      // An alarm request names no cluster, so check first that this is the right one.
      await client.revision(signal);
      await client.read(MaintenanceService.alarm, FENCE, signal);
      try {
        await client.read(KVService.txn, PROBE, signal);
        return false;
      } catch (error) {
        if (errors.corrupt.is(error)) return true;
        throw error;
      }
    },
    async checkSwitchover(standbyId, signal) {
      const status = await connection.unary(UpgradeService.status, {}, 'read', { signal }).catch(unlessUnimplemented);
      if (status === undefined || !isEnabled(status, features.switchover))
        throw new Error(
          `a switchover needs Hexkeep with cluster version ${features.switchover.since} as the source: finish its upgrade, or stop its clients and use "kvctl standby promote --fence-source"`,
        );
      if ((await connection.unary(ServerService.describe, {}, 'read', { signal })).isStandby)
        throw new Error('the source is itself a standby, so the cluster that it follows would go on serving');
      await checkNoOtherStandby(standbyId, signal);
    },
    async switchOver(standbyId, signal) {
      await client.read(MaintenanceService.status, {}, signal);
      await client.read(MaintenanceService.alarm, { ...FENCE, memberID: switchoverMarkOf(standbyId) }, signal);
      // Of two standbys that mark the source at once, at least one sees the other's mark.
      await checkNoOtherStandby(standbyId, signal);
      // The fence comes last: a partition that has logged it renews no lease until it has seen the mark.
      await client.read(MaintenanceService.alarm, FENCE, signal);
    },
    async incarnationId(signal) {
      const described = await describe({ signal });
      return described?.clusterId === clusterId ? described.incarnationId : undefined;
    },
    records: (positions, signal) =>
      connection
        .unary(ChangesService.records, { clusterId, positions }, 'read', { signal })
        .then(({ pages }) => pages, unlessUnimplemented),
    exchange(request, signal) {
      // A check waits for a probe in the other direction, so that must fail first.
      const timeoutMs = (request.step === SwitchoverStep.CHECK ? 3 : 1) * limits.exchangeTimeoutMs;
      return connection
        .unary(StandbyService.exchange, request, 'read', { signal, timeoutMs })
        .catch((error: unknown) => (errors.switchedOver.is(error) ? undefined : unlessUnimplemented(error)));
    },
    describe: (signal) => describe({ signal, timeoutMs: limits.counterpartWaitMsMax }),
    async hasLogin(signal) {
      const status = await connection.unary(AuthService.authStatus, {}, 'read', { signal }).catch(unlessUnimplemented);
      return status?.enabled ?? asksForLogin(client, signal);
    },
    range: (request, signal) => client.read(KVService.range, request, signal),
    close: () => connection.close(),
  };
}
