// Chooses the revision at which a cluster continues after it has gone back in time (docs/design/backup.md).
//
// A cluster that is restored from a continuous backup may issue revisions that the backup never sees. Each restore of a
// member therefore leaves an empty object `restored-REVISION-PLAN-MEMBER` in the target. It is not in a folder of its
// own, because a folder that the operator's account has created could be unreadable for the backup's writer.

import { createHash } from 'node:crypto';
import { ConfigError } from '../errors.js';
import { limits } from '../limits.js';
import type { Catalog } from './repository/catalog.js';
import type { Repository } from './repository/repository.js';
import { timeText } from './time-text.js';

/** More revisions than a backup can have missed: over a day of 10,000 writes per second. */
export const REVISION_MARGIN = 1_000_000_000;

/** What the surviving data and the records of earlier recoveries say about a cluster. */
export interface KnownHistory {
  /** The highest revision that is known to have been used. */
  readonly revision: number;
  /** When the data was written or saved, by the clocks of that time. 0 if unknown. */
  readonly timeMs: number;
}

export interface AutomaticContinuation {
  readonly revision: number;
  /** Set if the clock could not be used. */
  readonly warning?: string;
}

const revisionsIn = (ms: number): number => Math.floor(ms) * limits.clockRevisionsPerMs;

/**
 * The revision that `auto` stands for. Throws ConfigError if the data's time contradicts the clock; `flagFor` gives the
 * flag with which the operator can confirm the result.
 *
 * Invariant: with correct clocks, no cluster passes the revision of the current time, so that revision is above all that
 * were issued, also by clusters of which nothing is left. A margin on top of it would break this.
 */
export function automaticContinuation(
  known: KnownHistory,
  wallMs: number,
  flagFor: (revision: number) => string,
): AutomaticContinuation {
  const ageMs = known.timeMs > 0 ? wallMs - known.timeMs : 0;
  const byClock = revisionsIn(wallMs - limits.clockEpochMs);
  const isUsable = byClock > Math.max(known.revision, REVISION_MARGIN) && byClock <= limits.clockRevisionMax;
  const isPlausible = ageMs >= -limits.clockBehindMsMax && ageMs <= limits.clockAheadMsMax;
  // The data's age makes a later recovery from the same data continue higher.
  const aged = known.timeMs > 0 && isPlausible ? revisionsIn(ageMs + limits.clockBehindMsMax) : 0;
  const revision = isUsable ? byClock : known.revision + REVISION_MARGIN + aged;
  if (isUsable && isPlausible) return { revision };
  const now = timeText(wallMs);
  if (!isPlausible)
    throw new ConfigError(
      `the revision to continue at depends on the clock, which shows ${now}, but the data is from ${timeText(known.timeMs)}. Nothing was changed. Correct the clock or, if it is right, use ${flagFor(revision)}`,
    );
  const warning = `the clock (${now}) gives no usable revision above ${known.revision}, so the cluster continues at ${revision}. Fencing tokens repeat if an unrecorded recovery has continued higher. Make sure that the next recovery continues above this one`;
  return { revision, warning };
}

const RECORD = /^restored-(\d{1,16})-([0-9a-f]{16})-([0-9a-f]{16})$/;

/** The restore of one member. */
export interface MemberRestore {
  /** Equal for members that are restored to the same point and into the same cluster. */
  readonly plan: string;
  readonly member: string;
}

/** `plan` and `member` are digests. */
interface RestoreRecord extends MemberRestore {
  readonly revision: number;
}

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 16);

const highestOf = (all: readonly { readonly revision: number }[]): number =>
  all.reduce((highest, { revision }) => Math.max(highest, revision), 0);

/** Covers every history, because clients may also have used a cluster that an earlier restore created. */
export const highestRevisionIn = (catalogs: readonly Catalog[]): number =>
  highestOf(catalogs.flatMap(({ logObjects, ranges }) => [...logObjects, ...ranges.map(({ full }) => full)]));

/** The result is rounded, so that members agree on it although the backup grows between their restores. */
export const continuationAfter = (highest: number): number =>
  (Math.floor(highest / REVISION_MARGIN) + 2) * REVISION_MARGIN;

/**
 * Invariant: no member gets the same default revision twice. Two quorums share a member, so two clusters that were
 * restored with the default never both serve from one revision.
 */
export class Continuation {
  /** The default revision at which the cluster continues. */
  readonly revision: number;
  /** The revision of the newest restore, if that had the same plan and has included this member. */
  readonly repeated: number | undefined;
  /** The highest revision that the backup holds, or at which any restore has continued. */
  readonly highest: number;
  readonly #repository: Repository;
  readonly #own: MemberRestore;
  /** The highest revision that the backup holds. */
  readonly #backedUp: number;
  /** The highest revision at which another restore has continued. */
  readonly #restored: number;

  private constructor(repository: Repository, own: MemberRestore, records: readonly RestoreRecord[], backedUp: number) {
    this.#repository = repository;
    this.#own = own;
    const newest = highestOf(records);
    const restored = records.filter(({ revision }) => revision === newest);
    const isSamePlan = restored.length > 0 && restored.every(({ plan }) => plan === own.plan);
    const isRepeated = isSamePlan && restored.some(({ member }) => member === own.member);
    const joins = isSamePlan && !isRepeated;
    const others = joins ? records.filter(({ revision }) => revision < newest) : records;
    this.highest = Math.max(backedUp, newest);
    this.#backedUp = backedUp;
    this.#restored = highestOf(others);
    this.revision = Math.max(continuationAfter(Math.max(backedUp, this.#restored)), newest);
    this.repeated = isRepeated ? newest : undefined;
  }

  static async read(
    repository: Repository,
    { plan, member }: MemberRestore,
    signal: AbortSignal,
  ): Promise<Continuation> {
    const records = (await repository.store.list('', signal)).flatMap(({ key }): RestoreRecord[] => {
      const match = RECORD.exec(key);
      return match === null
        ? []
        : [{ revision: Number(match[1]), plan: match[2] as string, member: match[3] as string }];
    });
    const own = { plan: digestOf(plan), member: digestOf(member) };
    return new Continuation(repository, own, records, highestRevisionIn(await repository.catalogs(signal)));
  }

  /** Says why a cluster that continues at `revision` would issue revisions again. Undefined if it would not. */
  overlapAt(revision: number): string | undefined {
    if (revision < this.#backedUp) return `the backup has reached revision ${this.#backedUp}`;
    return revision <= this.#restored ? `an earlier restore has continued at revision ${this.#restored}` : undefined;
  }

  /** Call after the member has been restored, so that a failed attempt can be repeated. Rejects with StoreError. */
  record(revision: number, signal: AbortSignal): Promise<void> {
    return this.#repository.store.put(`restored-${revision}-${this.#own.plan}-${this.#own.member}`, [], signal);
  }
}
