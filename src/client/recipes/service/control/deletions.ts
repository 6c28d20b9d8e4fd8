// Deletes a cell or a whole service from outside. Neither needs a worker.

import { LeaseService, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { errors } from '../../../../errors.js';
import { prefixEnd } from '../../../base/bytes.js';
import { waitForShared } from '../../../base/cancellation.js';
import { sharingTimeout } from '../../../base/serial.js';
import type { CallOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { LANES } from '../../ownership/lanes.js';
import { decodeWorker } from '../../ownership/records.js';
import { commitOnce } from '../../shared/commits.js';
import { isOutOfSpace } from '../../shared/full-store.js';
import { utf8 } from '../../shared/reader.js';
import { hasOldKeys, type UpgradeGate } from '../migration/upgrade.js';
import { deletionOf } from '../stored/deletion.js';
import type { Expiry } from '../stored/expiry.js';
import { keysOf } from '../stored/keys.js';
import { RESULT_SECONDS } from '../stored/results.js';

type Access = GroupAccess & { readonly upgrade: UpgradeGate };

/** Resolves to whether the cell had a value, a send or a timer. */
export async function deleteCell(
  access: Access & { readonly expiry: Expiry },
  cell: string,
  options: CallOptions,
): Promise<boolean> {
  const { connection, kv, layout, expiry } = access;
  const { environment } = connection;
  const remaining = sharingTimeout(environment, options);
  await access.upgrade.pass(options);
  const keys = keysOf(layout, cell);
  const wake = await kv.get(keys.wake, remaining());
  const commit = async (lease: bigint | undefined): Promise<boolean> => {
    const request = { success: deletionOf(keys, wake?.value, lease), reserve: SpaceReserve.FULL_RESERVE };
    const { responses } = await commitOnce(connection, request, remaining());
    return responses.some(({ responseDeleteRange }) => (responseDeleteRange?.deleted ?? 0) > 0);
  };
  for (;;) {
    try {
      const leasing = expiry.lease(RESULT_SECONDS);
      return await commit(await waitForShared(environment, leasing, remaining(), 'the store did not respond'));
    } catch (error) {
      // A deletion must be possible in a store that takes no put at all. It then takes none of a method either.
      if (isOutOfSpace(error)) return await commit(undefined);
      if (!expiry.recoversFrom(error)) throw error;
    }
  }
}

/** Rejects with FAILED_PRECONDITION while the group has a worker. Keys under the group's name that are not the service's stay. */
export async function deleteService(access: Access, options: CallOptions): Promise<void> {
  const { connection, kv, layout, upgrade } = access;
  const remaining = sharingTimeout(connection.environment, options);
  await upgrade.pass(options);
  for (;;) {
    const reads = kv
      .txn()
      .do(op.prefix(layout.workers), op.get(layout.format), op.prefix(layout.resources, { countOnly: true }));
    const { responses, header } = await reads.commit(remaining());
    const [registered, format, resources] = responses.map(({ responseRange }) => responseRange);
    const workers = Map.groupBy(registered?.kvs ?? [], ({ key }) => utf8(key) === layout.fence);
    const [[worker] = [], [fence] = []] = [workers.get(false), workers.get(true)];
    if (format?.kvs.length === 0 && (resources?.count ?? 0) > 0) throw serviceErrors.noService(layout.name);
    if (worker !== undefined) throw serviceErrors.stillServed(layout.name, decodeWorker(worker.value).name);
    if (await hasOldKeys(access, (request) => request(remaining()))) throw serviceErrors.upgradeUnfinished(layout.name);
    const noneSince = when.createRevision(layout.workers, '<', (header?.revision ?? 0) + 1);
    const request = {
      compare: [when.all(noneSince, prefixEnd(layout.workers))],
      success: [layout.group, ...LANES.map((lane) => layout.prefix(lane))].map((prefix) => op.deletePrefix(prefix)),
      reserve: SpaceReserve.FULL_RESERVE,
    };
    if (!(await commitOnce(connection, request, remaining())).succeeded) continue;
    if (fence === undefined || fence.lease === 0n) return;
    await connection
      .unary(LeaseService.leaseRevoke, { ID: fence.lease }, 'read', remaining())
      .catch((error: unknown) => {
        if (!errors.leaseNotFound.is(error)) throw error;
      });
    return;
  }
}
