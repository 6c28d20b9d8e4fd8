// Reads in a cluster with several partitions. Every response is a snapshot of the cluster at one revision, however many
// partitions it touches (rules C1 to C4 of docs/design/rules.md).

import type { KeyValue } from '../../proto/gen/kv.js';
import { type RangeRequest, type RangeResponse, SortOrder, SortTarget } from '../../proto/gen/rpc.js';
import { Code, errors, invariant, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { fetchesAll, isInKeyOrder, shapeRange } from '../mvcc/eval/range-response.js';
import { LimitedKeys, merged } from '../mvcc/read/range-streams.js';
import type { TakeKeys } from '../mvcc/state-machine-types.js';
import { carried } from '../rpc/call-record.js';
import type { Clock } from '../runtime/ports.js';
import type { Revisions } from '../sequencer/sequencer.js';

/** The source of snapshot revisions. */
export type CurrentRevision = Pick<
  Revisions,
  'current' | 'hasSequencer' | 'known' | 'learn' | 'isStill' | 'isSinglePartition'
>;

/** A view of some partitions at one revision, up to which they have applied all writes. */
export interface ReadSnapshot {
  readonly revision: number;
  /** See GroupReader.range for `take`. A sorted range is collected as a whole. */
  range(request: RangeRequest, take?: TakeKeys): Promise<RangeResponse>;
}

export function snapshotAt(groups: readonly GroupHandle[], revision: number): ReadSnapshot {
  return { revision, range: (request, take) => rangeOver(groups, request, revision, take) };
}

interface Newest {
  readonly revision: number;
  /** Whether `revision` also covers the writes that all other partitions acknowledged before the call. */
  readonly coversAllPartitions: boolean;
}

/**
 * A linearizable snapshot of `groups`: its revision is at least that of every write to them that was acknowledged
 * before this call. Resolves when they have applied everything up to that revision.
 */
export async function newestSnapshot(
  groups: readonly GroupHandle[],
  revisions: CurrentRevision | undefined,
): Promise<ReadSnapshot & Newest> {
  const closedRevisionOf = carried((group: GroupHandle) => group.reader.closedRevision());
  const newest = await newestOf(groups, revisions);
  const { revision } = newest;
  if (groups.length === 1) return { ...snapshotAt(groups, revision), ...newest };
  // Every partition must confirm, after the revision was obtained, that it has applied all its writes up to that
  // revision (C3).
  const closed = await Promise.all(groups.map(closedRevisionOf));
  invariant(Math.min(...closed) >= revision, `snapshot revision ${revision} is above a closed revision: ${closed}`);
  return { ...snapshotAt(groups, revision), ...newest };
}

/**
 * A revision at least as high as that of every write to `groups` acknowledged before this call. With a single group,
 * everything up to it is also applied.
 */
export async function newestRevision(
  groups: readonly GroupHandle[],
  revisions: CurrentRevision | undefined,
): Promise<number> {
  return (await newestOf(groups, revisions)).revision;
}

async function newestOf(groups: readonly GroupHandle[], revisions: CurrentRevision | undefined): Promise<Newest> {
  const [only, ...others] = groups;
  if (only !== undefined && others.length === 0) {
    return { revision: await atNewest(revisions, () => only.reader.closedRevision()), coversAllPartitions: false };
  }
  invariant(revisions !== undefined, 'several partitions without a sequencer');
  // Query the sequencer after the request arrived, so that the revision covers every write acknowledged before it (C3).
  const sequenced = await askSequencer(revisions);
  return {
    revision: sequenced ?? (await highestHeader(groups, revisions)),
    coversAllPartitions: sequenced !== undefined,
  };
}

/**
 * A linearizable read of one partition (C1). `read` must read at a closed revision (one up to which the partition has
 * applied all its writes), no lower than the highest revision that this node knows when `read` is called. The result's
 * revision is then at least that of every write acknowledged before this call, in any partition. With a single
 * partition (`revisions` is undefined), every read has that property.
 *
 * While the cluster is idle, the read and the sequencer query run concurrently. A result at or above the sequencer's
 * revision is valid whichever finished first; a result below it is read again.
 */
export const atNewest = <T>(
  revisions: CurrentRevision | undefined,
  read: () => Promise<T>,
  revisionOf: (found: T) => number = Number,
): Promise<T> => (revisions === undefined ? read() : readNewest(revisions, carried(read), revisionOf));

async function readNewest<T>(
  revisions: CurrentRevision,
  read: () => Promise<T>,
  revisionOf: (found: T) => number,
): Promise<T> {
  if (revisions.isSinglePartition) {
    const found = await read();
    // I11: check again, because the sequencer may have taken over during the read.
    if (revisions.isSinglePartition) return found;
  }
  if (revisions.isStill) {
    const [found, sequenced] = await Promise.all([read(), askSequencer(revisions)]);
    if (sequenced === undefined || sequenced <= revisionOf(found)) return found;
  } else await askSequencer(revisions);
  return read();
}

/** The sequencer's latest revision, or undefined if the sequencer is unavailable. */
async function askSequencer(revisions: CurrentRevision): Promise<number | undefined> {
  if (!revisions.hasSequencer) return undefined;
  try {
    return await revisions.current();
  } catch (error) {
    if (error instanceof RpcError && error.code === Code.unavailable) return undefined;
    throw error;
  }
}

/**
 * The snapshot revision when the sequencer is unavailable (C3): the highest revision that any of `groups` reports as
 * fully applied. All are asked, because no single partition knows what the others have acknowledged.
 */
async function highestHeader(groups: readonly GroupHandle[], revisions: CurrentRevision): Promise<number> {
  const headers = await Promise.all(groups.map(({ reader }) => reader.closedRevision()));
  const revision = Math.max(...headers);
  // Remember the revision, so that later reads wait until their partitions have applied all writes up to it.
  revisions.learn(revision);
  return revision;
}

/**
 * C4: learns whether a revision that a client requested has been assigned, without adopting it as known. Rejects with
 * noLeader if that cannot be determined without the sequencer. Only the read itself rejects a future revision, because it
 * may be in the branch of a transaction that does not run.
 */
async function learnAbout(revision: number, groups: readonly GroupHandle[], revisions: CurrentRevision): Promise<void> {
  if (revision <= revisions.known) return;
  const newest = await askSequencer(revisions);
  if (newest === undefined && revision > (await highestHeader(groups, revisions))) throw errors.noLeader();
}

async function rangeOver(
  groups: readonly GroupHandle[],
  request: RangeRequest,
  now: number,
  take: TakeKeys | undefined,
): Promise<RangeResponse> {
  if (request.revision > now) throw errors.futureRevision();
  const revision = request.revision > 0 ? request.revision : now;
  const [only] = groups;
  if (only !== undefined && groups.length === 1) return only.reader.rangeAt(request, revision, take);
  const part = partOf(request);
  if (take !== undefined && isInKeyOrder(request)) {
    const keys = new LimitedKeys(request, take);
    const reads = groups.map(
      ({ reader }) =>
        (one: TakeKeys) =>
          reader.rangeAt(part, revision, one),
    );
    const counted = (count: number): void => {
      keys.count += count;
    };
    for await (const batch of merged(reads, counted)) await keys.take(batch);
    return keys.response;
  }
  const responses = await Promise.all(groups.map((group) => group.reader.rangeAt(part, revision)));
  const count = responses.reduce((sum, response) => sum + response.count, 0);
  return shapeRange(request, sortedByKey(responses.map((response) => response.kvs)), count);
}

/**
 * The request to send to each partition. The first keys of the whole range, in any order, are among the first keys of
 * its parts, so each partition filters, sorts and limits its own part. `shapeRange` then does so for the merged result.
 */
function partOf(request: RangeRequest): RangeRequest {
  const { limit, keysOnly, sortTarget } = request;
  return {
    ...request,
    // One key beyond the limit is needed to set `more`.
    limit: limit > 0 ? Math.min(limit + 1, Number.MAX_SAFE_INTEGER) : 0,
    keysOnly: keysOnly && sortTarget !== SortTarget.VALUE,
    // Such a request sorts only the first keys in key order.
    ...(!fetchesAll(request) && { sortOrder: SortOrder.NONE, sortTarget: SortTarget.KEY }),
  };
}

/** Merges lists into one that is sorted by key. */
function sortedByKey(lists: readonly (readonly KeyValue[])[]): KeyValue[] {
  return lists.flat().sort((a, b) => Buffer.compare(a.key, b.key));
}

// The rest of this file picks a read's revision by how stale the response may be. A read uses the local replicas if
// they are fresh enough, and otherwise contacts the leaders.

/** The two extremes of a read's maximum staleness, in ms. Any value in between means bounded staleness. */
export const LINEARIZABLE = 0;
export const SERIALIZABLE = Number.POSITIVE_INFINITY;

/** Records that every write acknowledged before `asOfMs` has a revision at or below `revision`. */
interface Proof {
  /** The partitions that the proof covers. Undefined means all. */
  readonly groups: readonly GroupHandle[] | undefined;
  readonly revision: number;
  readonly asOfMs: number;
}

export class ReadSnapshots {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #revisions: CurrentRevision | undefined;
  /**
   * Freshness proofs from multi-partition reads, newest first. Each names a revision that was current at a known time.
   */
  #proofs: readonly Proof[] = [];
  /** Background refreshes in flight: one per partition, and one for all multi-partition reads. */
  readonly #refreshing = new Set<GroupHandle | 'several'>();

  /** `revisions` is undefined if the cluster has a single partition. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, revisions: CurrentRevision | undefined) {
    this.#clock = clock;
    this.#revisions = revisions;
  }

  /**
   * Whether the local replicas of `groups` contain every write acknowledged more than `ageMsMax` ago. Staleness is
   * measured on this node's clock alone, from the *start* of its last query to the leaders. False if a group has no
   * local replica.
   */
  isWithin(groups: readonly GroupHandle[], ageMsMax: number): boolean {
    if (ageMsMax === LINEARIZABLE || !groups.every(({ isHere }) => isHere)) return false;
    if (ageMsMax === SERIALIZABLE) return true;
    const ageMs = this.#clock.monotonicMs() - this.#asOfMs(groups);
    // Allow for a slow clock, which underestimates the elapsed time.
    const shownMsMax = ageMsMax * (1 - limits.clockRateErrorMax);
    if (ageMs > shownMsMax) return false;
    if (ageMs > shownMsMax / 2) this.#refresh(groups);
    return true;
  }

  #asOfMs(groups: readonly GroupHandle[]): number {
    const [only, ...others] = groups;
    if (only !== undefined && others.length === 0) return only.closed.asOfMs;
    // Partitions that are each fresh do not necessarily form a fresh snapshot, so a proof that covers all of them is
    // needed.
    const closed = closedIn(groups);
    const proof = this.#proofs.find((one) => one.revision <= closed && covers(one, groups));
    return proof?.asOfMs ?? Number.NEGATIVE_INFINITY;
  }

  /**
   * A snapshot of the local replicas of `groups`, if that is at most `ageMsMax` stale and not older than `named`, the
   * highest revision that the client requests.
   */
  local(groups: readonly GroupHandle[], ageMsMax: number, named = 0): ReadSnapshot | undefined {
    if (!this.isWithin(groups, ageMsMax)) return undefined;
    const revision = closedIn(groups);
    if (named > revision) return undefined;
    // One partition has compacted the revision that another has only just reached, so no common local revision is
    // readable.
    const isCompacted = groups.some(({ store }) => store.revision > revision && store.compactRevision > revision);
    return isCompacted ? undefined : snapshotAt(groups, revision);
  }

  /** A linearizable snapshot. It is not older than `named`, unless that is a future revision. */
  async newest(groups: readonly GroupHandle[], named = 0): Promise<ReadSnapshot> {
    const takeSnapshot = carried(newestSnapshot);
    if (this.#revisions !== undefined) await learnAbout(named, groups, this.#revisions);
    const asOfMs = this.#clock.monotonicMs();
    const snapshot = await takeSnapshot(groups, this.#revisions);
    if (groups.length > 1)
      this.#addProof({
        groups: snapshot.coversAllPartitions ? undefined : groups,
        revision: snapshot.revision,
        asOfMs,
      });
    return snapshot;
  }

  #addProof(proof: Proof): void {
    const [newest] = this.#proofs;
    if (newest !== undefined && proof.asOfMs < newest.asOfMs + limits.freshnessProofsApartMs) return;
    this.#proofs = [proof, ...this.#proofs.slice(0, limits.freshnessProofsMax - 1)];
  }

  /** Refreshes in the background before the local state gets too stale, so that similar reads never have to wait. */
  #refresh(groups: readonly GroupHandle[]): void {
    const scope = groups.length === 1 ? (groups[0] as GroupHandle) : 'several';
    if (this.#refreshing.has(scope)) return;
    this.#refreshing.add(scope);
    const over = (): boolean => this.#refreshing.delete(scope);
    this.newest(groups).then(over, over);
  }
}

const covers = (proof: Proof, groups: readonly GroupHandle[]): boolean =>
  proof.groups === undefined || groups.every((group) => proof.groups?.includes(group));

/**
 * The highest revision up to which all `groups` have applied every write (have closed it). A read at it never sees part
 * of a transaction, because a partition does not close the revision of an unfinished transaction.
 */
export const closedIn = (groups: readonly GroupHandle[]): number =>
  Math.min(...groups.map(({ closed }) => closed.revision));
