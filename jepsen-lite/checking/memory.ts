// Compares what a replica derives in memory with its versions: the cache, the key index, counters and lease attachments.

import { crc32 } from 'node:zlib';
import { EMPTY } from '../../proto/wire.js';
import { toName } from '../../src/bytes.js';
import { isKeyWithin, isWithin } from '../../src/mvcc/format/key-range.js';
import { type Current, refOfCurrent } from '../../src/mvcc/format/state-records.js';
import type { HistoryReader } from '../../src/mvcc/history/history-types.js';
import type { Memory } from '../../src/mvcc/state/memory.js';
import { PendingDeletions } from '../../src/mvcc/state/pending-deletions.js';
import { checkBuckets } from './buckets.js';
import { describeVersion, liveBytesOf, nameOf, type StoreReport } from './report.js';

const TO_LAST = Buffer.of(0);

/** Everything is taken before the first wait, so commands may be applied meanwhile. */
export async function checkMemory(memory: Memory, history: HistoryReader, report: StoreReport): Promise<void> {
  const { versions, deletions, leases } = memory;
  const { cached, buckets, names: indexed, putSince, hidden } = versions.inspect();
  const { keyCount, liveBytes, revision, compactRevision, revisionBound } = memory.counters;
  const position = `in memory at entry ${memory.appliedIndex} of term ${memory.appliedTerm}`;
  const holders = [...leases.all(), ...leases.stubs()];
  const attached = new Map(holders.map(({ id }) => [id, new Set(leases.keys(id).map(toName))]));
  const facts = new Map(holders.map(({ id, grantIndex }) => [`lease ${id}`, `${grantIndex} ${leases.accepts(id)}`]));
  facts.set('revisions', `${revision} ${compactRevision} ${revisionBound}`);
  const stored = new Map<string, Current>();
  for await (const batch of versions.scanStored(EMPTY, TO_LAST)) for (const one of batch) stored.set(nameOf(one), one);

  report.expect('the key counter', keyCount, stored.size);
  report.expect('the counter of live bytes', liveBytes, liveBytesOf(stored.values()));
  for (const [name, current] of cached) {
    const expected = stored.get(name);
    report.expect(`the cached version of ${name}`, describeVersion(current), describeVersion(expected));
    if (current === null || expected === undefined) continue;
    const [whole] = expected.separateBytes === undefined ? [expected] : await history.read([refOfCurrent(expected)]);
    report.expect(`the checksum of the cached value of ${name}`, sumOf(current), whole && sumOf(whole));
  }
  const inBuckets = checkBuckets('bucket', buckets, [...stored.keys()], report);
  report.expectAll(
    'the indexed key',
    present(indexed),
    present(inBuckets.filter((_, at) => buckets[at]?.isCached).flat()),
  );
  // The index keeps the keys of a revoked lease until they are swept.
  const ranges = new PendingDeletions(deletions.all.filter(({ isIndexed }) => !isIndexed));
  const isHiddenRight = ranges.isEmpty
    ? hidden.length === 0
    : ranges.ranges.every(({ start, end }) => isWithin(hidden, start, end));
  if (!isHiddenRight) report.problems.push('the key index does not hide the ranges that are being swept');
  const putAgain = [...stored.values()].filter((one) => isKeyWithin(hidden, nameOf(one)) && !ranges.hides(one));
  report.expectAll('in a deleted range, the indexed key', present(putSince), present(putAgain.map(nameOf)));
  for (const [id, names] of attached)
    for (const name of names) report.expect(`the lease of the attached key ${name}`, stored.get(name)?.kv.lease, id);
  for (const [name, current] of stored) {
    if (deletions.hides(current)) continue;
    const isAttached = attached.get(current.kv.lease)?.has(name);
    facts.set(`key ${name}`, `${describeVersion(current)}${isAttached ? ', attached' : ''}`);
    // A key that has moved here may be left from an earlier grant of its lease's ID.
    if (isAttached === false && current.came === undefined)
      report.problems.push(`${name} is not attached to its lease`);
  }
  report.summaries.push({ position, facts });
}

const present = (names: readonly string[]): Map<string, string> => new Map(names.map((name) => [name, 'present']));

const sumOf = ({ kv }: Pick<Current, 'kv'>): number => crc32(kv.value);
