// Turns the merged histories of Hexkeep's partitions into the single history that etcd expects.

import { EventType } from '../../../proto/gen/kv.js';
import { SnapshotBlock, type SnapshotChange, type SnapshotHead } from '../../../proto/gen/snapshot.js';
import { toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import type { ExportSpool } from './spool.js';

type Changes = AsyncIterable<readonly SnapshotChange[]>;

export const revisionOf = ({ kv, came }: SnapshotChange): number => came || (kv?.modRevision ?? 0);

function nameOf({ kv }: SnapshotChange): string {
  invariant(kv !== undefined, 'a change has no key');
  return toName(kv.key);
}

/**
 * Drops the records of keys that moved between partitions. Above the compaction revision, the old partition still has
 * the key's history, so they add nothing. At or below it, an arrival may be the only record of its key, and a departure
 * without an arrival means that the key's versions up to then are obsolete.
 */
export async function* withoutMoves(changes: Changes, compactRevision: number): Changes {
  const departed = new Map<string, SnapshotChange>();
  const arrived = new Set<string>();
  let revision = 0;
  const endRevision = (out: SnapshotChange[]): void => {
    for (const [name, departure] of departed) if (!arrived.has(name)) out.push(departure);
    departed.clear();
    arrived.clear();
  };
  for await (const block of changes) {
    const out: SnapshotChange[] = [];
    for (const change of block) {
      if (revisionOf(change) !== revision && departed.size + arrived.size > 0) endRevision(out);
      revision = revisionOf(change);
      if (change.came > compactRevision && change.came > 0) continue;
      if (change.came > 0 && change.type === EventType.DELETE) {
        departed.set(nameOf(change), change);
        continue;
      }
      if (change.came > 0) arrived.add(nameOf(change));
      out.push(change);
    }
    yield out;
  }
  const rest: SnapshotChange[] = [];
  endRevision(rest);
  yield rest;
}

/**
 * Drops compacted versions that the partitions have not removed yet. etcd derives a key's version and create revision
 * from its first entry and the number of later ones, so leftovers with gaps between them would corrupt both.
 */
export async function* withoutCompacted(
  changes: Changes,
  { compactRevision, removedRevision }: SnapshotHead,
  openSpool: () => Promise<ExportSpool>,
): Changes {
  if (removedRevision >= compactRevision) return yield* changes;
  const spool = await openSpool();
  /** By key name, the number of the last change that may have made others obsolete. */
  const newest = new Map<string, number>();
  async function* kept(): Changes {
    let number = 0;
    for await (const bytes of spool.blocks()) {
      yield SnapshotBlock.decode(bytes).events.filter((change) => {
        const isNewest = (newest.get(nameOf(change)) ?? number) === number++;
        return revisionOf(change) === compactRevision || (isNewest && change.type === EventType.PUT);
      });
    }
  }
  try {
    let count = 0;
    let isSpooling = true;
    for await (const block of changes) {
      const events = isSpooling ? block.filter((change) => revisionOf(change) <= compactRevision) : [];
      for (const change of events) {
        if (revisionOf(change) >= removedRevision) newest.set(nameOf(change), count);
        count++;
      }
      if (events.length > 0) await spool.add(SnapshotBlock.encode({ events }));
      if (events.length === block.length) continue;
      if (isSpooling) yield* kept();
      isSpooling = false;
      yield block.slice(events.length);
    }
    if (isSpooling) yield* kept();
  } finally {
    await spool.close();
  }
}
