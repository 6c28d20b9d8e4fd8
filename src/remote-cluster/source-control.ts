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
import type { LeaseTimes, SourceControl } from '../backup/standby/source-control.js';
import { EndpointsConnection } from '../client/connection/connection.js';
import type { CallOptions, ConnectionOptions } from '../client/connection/options.js';
import { Code, errors, type RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { WHOLE_CLUSTER } from '../mvcc/apply/corrupt-alarm.js';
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
    async incarnationId(signal) {
      const described = await describe({ signal });
      return described?.clusterId === clusterId ? described.incarnationId : undefined;
    },
    records: (positions, signal) =>
      connection
        .unary(ChangesService.records, { clusterId, positions }, 'read', { signal })
        .then(({ pages }) => pages, unlessUnimplemented),
    exchange(request, signal) {
      const isCheck = request.step === SwitchoverStep.CHECK;
      // A check waits for a probe in the other direction, so that must fail first.
      const timeoutMs = (isCheck ? 3 : 1) * limits.exchangeTimeoutMs;
      return connection
        .unary(StandbyService.exchange, request, 'read', { signal, timeoutMs })
        .catch((error: unknown) =>
          errors.switchedOver.is(error) && !isCheck ? undefined : unlessUnimplemented(error),
        );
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
