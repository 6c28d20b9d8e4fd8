// Refuses a range deletion whose response, with `prev_kv`, would not fit in memory. A logged entry must always be
// applied, so the check happens before the proposal.

import { type DeleteRangeRequest, RangeRequest, type TxnRequest } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { isSingle } from '../mvcc/format/key-range.js';
import { largeResultBytesMax } from '../mvcc/read/large-result.js';
import type { NodeServices } from './node-services.js';

/** Estimated memory for the objects of one key-value. */
const KEY_OBJECT_BYTES = 400;

/** The deletions of both branches, nested ones included. */
export function deletionsOf({ success, failure }: TxnRequest, into: DeleteRangeRequest[] = []): DeleteRangeRequest[] {
  for (const ops of [success, failure]) {
    for (const { requestTxn, requestDeleteRange } of ops) {
      if (requestTxn !== undefined) deletionsOf(requestTxn, into);
      else if (requestDeleteRange !== undefined) into.push(requestDeleteRange);
    }
  }
  return into;
}

/** Estimates from the partition's average, which is unknown without a local replica. */
const bytesOf = ({ store }: GroupHandle, keys: number): number =>
  keys * (KEY_OBJECT_BYTES + store.sizeInUseBytes / Math.max(1, store.keyCount));

/** Returns undefined if no keys need to be counted; otherwise a promise that rejects with deletesTooMuch. */
export function checkPreviousKeys(
  { router, runtime }: Pick<NodeServices, 'router' | 'runtime'>,
  deletions: readonly DeleteRangeRequest[],
): Promise<void> | undefined {
  const ranges = deletions.filter(({ prevKv, rangeEnd }) => prevKv && !isSingle(rangeEnd));
  if (ranges.length === 0) return undefined;
  const bytesMax = largeResultBytesMax(runtime.memory);
  const reads = ranges.flatMap(({ key, rangeEnd }) =>
    router.routes.forRange(key, rangeEnd).map((group) => ({ group, key, rangeEnd })),
  );
  const groups = [...new Set(reads.map(({ group }) => group))];
  const stored = groups.reduce((sum, group) => sum + bytesOf(group, group.store.keyCount), 0);
  if (stored <= bytesMax && groups.every(({ isHere }) => isHere)) return undefined;
  const measure = async (): Promise<void> => {
    let bytes = 0;
    for (const { group, key, rangeEnd } of reads) {
      const range = { ...RangeRequest.empty(), key, rangeEnd, countOnly: true };
      const { count } = group.isHere ? await group.store.range(range) : (await group.reader.range(range)).response;
      bytes += bytesOf(group, count);
      if (bytes > bytesMax) throw errors.deletesTooMuch();
    }
  };
  return measure();
}
