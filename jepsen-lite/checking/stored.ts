// Checks that what a replica has flushed is consistent in itself, as it must be after a crash.

import { crc32 } from 'node:zlib';
import { AlarmMember } from '../../proto/gen/rpc.js';
import { toName } from '../../src/bytes.js';
import { originIn } from '../../src/mvcc/format/alarm-origin.js';
import { getDeferredDeletions } from '../../src/mvcc/format/deferred-deletions.js';
import {
  attachmentRange,
  type Current,
  decodeCurrent,
  hasBucketCounts,
  idempotencyRecordRange,
  keyOfCurrent,
  metaKey,
  only,
  readCounters,
  stubRange,
  Tag,
  txnRange,
  unpack,
} from '../../src/mvcc/format/state-records.js';
import type { StoredChange } from '../../src/mvcc/history/history-types.js';
import type { Segment } from '../../src/mvcc/history/segments/segment.js';
import { readBuckets } from '../../src/mvcc/state/key-buckets.js';
import type { StateGeneration, StateSnapshot } from '../../src/storage/storage-types.js';
import { checkBuckets } from './buckets.js';
import { describeVersion, liveBytesOf, nameOf, type StoreReport } from './report.js';
import { bytesOf, checkLinks, checkSegments, recordsIn } from './segments.js';

/** The records that replicas store byte for byte alike. */
const TABLES = [attachmentRange, stubRange, txnRange, idempotencyRecordRange];
const META = ['users', 'limits', 'placement', 'routing'];

/** The caller must keep the segments from being removed. */
export async function checkStored(
  disk: StateGeneration,
  inUse: readonly Segment[],
  report: StoreReport,
): Promise<void> {
  const view = disk.snapshot();
  const isWhole = getDeferredDeletions(disk).length === 0;
  const hasBuckets = hasBucketCounts(disk);
  try {
    const counters = await readCounters(view);
    const changes = await checkSegments(view, disk, inUse, report);
    const records = await recordsIn(view, only(Tag.current));
    const currents = records.map(([key, record]) => decodeCurrent(keyOfCurrent(key), record));
    report.expect('the stored key counter', counters.keyCount, currents.length);
    if (hasBuckets) checkBuckets('stored bucket', await readBuckets(view), currents.map(nameOf), report);
    report.expect('the stored counter of live bytes', counters.liveBytes, liveBytesOf(currents));
    report.expect('the stored size of the history', counters.sizeBytes, bytesOf(changes));
    const movedBytes = bytesOf(leftByMoves(changes));
    if ((counters.movedBytes ?? 0) > movedBytes)
      report.expect('the stored size of moved keys', counters.movedBytes, movedBytes);
    if (!isWhole) return;
    await checkLinks(view, changes, counters.compactRevision, report);
    checkCurrents(currents, changes, report);
    const facts = await tablesIn(view);
    for (const change of changes) {
      const { revision, sub, type, kv } = change;
      if (revision <= counters.compactRevision) continue;
      facts.set(`change ${revision}.${sub}`, `${type} ${nameOf(change)} ${kv.version} ${kv.lease} ${crc32(kv.value)}`);
    }
    report.summaries.push({ position: `on disk at entry ${view.appliedIndex} of term ${view.appliedTerm}`, facts });
  } finally {
    await view.close();
  }
}

/** The tombstones of the keys that have moved out, and the versions that they replaced. */
function leftByMoves(changes: readonly StoredChange[]): StoredChange[] {
  const newest = new Map<string, StoredChange>();
  return changes.flatMap((change) => {
    const before = newest.get(nameOf(change));
    newest.set(nameOf(change), change);
    if (change.moved !== true || change.type === 'put') return [];
    return before === undefined ? [change] : [before, change];
  });
}

/** The current versions must be the result of the changes. */
function checkCurrents(currents: readonly Current[], changes: readonly StoredChange[], report: StoreReport): void {
  const replayed = new Map<string, Current>();
  for (const { type, kv, sub, moved, revision } of changes) {
    if (type === 'put') replayed.set(toName(kv.key), { kv, sub, came: moved ? revision : undefined });
    else replayed.delete(toName(kv.key));
  }
  const described = (all: Iterable<Current>) => new Map([...all].map((one) => [nameOf(one), describeVersion(one)]));
  report.expectAll('the stored version of', described(currents), described(replayed.values()));
  for (const current of currents) {
    const value = replayed.get(nameOf(current))?.kv.value;
    if (current.separateBytes === undefined && value !== undefined && Buffer.compare(value, current.kv.value) !== 0)
      report.problems.push(`the stored value of ${nameOf(current)} differs from that of its change`);
  }
}

async function tablesIn(view: StateSnapshot): Promise<Map<string, string>> {
  const facts = new Map<string, string>();
  for (const range of TABLES) {
    for (const [key, record] of await recordsIn(view, range))
      facts.set(`the checksum of record ${JSON.stringify(toName(key))}`, `${crc32(record)}`);
  }
  for (const name of META) facts.set(`the checksum of ${name}`, `${crc32((await view.get(metaKey(name))) ?? '')}`);
  const records = unpack(await view.get(metaKey('alarms')));
  const alarms = records.map((record) => AlarmMember.decode(record));
  facts.set('the list of alarms', alarms.map(({ memberID, alarm }) => `${alarm} at ${memberID}`).join());
  facts.set('the list of alarm origins', records.map(originIn).join());
  return facts;
}
