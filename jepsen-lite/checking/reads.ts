// Compares what a replica keeps in memory for its reads with its data. Each check takes what it needs before its first wait.

import { crc32 } from 'node:zlib';
import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeRequest, RangeResponse } from '../../proto/gen/rpc.js';
import { fromName } from '../../src/bytes.js';
import { shapeRange } from '../../src/mvcc/eval/range-response.js';
import { NO_END } from '../../src/mvcc/format/key-range.js';
import { piecesOfRange } from '../../src/mvcc/format/long-responses.js';
import type { HistoryReader } from '../../src/mvcc/history/history-types.js';
import { searchOf, versionsOf } from '../../src/mvcc/history/resolve.js';
import type { Deleted } from '../../src/mvcc/state/key-log.js';
import type { Memory } from '../../src/mvcc/state/memory.js';
import { nameOf, type StoreReport } from './report.js';

const ALL = { start: '', end: NO_END };

const describe = (deleted: Deleted | undefined): string =>
  deleted ? `the deletion of ${deleted.revision}.${deleted.sub}` : 'a creation';

export async function checkKeyLog(memory: Memory, history: HistoryReader, report: StoreReport): Promise<void> {
  const { versions, revision, compactRevision } = memory;
  const floor = Math.max(versions.keyLog.floorOf(ALL), compactRevision);
  const since = floor < revision ? versions.keyLog.since(floor, ALL) : undefined;
  if (since === undefined) return;
  const expected = new Map<string, string>();
  let added = 0;
  for await (const changes of history.scan({ revision: floor + 1, sub: 0 }, revision)) {
    for (const change of changes) {
      // A link to a deletion has no size.
      if (change.type === 'put' && (change.previous?.bytes ?? 0) > 0) continue;
      added += change.type === 'put' ? 1 : -1;
      if (!expected.has(nameOf(change))) expected.set(nameOf(change), describe(change.previous));
    }
  }
  const { changes } = since.oldest(ALL, Number.POSITIVE_INFINITY);
  const logged = new Map(Array.from(changes, ([name, deleted]) => [name, describe(deleted)]));
  report.expectAll(`after revision ${floor}, the key log's first entry for`, logged, expected);
  report.expect(`the key log's count after revision ${floor}`, since.added, added);
}

export async function checkSharedRanges(memory: Memory, history: HistoryReader, report: StoreReport): Promise<void> {
  const { versions, deletions } = memory;
  const checks = versions.sharedRanges.all.map(async ({ id, start, response }) => {
    if (response === undefined) return;
    const request = RangeRequest.decode(fromName(id));
    const kvs: KeyValue[] = [];
    for await (const stored of versions.scanStored(request.key, request.rangeEnd)) {
      const searches = stored.filter((one) => !deletions.hides(one)).map(searchOf);
      for await (const some of versionsOf(history, searches)) kvs.push(...some);
    }
    const [found, expected] = [
      Buffer.concat(piecesOfRange(response)),
      RangeResponse.encode(shapeRange(request, kvs, kvs.length)),
    ];
    report.expect(`the checksum of the shared range from ${start}`, crc32(found), crc32(expected));
  });
  await Promise.all(checks);
}
