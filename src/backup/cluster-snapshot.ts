// A consistent cut: the whole cluster at one revision, merged from the parts that the partitions provide.

import type { SnapshotBlock, SnapshotChange, SnapshotHead, SnapshotLease } from '../../proto/gen/snapshot.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { byPlace, RANGE_BLOCKS, SUB_BY_KEY } from '../mvcc/state-machine-types.js';
import type { ReadPart } from './partition-sources.js';

export interface CutSource {
  readonly readPart: ReadPart;
  /**
   * Returns the newest assigned revision and the partitions that hold the data at that revision. The revision is read
   * after this call began, so it covers every write that was acknowledged before the call (C3).
   */
  newest(): Promise<Moment>;
}

export interface Moment {
  readonly revision: number;
  /** Partition numbers. */
  readonly partitions: readonly number[];
}

/**
 * Maximum attempts to start a snapshot. If a compaction passes its revision before every partition has opened a
 * point-in-time view, the snapshot is retried at a newer revision.
 */
const ATTEMPTS_MAX = 10;

/**
 * Yields the cluster's state at exactly one revision, which was the newest at some time after this call: a header
 * block, all leases, then all key changes. Only one block per partition is held in memory. Throws RpcError.
 */
export async function* cut(source: CutSource): AsyncGenerator<SnapshotBlock, void, void> {
  const parts = await open(source);
  try {
    yield { head: headOf(parts.map((part) => part.head)), leases: [], events: [] };
    for await (const leases of merged(
      parts,
      (part) => part.lease,
      byId,
      () => 0,
    )) {
      yield { head: undefined, leases, events: [] };
    }
    const renumber = renumbering();
    for await (const events of merged(parts, (part) => part.event, byRevision, bytesOf)) {
      yield { head: undefined, leases: [], events: events.map(renumber) };
    }
  } finally {
    await Promise.all(parts.map((part) => part.close()));
  }
}

async function open(source: CutSource): Promise<Part[]> {
  for (let attempt = 1; ; attempt++) {
    const { revision, partitions } = await source.newest();
    const opening = partitions.map((partition) => Part.open(partition, source.readPart(partition, revision)));
    const outcomes = await Promise.allSettled(opening);
    const parts = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
    if (parts.length === outcomes.length) return parts;
    await Promise.all(parts.map((part) => part.close()));
    const reasons = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
    const other = reasons.find((reason) => !errors.compacted.is(reason));
    if (other !== undefined || attempt === ATTEMPTS_MAX) throw other ?? reasons[0];
  }
}

/**
 * Merges the partitions' snapshot headers. A revision that is compacted in one partition counts as compacted in all,
 * because the others will follow.
 */
const headOf = (heads: readonly SnapshotHead[]): SnapshotHead => ({
  ...(heads[0] as SnapshotHead),
  compactRevision: Math.max(...heads.map((head) => head.compactRevision)),
  removedRevision: Math.min(...heads.map((head) => head.removedRevision)),
  sizes: heads.flatMap(({ sizes }) => sizes),
});

/** One partition's part of the snapshot, read record by record. */
class Part {
  readonly head: SnapshotHead;
  readonly #blocks: AsyncGenerator<SnapshotBlock, void, void>;
  #block: SnapshotBlock | undefined;
  #at = 0;

  private constructor(head: SnapshotHead, blocks: AsyncGenerator<SnapshotBlock, void, void>) {
    this.head = head;
    this.#blocks = blocks;
  }

  static async open(partition: number, blocks: AsyncGenerator<SnapshotBlock, void, void>): Promise<Part> {
    const first = await blocks.next();
    const head = first.done === true ? undefined : first.value.head;
    if (head === undefined) throw new Error('a snapshot part does not begin with a header block');
    const part = new Part({ ...head, sizes: head.sizes.map(({ bytes }) => ({ partition, bytes })) }, blocks);
    await part.load();
    return part;
  }

  /** The current record, if it is a lease. */
  get lease(): SnapshotLease | undefined {
    return this.#block?.leases[this.#at];
  }

  /** The current record, if it is a change. */
  get event(): SnapshotChange | undefined {
    return this.#block?.events[this.#at];
  }

  /** Advances to the next record. Returns false if the next block must be loaded first. */
  step(): boolean {
    this.#at++;
    return this.lease !== undefined || this.event !== undefined;
  }

  async load(): Promise<void> {
    this.#at = 0;
    do {
      const next = await this.#blocks.next();
      this.#block = next.done === true ? undefined : next.value;
    } while (this.#block !== undefined && this.#block.leases.length + this.#block.events.length === 0);
  }

  async close(): Promise<void> {
    await this.#blocks.return();
  }
}

/**
 * Merges the sorted records of all parts into blocks. On a tie, the records of the lower partition come first, in their
 * original order.
 */
async function* merged<T>(
  parts: readonly Part[],
  recordOf: (part: Part) => T | undefined,
  isBefore: (a: T, b: T) => boolean,
  bytesOf: (record: T) => number,
): AsyncGenerator<T[]> {
  let block: T[] = [];
  let bytes = 0;
  for (;;) {
    let from: Part | undefined;
    let record: T | undefined;
    for (const part of parts) {
      const candidate = recordOf(part);
      if (candidate === undefined || (record !== undefined && !isBefore(candidate, record))) continue;
      from = part;
      record = candidate;
    }
    if (from === undefined || record === undefined) break;
    block.push(record);
    bytes += bytesOf(record);
    if (!from.step()) await from.load();
    if (block.length < limits.snapshotBlockRecords && bytes < limits.snapshotChunkBytes) continue;
    yield block;
    block = [];
    bytes = 0;
  }
  if (block.length > 0) yield block;
}

const byId = (a: SnapshotLease, b: SnapshotLease): boolean => BigInt.asUintN(64, a.ID) < BigInt.asUintN(64, b.ID);
const NO_KEY = Buffer.alloc(0);
const revisionOf = ({ kv, came }: SnapshotChange): number => came || (kv?.modRevision ?? 0);
const placeOf = ({ sub, kv }: SnapshotChange) => ({ sub, kv: { key: kv?.key ?? NO_KEY } });

function byRevision(a: SnapshotChange, b: SnapshotChange): boolean {
  const order = revisionOf(a) - revisionOf(b);
  return order < 0 || (order === 0 && byPlace(placeOf(a), placeOf(b)) < 0);
}

/** Gives distinct sub-revisions to the merged keys of a range deletion, of which each partition has numbered its own. */
function renumbering(): (change: SnapshotChange) => SnapshotChange {
  let last: SnapshotChange | undefined;
  return (change) => {
    if (change.sub < RANGE_BLOCKS.start || change.sub >= SUB_BY_KEY) return change;
    const next = last !== undefined && revisionOf(last) === revisionOf(change) ? last.sub + 1 : 0;
    last = { ...change, sub: Math.max(change.sub, next) };
    return last;
  };
}

const bytesOf = ({ kv }: SnapshotChange): number => (kv?.key.length ?? 0) + (kv?.value.length ?? 0);
