// Checks by content that a source still has the timeline that a consumer has copied (docs/design/backup.md).

import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import type { SnapshotChange } from '../../../proto/gen/snapshot.js';
import { toName } from '../../bytes.js';
import { crc32 } from '../../checksum.js';
import { errors, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { partitionsIn } from './missing.js';
import type { ChangeSource } from './source.js';

/** The source has lost revisions that the consumer has, and may have issued them again for other changes. */
export class DivergenceError extends Error {
  override readonly name = 'DivergenceError';
}

export const wentBack = (revision: number): DivergenceError =>
  new DivergenceError(`the source was rolled back to a revision before ${revision}`);

/** The checksums of one revision. They are sums, because each partition orders its own events. */
interface Mark {
  readonly revision: number;
  puts: number;
  putCount: number;
  deletions: number;
  bytes: number;
  /** The partitions that were left out when the revision was copied. */
  readonly without: string;
}

type Changes = Pick<ChangeBatch, 'revision'> & {
  readonly events: readonly Pick<SnapshotChange, 'type' | 'kv'>[];
  readonly missing?: ChangeBatch['missing'];
};

/** The lease is left out, because the import of an etcd snapshot drops one that does not exist. */
export const checksumOfPut = ({ key, value, createRevision, modRevision, version }: KeyValue): number =>
  crc32(value, crc32(key, crc32(`${key.length} ${createRevision} ${modRevision} ${version}`)));

const emptyMark = (revision: number, without = ''): Mark => ({
  revision,
  puts: 0,
  putCount: 0,
  deletions: 0,
  bytes: 0,
  without,
});
const bytesOf = ({ key, value }: KeyValue): number => key.length + value.length;

/**
 * Adds changes to `marks`, in revision order. A put does not count if its own revision deletes the key again, because a
 * standby's reload and etcd's compaction leave such a put out.
 */
class Marker {
  /** The checksums of the puts that count in the last mark, by key. */
  readonly #puts = new Map<string, number>();

  add(marks: Mark[], type: SnapshotChange['type'], kv: KeyValue, without: string): void {
    if (marks.at(-1)?.revision !== kv.modRevision) {
      marks.push(emptyMark(kv.modRevision, without));
      this.#puts.clear();
    }
    const mark = marks.at(-1) as Mark;
    const name = toName(kv.key);
    mark.puts = (mark.puts - (this.#puts.get(name) ?? 0)) >>> 0;
    if (type === EventType.DELETE) {
      mark.deletions = (mark.deletions + crc32(kv.key, 1)) >>> 0;
      this.#puts.delete(name);
    } else {
      const checksum = checksumOfPut(kv);
      mark.puts = (mark.puts + checksum) >>> 0;
      this.#puts.set(name, checksum);
    }
    mark.putCount = this.#puts.size;
    mark.bytes += bytesOf(kv);
  }
}

/** The checksums of the newest revisions of a timeline. */
export class Trail {
  /** Invariant: `#marks` has every revision in (`after`, `revision`] that changed a key, in order. */
  after: number;
  revision: number;
  #marks: Mark[] = [];
  readonly #marker = new Marker();
  #bytes = 0;
  /** Whether older revisions have been dropped for lack of space. */
  isFull = false;
  /** The last revision that was copied without some partition. Up to it, a revision may have changes and no mark. */
  partialUpTo = 0;

  constructor(after: number) {
    this.after = after;
    this.revision = after;
  }

  get isEmpty(): boolean {
    return this.#marks.length === 0;
  }

  get marks(): readonly Readonly<Mark>[] {
    return this.#marks;
  }

  /** Appends the changes up to `revision`. The last revision may continue in the next call. */
  add({ revision, events, missing = [] }: Changes): void {
    if (missing.length > 0) this.partialUpTo = revision;
    const without = partitionsIn(missing);
    for (const { type, kv } of events) {
      if (kv === undefined || kv.modRevision <= this.after) continue;
      this.#marker.add(this.#marks, type, kv, without);
      this.#bytes += bytesOf(kv);
    }
    this.revision = Math.max(this.revision, revision);
    this.#trim();
  }

  prepend(older: Trail): void {
    invariant(older.revision === this.after && !this.isFull, 'a trail must have no hole');
    this.#marks = [...older.#marks, ...this.#marks];
    this.#bytes += older.#bytes;
    this.after = older.after;
    this.isFull = older.isFull;
    this.partialUpTo ||= older.partialUpTo;
    this.#trim();
  }

  #trim(): void {
    const { trailRevisionsMax, trailBytesMax } = limits;
    let count = 0;
    for (const { revision, bytes } of this.#marks) {
      const left = this.#marks.length - count;
      if (left === 1 || (left <= trailRevisionsMax && this.#bytes <= trailBytesMax)) break;
      this.#bytes -= bytes;
      this.after = revision;
      this.isFull = true;
      count++;
    }
    this.#marks.splice(0, count);
  }
}

/**
 * Reads the trail's revisions from the source again, as far as it has not compacted them. Resolves to false if no
 * change was left to compare. Rejects with DivergenceError if they differ, or if the source has not reached them.
 */
export async function checkTrail(source: ChangeSource, trail: Trail, signal: AbortSignal): Promise<boolean> {
  // The trail may grow meanwhile.
  const { revision, after: oldest, partialUpTo } = trail;
  const all = [...trail.marks];
  const isBehind = async (): Promise<boolean> => (await source.status(signal)).revision < revision;
  // A release before cluster version 6 may report an older revision while it elects a sequencer. It responds only after
  // that election, so the second response is exact.
  if ((await isBehind()) && (await isBehind())) throw wentBack(revision);
  // Every cluster begins at revision 1, without keys.
  if (revision <= 1) return true;
  // Revisions without changes are compared too, because a source that has gone back may have used them.
  const starts = all.length === 0 && oldest < revision ? [oldest + 1] : [];
  for (let count = all.length; count > 0; count = count === 1 ? 0 : Math.ceil(count / 4))
    starts.push((all.at(-count) as Mark).revision);
  for (const first of starts) {
    const marks = all.filter((mark) => mark.revision >= first);
    try {
      await compare(source.follow(first - 1, signal), marks, { first, upTo: revision, partialUpTo });
      return marks.length > 0;
    } catch (error) {
      signal.throwIfAborted();
      if (errors.futureRevision.is(error)) throw wentBack(revision);
      if (!errors.compacted.is(error)) throw error;
    }
  }
  return false;
}

/**
 * For copies of different partitions. A partial copy has a subset of the puts of a complete one, so it must have fewer
 * or the same. Two partial copies cannot be compared.
 */
function mayAgree(a: Mark, b: Mark): boolean {
  const [complete, partial] = a.without === '' ? [a, b] : [b, a];
  return complete.without !== '' || partial.putCount < complete.putCount || partial.puts === complete.puts;
}

async function compare(
  batches: AsyncIterable<ChangeBatch>,
  own: readonly Mark[],
  { first, upTo, partialUpTo }: { readonly first: number; readonly upTo: number; readonly partialUpTo: number },
): Promise<void> {
  const expected = new Map(own.map((mark) => [mark.revision, mark]));
  const checkSame = (found: Mark): void => {
    const { revision } = found;
    if (!expected.has(revision) && revision <= partialUpTo) return;
    const mark = expected.get(revision) ?? emptyMark(revision, found.without);
    expected.delete(revision);
    // The first revision may be the one at which either side has compacted, which removes its deletions.
    const isSame = mark.puts === found.puts && (revision === first || mark.deletions === found.deletions);
    if (mark.without === found.without ? isSame : mayAgree(mark, found)) return;
    throw new DivergenceError(`the source was rolled back, and now has other changes at revision ${revision}`);
  };
  for await (const batch of batches) {
    const without = partitionsIn(batch.missing);
    const found: Mark[] = [];
    const marker = new Marker();
    for (const { type, kv } of batch.events)
      if (kv !== undefined && kv.modRevision <= upTo) marker.add(found, type, kv, without);
    for (const mark of found) checkSame(mark);
    for (const revision of expected.keys()) {
      if (revision > batch.revision) break;
      checkSame(emptyMark(revision, without));
    }
    if (batch.revision >= upTo) return;
  }
  throw new Error('the change stream ended');
}
