// Gives a saga that is started again under the same ID other idempotency keys than its earlier run.
//
// The first run of an ID derives its keys from the ID alone, and only later runs add a suffix. To tell them apart, `forget`
// leaves a tombstone. After TOMBSTONES_MAX of them it leaves no more, and every saga that starts from then on counts as a
// later run. A stored saga must keep its keys, because a worker may retry a step that has taken effect. [compat:data]

import type { KeyValue } from '../../../../proto/gen/kv.js';
import type { CompareInit, RequestOpInit } from '../../../../proto/gen/rpc.js';
import type { CallOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import type { Space } from '../shared/space.js';
import { RECORDS, TOMBSTONES } from './progress.js';

export const TOMBSTONES_MAX = 100_000;

/** Must commit with the deletion of the saga's record. */
export function tombstoneOp(space: Space, id: string, tombstonesMax = TOMBSTONES_MAX): RequestOpInit {
  const counter = space.key(TOMBSTONES, '');
  const success = [op.put(space.key(TOMBSTONES, id), ''), op.put(counter, '')];
  return op.txn({ compare: [when.version(counter, '<', tombstonesMax)], success });
}

/**
 * Reads a saga's record, and the suffix of its idempotency keys, which is the same for as long as the record exists.
 * Resolves to undefined if there is no record, or `guard` fails.
 */
export async function readRun(
  space: Space,
  id: string,
  options: CallOptions,
  { guard, tombstonesMax = TOMBSTONES_MAX }: { readonly guard?: CompareInit; readonly tombstonesMax?: number },
): Promise<{ readonly record: KeyValue; readonly suffix: string; readonly clusterId: bigint } | undefined> {
  const keys = [space.key(RECORDS, id), space.key(TOMBSTONES, id), space.key(TOMBSTONES, '')];
  const txn = space.kv.txn().do(...keys.map((key) => op.get(key)));
  if (guard !== undefined) txn.if(guard);
  const { header, responses } = await txn.commit(options);
  const [record, tombstone, counter] = responses.map((one) => one.responseRange?.kvs[0]);
  if (record === undefined) return undefined;
  const isUntracked =
    counter !== undefined && counter.version >= tombstonesMax && counter.modRevision < record.createRevision;
  const suffix = tombstone !== undefined || isUntracked ? `/${record.createRevision}` : '';
  return { record, suffix, clusterId: header?.clusterId ?? 0n };
}
