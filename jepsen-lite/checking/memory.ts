// Compares what a replica derives in memory with its versions: the cache, the key index, counters and lease attachments.

import { crc32 } from 'node:zlib';
import { EMPTY } from '../../proto/wire.js';
import { toName } from '../../src/bytes.js';
import { type Current, refOfCurrent } from '../../src/mvcc/format/state-records.js';
import type { HistoryReader } from '../../src/mvcc/history/history-types.js';
import type { Memory } from '../../src/mvcc/state/memory.js';
import { describeVersion, liveBytesOf, nameOf, type StoreReport } from './report.js';

const TO_LAST = Buffer.of(0);

/** Everything is taken before the first wait, so commands may be applied meanwhile. */
export async function checkMemory(memory: Memory, history: HistoryReader, report: StoreReport): Promise<void> {
  const { versions, deletions, leases } = memory;
  const { cached, indexed } = versions.inspect();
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
  for (const name of indexed ?? []) report.expect(`the existence of the indexed key ${name}`, stored.has(name), true);
  for (const [id, names] of attached)
    for (const name of names) report.expect(`the lease of the attached key ${name}`, stored.get(name)?.kv.lease, id);
  const index = indexed && new Set(indexed);
  for (const [name, current] of stored) {
    if (deletions.hides(current)) continue;
    const isAttached = attached.get(current.kv.lease)?.has(name);
    facts.set(`key ${name}`, `${describeVersion(current)}${isAttached ? ', attached' : ''}`);
    if (index !== undefined) report.expect(`the presence of ${name} in the key index`, index.has(name), true);
    // A key that has moved here may be left from an earlier grant of its lease's ID.
    if (isAttached === false && current.came === undefined)
      report.problems.push(`${name} is not attached to its lease`);
  }
  report.summaries.push({ position, facts });
}

const sumOf = ({ kv }: Pick<Current, 'kv'>): number => crc32(kv.value);
