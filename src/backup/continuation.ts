// Chooses the revision at which a cluster continues after it has gone back in time (docs/design/backup.md).
//
// A cluster that is restored from a continuous backup may issue revisions that the backup never sees. Each restore of a member therefore leaves an empty
// object `restored-REVISION-PLAN-MEMBER` in the target. It is not in a folder of its own, because a folder that the
// operator's account has created could be unreadable for the backup's writer.

import { createHash } from 'node:crypto';
import { limits } from '../limits.js';
import type { Catalog } from './repository/catalog.js';
import type { Repository } from './repository/repository.js';

/** More revisions than a backup can have missed: over a day of 10,000 writes per second. */
export const REVISION_MARGIN = 1_000_000_000;

/**
 * A revision above all that were issued before this time, also by clusters of which nothing is left. It is only ever a
 * second lower bound: what the data and the records of earlier restores require applies whatever the clock says.
 */
export function revisionOfTime(wallMs: number): number {
  const revision = Math.floor(wallMs - limits.clockEpochMs) * limits.clockRevisionsPerMs;
  return revision > 0 && revision <= limits.clockRevisionMax ? revision : 0;
}

/** The revision that `auto` stands for, if `highest` is the highest one that is known to have been used. */
export const automaticContinuation = (highest: number, wallMs: number): number =>
  Math.max(highest + REVISION_MARGIN, revisionOfTime(wallMs));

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
  highestOf(catalogs.flatMap(({ segments, ranges }) => [...segments, ...ranges.map(({ full }) => full)]));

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
