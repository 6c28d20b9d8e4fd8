// Reads the keys under a prefix from a snapshot. A snapshot is in revision order, so this is an external merge sort.

import { EventType, KeyValue } from '../../../../../proto/gen/kv.js';
import type { SnapshotHead } from '../../../../../proto/gen/snapshot.js';
import { startsWith } from '../../../../../proto/slots.js';
import type { SnapshotSource } from '../../../../../src/backup/snapshot-source.js';
import { Exit, ExitError } from '../../../exit.js';
import type { Progress } from '../../../output/progress.js';
import { fromBytes } from '../../../text.js';
import { lacksText } from '../../snapshots/missing-partitions.js';
import type { Spool, Stored } from './spool.js';

const RUN_BYTES = 32 * 1024 * 1024;
const PAGE_BYTES = 64 * 1024;
const ENTRY_OVERHEAD_BYTES = 200;

/** A key and its encoded KeyValue, or undefined for a deletion. Both are byte strings, which pin no larger buffer. */
type Entry = readonly [name: string, encoded: string | undefined];
type SortedRun = readonly Stored<Entry[]>[];

const bytesOf = ([name, encoded = '']: Entry): number => name.length + encoded.length + ENTRY_OVERHEAD_BYTES;

async function storeRun(spool: Spool, entries: ReadonlyMap<string, string | undefined>): Promise<SortedRun> {
  const pages: Stored<Entry[]>[] = [];
  let page: Entry[] = [];
  let bytes = 0;
  for (const name of [...entries.keys()].sort()) {
    const entry: Entry = [name, entries.get(name)];
    page.push(entry);
    bytes += bytesOf(entry);
    if (bytes < PAGE_BYTES) continue;
    pages.push(await spool.store(page));
    [page, bytes] = [[], 0];
  }
  return [...pages, await spool.store(page)];
}

async function* entriesOf(run: SortedRun): AsyncGenerator<Entry, undefined> {
  for (const page of run) yield* await page();
}

async function* merge(runs: readonly SortedRun[]): AsyncGenerator<KeyValue, undefined> {
  const cursors = await Promise.all(
    runs.map(entriesOf).map(async (rest) => ({ rest, entry: (await rest.next()).value })),
  );
  for (;;) {
    let lowest: Entry | undefined;
    // Among equal keys the last run wins, because it has the newest change.
    for (const { entry } of cursors)
      if (entry !== undefined && (lowest === undefined || entry[0] <= lowest[0])) lowest = entry;
    if (lowest === undefined) return;
    const [name, encoded] = lowest;
    for (const cursor of cursors) if (cursor.entry?.[0] === name) cursor.entry = (await cursor.rest.next()).value;
    if (encoded !== undefined) yield KeyValue.decode(Buffer.from(encoded, 'latin1'));
  }
}

export interface SnapshotSelection {
  readonly prefix: Buffer;
  /** Default: the snapshot's own revision. */
  readonly revision?: number | undefined;
  readonly runBytes?: number;
}

/** Reads the whole source first, so that no key comes from a file whose checksum is wrong. */
export async function snapshotKeys(
  source: Pick<SnapshotSource, 'blocks'>,
  { prefix, revision: wanted, runBytes = RUN_BYTES }: SnapshotSelection,
  spool: Spool,
  progress: Progress,
): Promise<{ revision: number; clusterId: bigint; keys: AsyncGenerator<KeyValue, undefined> }> {
  const runs: SortedRun[] = [];
  const entries = new Map<string, string | undefined>();
  let [revision, clusterId, bytes] = [0, 0n, 0];
  for await (const { head, events } of source.blocks()) {
    if (head !== undefined) [revision, clusterId] = [checked(head, wanted), head.clusterId];
    checkComplete(head?.missing ?? [], prefix, revision);
    for (const { type, kv, came } of events) {
      if (kv === undefined || kv.modRevision > revision || !prefix.equals(kv.key.subarray(0, prefix.length))) continue;
      // The key only moved to another partition.
      if (type === EventType.DELETE && came > 0) continue;
      const entry: Entry = [fromBytes(kv.key), type === EventType.DELETE ? undefined : fromBytes(KeyValue.encode(kv))];
      entries.set(...entry);
      bytes += bytesOf(entry);
    }
    progress.update(events.at(-1)?.kv?.modRevision ?? 0, revision);
    if (bytes < runBytes) continue;
    runs.push(await storeRun(spool, entries));
    entries.clear();
    bytes = 0;
  }
  return { revision, clusterId, keys: merge([...runs, await storeRun(spool, entries)]) };
}

/** An undo would take the keys that were not copied for keys that did not exist, and delete them. */
function checkComplete(missing: SnapshotHead['missing'], prefix: Buffer, revision: number): void {
  const overlaps = (other: Uint8Array): boolean => startsWith(other, prefix) || startsWith(prefix, other);
  const lacking = missing.find(
    (one) => one.after < revision && (one.prefixes.length === 0 || one.prefixes.some(overlaps)),
  );
  if (lacking !== undefined)
    throw new ExitError(
      Exit.error,
      `the earlier state ${lacksText(lacking)}: choose an earlier point or another prefix`,
    );
}

function checked({ revision, compactRevision }: SnapshotHead, wanted = revision): number {
  if (wanted >= compactRevision && wanted <= revision) return wanted;
  const range = `${Math.max(1, compactRevision)} to ${revision}`;
  throw new ExitError(Exit.error, `the snapshot has revisions ${range}, which do not include ${wanted}`);
}
