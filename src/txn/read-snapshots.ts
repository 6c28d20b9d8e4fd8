// Reads of a cluster with several partitions: each answer is a snapshot of the cluster at one revision, however
// many partitions it touches (rules C1 to C4 of docs/design/rules.md).

import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeRequest, type RangeResponse, SortOrder, SortTarget } from '../../proto/gen/rpc.js';
import { Code, errors, invariant, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/types.js';
import { fetchesAll, shapeRange } from '../mvcc/eval/range-response.js';
import type { Clock } from '../runtime/ports.js';
import type { Revisions } from '../sequencer/sequencer.js';

/** Where snapshots get their revision from. */
export type CurrentRevision = Pick<Revisions, 'current' | 'hasSequencer' | 'known' | 'learn'> &
  Partial<Pick<Revisions, 'isStill' | 'isSinglePartition'>>;

/** Some partitions at one revision, of which this node has applied everything. */
export interface ReadSnapshot {
  readonly revision: number;
  range(request: RangeRequest): Promise<RangeResponse>;
}

export function snapshotAt(groups: readonly GroupHandle[], revision: number): ReadSnapshot {
  return { revision, range: (request) => rangeOver(groups, request, revision) };
}

interface Newest {
  readonly revision: number;
  /** Writes to other partitions that were acknowledged before the call are at or below it, too. */
  readonly isOfAll: boolean;
}

/**
 * Resolves when this node has applied everything of `groups` at or below one revision, which is at least that of each
 * write to them that was acknowledged before this call.
 */
export async function newestSnapshot(
  groups: readonly GroupHandle[],
  revisions: CurrentRevision | undefined,
): Promise<ReadSnapshot & Newest> {
  const newest = await newestOf(groups, revisions);
  const { revision } = newest;
  if (groups.length === 1) return { ...snapshotAt(groups, revision), ...newest };
  // C3: closed in every partition, as each says after the revision was asked for.
  const closed = await Promise.all(groups.map((group) => group.reader.closedRevision()));
  invariant(Math.min(...closed) >= revision, `a snapshot at ${revision} where ${closed} are closed`);
  return { ...snapshotAt(groups, revision), ...newest };
}

/** At least that of each write to `groups` that was acknowledged before this call. Of one group, all of it is applied here. */
export async function newestRevision(
  groups: readonly GroupHandle[],
  revisions: CurrentRevision | undefined,
): Promise<number> {
  return (await newestOf(groups, revisions)).revision;
}

async function newestOf(groups: readonly GroupHandle[], revisions: CurrentRevision | undefined): Promise<Newest> {
  const [only, ...others] = groups;
  if (only !== undefined && others.length === 0) {
    return { revision: await atNewest(revisions, () => only.reader.closedRevision()), isOfAll: false };
  }
  invariant(revisions !== undefined, 'several partitions without a sequencer');
  // C3: asked after the request came.
  const told = await askSequencer(revisions);
  return { revision: told ?? (await highestHeader(groups, revisions)), isOfAll: told !== undefined };
}

/**
 * C1: reads one partition by `read`, at a closed revision no less than what this node knows when it is called. What is found is at a revision no
 * less than that of any write that was acknowledged before this call, whatever its partition. With one partition (`revisions`
 * undefined) any read is.
 *
 * While nothing is written both are asked at once: what is found at the revision that the sequencer tells, or above, holds
 * whichever came first. What is found below it does not, and is read again.
 */
export const atNewest = <T>(
  revisions: CurrentRevision | undefined,
  read: () => Promise<T>,
  revisionOf: (found: T) => number = Number,
): Promise<T> => (revisions === undefined ? read() : readNewest(revisions, read, revisionOf));

async function readNewest<T>(
  revisions: CurrentRevision,
  read: () => Promise<T>,
  revisionOf: (found: T) => number,
): Promise<T> {
  if (revisions.isSinglePartition === true) {
    const found = await read();
    // I11: else the sequencer has taken over meanwhile.
    if (revisions.isSinglePartition) return found;
  }
  if (revisions.isStill === true) {
    const [found, told] = await Promise.all([read(), askSequencer(revisions)]);
    if (told === undefined || told <= revisionOf(found)) return found;
  } else await askSequencer(revisions);
  return read();
}

/** What the sequencer says; undefined: it can not be asked now. */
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
 * C3 without a sequencer: of all the partitions that are read. One of them alone does not know what was acknowledged in
 * the others.
 */
async function highestHeader(groups: readonly GroupHandle[], revisions: CurrentRevision): Promise<number> {
  const headers = await Promise.all(groups.map(({ reader }) => reader.closedRevision()));
  const revision = Math.max(...headers);
  // So that what is closed from now on is at least that.
  revisions.learn(revision);
  return revision;
}

/**
 * C4: what a client names is nothing that this node knows. Rejects with futureRevision, or with noLeader where nobody can
 * tell whether it is one.
 */
export async function checkNamed(
  revision: number,
  groups: readonly GroupHandle[],
  revisions: CurrentRevision,
): Promise<void> {
  if (revision <= revisions.known) return;
  const newest = await askSequencer(revisions);
  if (newest !== undefined && revision > newest) throw errors.futureRevision();
  if (newest === undefined && revision > (await highestHeader(groups, revisions))) throw errors.noLeader();
}

async function rangeOver(groups: readonly GroupHandle[], request: RangeRequest, now: number): Promise<RangeResponse> {
  if (request.revision > now) throw errors.futureRevision();
  const revision = request.revision > 0 ? request.revision : now;
  const part = partOf(request, groups.length);
  const answers = await Promise.all(groups.map((group) => group.reader.rangeAt(part, revision)));
  const [only] = answers;
  if (only !== undefined && answers.length === 1) return only;
  const count = answers.reduce((sum, answer) => sum + answer.count, 0);
  return shapeRange(request, merged(answers.map((answer) => answer.kvs)), count);
}

/** What one of several partitions is asked for: enough for `shapeRange` to do the rest over all of them. */
function partOf(request: RangeRequest, groups: number): RangeRequest {
  if (groups === 1) return request;
  const { key, rangeEnd, revision, countOnly, limit } = request;
  return {
    ...RangeRequest.empty(),
    key,
    rangeEnd,
    revision,
    countOnly,
    limit: fetchesAll(request) ? 0 : limit + 1,
    sortOrder: SortOrder.NONE,
    sortTarget: SortTarget.KEY,
  };
}

/** Lists in key order as one. */
function merged(lists: readonly (readonly KeyValue[])[]): KeyValue[] {
  return lists.flat().sort((a, b) => Buffer.compare(a.key, b.key));
}

// At which revision a read is answered: by how old its answer may be. What this node has applied itself is good enough for
// reads that allow it; everything else asks leaders.

/** Ages in ms. Between them: at most so old. */
export const LINEARIZABLE = 0;
export const SERIALIZABLE = Number.POSITIVE_INFINITY;

/** All that was acknowledged before `asOfMs` has a revision at or below `revision`. */
interface Proof {
  /** Where that is certain; undefined: everywhere. */
  readonly groups: readonly GroupHandle[] | undefined;
  readonly revision: number;
  readonly asOfMs: number;
}

/** Enough to bridge the time until the newest one's revision is closed in all partitions. */
const PROOFS_MAX = 8;
const PROOFS_APART_MS = 50;

export class ReadSnapshots {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #revisions: CurrentRevision | undefined;
  /** From reads over several partitions, the newest first. */
  #proofs: readonly Proof[] = [];
  /** Whose reads are made ahead of time: one partition's, or those over several. */
  readonly #renewing = new Set<GroupHandle | 'several'>();

  /** `revisions`: undefined with one partition. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, revisions: CurrentRevision | undefined) {
    this.#clock = clock;
    this.#revisions = revisions;
  }

  /**
   * `groups` at one revision, as seen by this node: at once where its own state will do. `named`: the highest revision that
   * the client asks for, 0 for none; the snapshot is not below it. Rejects with futureRevision.
   */
  of(groups: readonly GroupHandle[], ageMsMax: number, named = 0): ReadSnapshot | Promise<ReadSnapshot> {
    const here = this.#here(groups, ageMsMax);
    return here !== undefined && named <= here.revision ? here : this.#newest(groups, named);
  }

  /**
   * Whether this node's state of `groups` lacks nothing that was acknowledged more than `ageMsMax` ago. The age is told by
   * this node's clock alone: from when it *began* to ask the leaders, to now. Never where it has no replica.
   */
  isWithin(groups: readonly GroupHandle[], ageMsMax: number): boolean {
    if (!groups.every(({ isHere }) => isHere)) return false;
    if (ageMsMax === SERIALIZABLE) return true;
    if (ageMsMax === LINEARIZABLE) return false;
    const ageMs = this.#clock.monotonicMs() - this.#asOfMs(groups);
    // A slow clock shows less than has passed.
    const shownMsMax = ageMsMax * (1 - limits.clockRateErrorMax);
    if (ageMs > shownMsMax) return false;
    if (ageMs > shownMsMax / 2) this.#renew(groups);
    return true;
  }

  #asOfMs(groups: readonly GroupHandle[]): number {
    const [only, ...others] = groups;
    if (only !== undefined && others.length === 0) return only.closed.asOfMs;
    // That each partition was asked a moment ago does not make one snapshot of them.
    const closed = closedIn(groups);
    const proof = this.#proofs.find((one) => one.revision <= closed && covers(one, groups));
    return proof?.asOfMs ?? Number.NEGATIVE_INFINITY;
  }

  #here(groups: readonly GroupHandle[], ageMsMax: number): ReadSnapshot | undefined {
    if (!this.isWithin(groups, ageMsMax)) return undefined;
    const revision = closedIn(groups);
    // One partition has cut off history that another has not come to.
    const isGone = groups.some(({ store }) => store.revision > revision && store.compactRevision > revision);
    return isGone ? undefined : snapshotAt(groups, revision);
  }

  async #newest(groups: readonly GroupHandle[], named = 0): Promise<ReadSnapshot> {
    if (this.#revisions !== undefined) await checkNamed(named, groups, this.#revisions);
    const asOfMs = this.#clock.monotonicMs();
    const snapshot = await newestSnapshot(groups, this.#revisions);
    if (groups.length > 1)
      this.#note({ groups: snapshot.isOfAll ? undefined : groups, revision: snapshot.revision, asOfMs });
    return snapshot;
  }

  #note(proof: Proof): void {
    const [newest] = this.#proofs;
    if (newest !== undefined && proof.asOfMs < newest.asOfMs + PROOFS_APART_MS) return;
    this.#proofs = [proof, ...this.#proofs.slice(0, PROOFS_MAX - 1)];
  }

  /** Before what is known gets too old for reads like this one: then none of them waits. */
  #renew(groups: readonly GroupHandle[]): void {
    const whose = groups.length === 1 ? (groups[0] as GroupHandle) : 'several';
    if (this.#renewing.has(whose)) return;
    this.#renewing.add(whose);
    const over = (): boolean => this.#renewing.delete(whose);
    this.#newest(groups).then(over, over);
  }
}

const covers = (proof: Proof, groups: readonly GroupHandle[]): boolean =>
  proof.groups === undefined || groups.every((group) => proof.groups?.includes(group));

/**
 * The highest revision at which nothing is still to come in any of `groups`: never half a transaction, for what is open in
 * one of them is not closed there.
 */
export const closedIn = (groups: readonly GroupHandle[]): number =>
  Math.min(...groups.map(({ closed }) => closed.revision));
