// How much transactions read. One may name a range again and again. Whoever applies it reads each of them before anything else
// goes on, and every replica keeps the answer of one that may be repeated. What is in the log is applied for ever: so it is looked
// at before.

import { RangeRequest, type RangeResponse, type TxnRequest } from '../../proto/gen/rpc.js';
import { toName } from '../bytes.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/types.js';
import { type Span, spansOf } from '../mvcc/eval/request-checks.js';
import { isSingle } from '../mvcc/format/key-range.js';
import type { Router } from '../placement/types.js';
import type { MemoryHold } from '../rpc/memory-budget.js';
import type { ReadSnapshot } from '../txn/read-snapshots.js';

/** Ranges and keys of which nobody asks how long they are: programs have fewer, and the answer would take time. */
const RANGES_FREE = 8;
const KEYS_FREE = 400;
/** What it takes to read nothing. */
const READ_BYTES = 1_024;

/** The objects of a key-value. */
const KV_BYTES = 300;

export const bytesOf = ({ kvs }: RangeResponse): number =>
  kvs.reduce((sum, { key, value }) => sum + key.length + value.length, READ_BYTES);

/** What a transaction may read: its conditions, and the ranges of both branches. */
export const rangesOf = ({ compare, success, failure }: TxnRequest): RangeRequest[] => [
  ...compare.map(({ key, rangeEnd }) => ({ ...RangeRequest.empty(), key, rangeEnd })),
  ...[...success, ...failure].flatMap(({ requestRange, requestTxn }) =>
    requestTxn ? rangesOf(requestTxn) : (requestRange ?? []),
  ),
];

/** Of all that this member holds. */
const storedBytes = ({ groups }: Pick<Router, 'groups'>): number =>
  groups.reduce((sum, { isHere, store }) => sum + (isHere ? store.sizeBytes : 0), 0);

/**
 * Of a transaction that writes: undefined where it reads little enough, else a promise that tells, and rejects with readsTooMuch. It may
 * read everything once. `isKept`: its answer is.
 */
export function checkReads(router: Router, request: TxnRequest, isKept: boolean): Promise<void> | undefined {
  const reads = spansOf(request).filter(({ isPut }) => !isPut);
  const ranges = reads.filter(({ rangeEnd }) => !isSingle(rangeEnd)).length;
  if (ranges === 0 && reads.length <= KEYS_FREE) return undefined;
  const stored = storedBytes(router);
  const bytesMax = Math.max(limits.txnAnswerBytesMax, isKept ? Math.min(stored, limits.longAnswersBytesMax) : stored);
  const isShort = ranges * stored <= bytesMax || (ranges <= RANGES_FREE && !isKept);
  return isShort && reads.length <= KEYS_FREE ? undefined : measure(router, reads, bytesMax);
}

async function measure({ routes }: Router, reads: readonly Span[], bytesMax: number): Promise<void> {
  const known = new Map<string, number>();
  let bytes = 0;
  for (const { key, rangeEnd, revision } of reads) {
    const name = [toName(key), toName(rangeEnd), revision].join('\uffff');
    let size = known.get(name);
    if (size === undefined) {
      const range = { ...RangeRequest.empty(), key, rangeEnd, revision };
      const found = await Promise.all(routes.forRange(key, rangeEnd, revision).map((group) => lengthIn(group, range)));
      size = found.reduce((sum, one) => sum + one, 0);
      known.set(name, size);
    }
    bytes += size;
    if (bytes > bytesMax) throw errors.readsTooMuch();
  }
}

/** What can not be read is for the transaction itself to find out. */
async function lengthIn({ isHere, store, reader }: GroupHandle, range: RangeRequest): Promise<number> {
  try {
    return bytesOf(isHere ? await store.range(range) : (await reader.range(range)).response);
  } catch {
    return READ_BYTES;
  }
}

/**
 * Of one that only reads: `snapshot`, which throws readsTooMuch where the answer would become too long. `memory` is charged
 * with what is read, and with its encoding.
 */
export function bounded(router: Router, snapshot: ReadSnapshot, memory?: MemoryHold): ReadSnapshot {
  let left = Math.max(limits.longAnswersBytesMax, storedBytes(router));
  return {
    revision: snapshot.revision,
    async range(request) {
      const found = await snapshot.range(request);
      const bytes = bytesOf(found);
      left -= bytes;
      if (left < 0) throw errors.readsTooMuch();
      await memory?.grow(2 * bytes + KV_BYTES * found.kvs.length);
      return found;
    },
  };
}
