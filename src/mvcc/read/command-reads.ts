// Reads ranges for the command being applied. The state cannot change meanwhile. Later commands wait, so no more is read
// or retained than the command needs.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { StateSnapshot } from '../../storage/storage-types.js';
import type { Scan } from '../eval/write-txn.js';
import { isEmptyRange, isSingle } from '../format/key-range.js';
import { scanAt } from '../format/scan.js';
import type { Versions } from '../state/versions.js';
import { scanPast } from './past-range.js';

const ALL = Number.POSITIVE_INFINITY;

export async function readNewest(versions: Versions, scan: Scan): Promise<KeyValue[]> {
  const { key, end, first } = scan;
  const count = versions.count(key, end);
  // Prefer the key index: a scan of the disk steps over the records of deleted keys until LevelDB has compacted them.
  const known = versions.known(key, end, first?.wanted);
  return collect(known === undefined ? versions.scan(key, end) : [known], scan, count);
}

/** `view` must contain the changes of all earlier commands. */
export function readPast(versions: Versions, view: StateSnapshot, scan: Scan): Promise<KeyValue[]> {
  const { key, end, revision } = scan;
  const wanted = scan.first?.wanted ?? ALL;
  const count = isSingle(end) || isEmptyRange(key, end) ? undefined : versions.countAt(revision, key, end);
  if (count === undefined) return collect(scanAt(view, key, end, revision, wanted), scan, count);
  const namesFrom = (from: string) => versions.namesAt(revision, from, end);
  return collect(scanPast(view, { key, end, revision, wanted: Math.min(wanted, count), namesFrom }), scan, count);
}

/** Without `count`, `batches` must have all keys of the range. */
async function collect(
  batches: AsyncIterable<readonly KeyValue[]> | Iterable<readonly KeyValue[]>,
  { first, keeps }: Scan,
  count: number | undefined,
): Promise<KeyValue[]> {
  const wanted = first?.wanted ?? ALL;
  const kvs: KeyValue[] = [];
  let seen = 0;
  for await (const batch of batches) {
    seen += batch.length;
    for (const kv of batch) if (kvs.length < wanted && keeps?.(kv) !== false) kvs.push(kv);
    if (count !== undefined && kvs.length === wanted) break;
  }
  first?.total(count ?? seen);
  return kvs;
}
