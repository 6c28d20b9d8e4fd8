// Reads everything that a restore from one history could need, and checks that it all belongs to one timeline.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import { CorruptionError } from '../../errors.js';
import { MissingObjectError } from '../../runtime/object-store.js';
import type { Catalog, Point, Slice } from './catalog.js';
import { Damage } from './damage.js';
import { KeyVersions } from './key-versions.js';
import { DAMAGE_ADVICE } from './log-object.js';
import { isPartial } from './missing-markers.js';
import { type Full, fullId } from './names.js';
import type { Repository } from './repository.js';
import { readLog } from './restore-point.js';

/**
 * Resolves to a message for each damaged or missing object, and for each mix of two timelines. The gaps are in the
 * catalog and in `damage`, to which it adds those objects. `onRead` gets the size of each object when it is done.
 * Rejects for a wrong key, a newer format or a failing target.
 */
export function verifyHistory(
  repository: Repository,
  catalog: Catalog,
  onRead: (bytes: number) => void,
  signal: AbortSignal,
  damage: Damage = new Damage(),
): Promise<string[]> {
  return new Verification(repository, catalog, onRead, signal, damage).run();
}

/** Replays the log in order, and reads each full snapshot when the log reaches its revision. */
class Verification {
  readonly #repository: Repository;
  readonly #catalog: Catalog;
  readonly #onRead: (bytes: number) => void;
  readonly #signal: AbortSignal;
  readonly #damage: Damage;
  readonly #problems: string[] = [];
  /** The snapshots that have not been read yet, oldest first. */
  readonly #fulls: Full[];
  /** The last snapshot with the log up to `revision`. Undefined after a gap or a problem, until the next snapshot. */
  #state: { readonly base: Full; readonly keys: KeyVersions; revision: number } | undefined;

  constructor(
    repository: Repository,
    catalog: Catalog,
    onRead: (bytes: number) => void,
    signal: AbortSignal,
    damage: Damage,
  ) {
    this.#damage = damage;
    this.#repository = repository;
    this.#catalog = catalog;
    this.#onRead = onRead;
    this.#signal = signal;
    this.#fulls = catalog.ranges.map(({ full }) => full);
  }

  async run(): Promise<string[]> {
    for (const slice of this.#catalog.log) {
      let lastRead: Point | undefined;
      const reading = this.#readSlice(slice, (point) => {
        lastRead = point;
      });
      const outcome = await this.#check(reading, (now) => (now.log[0]?.from ?? 0) > slice.to);
      if (outcome === 'damaged') this.#damage.slices.set(slice, lastRead);
      this.#onRead(slice.object.bytes);
    }
    await this.#readFullsUpTo(Number.POSITIVE_INFINITY);
    return this.#problems;
  }

  async #check(reading: Promise<void>, hasExpired: (now: Catalog) => boolean): Promise<'read' | 'expired' | 'damaged'> {
    try {
      await reading;
      return 'read';
    } catch (error) {
      const isMissing = error instanceof MissingObjectError;
      if (!isMissing && !(error instanceof CorruptionError)) throw error;
      // Retention may have removed the object since the listing.
      if (isMissing && hasExpired(await this.#repository.catalog(this.#catalog.history, this.#signal)))
        return 'expired';
      this.#problems.push(error.message);
      return 'damaged';
    }
  }

  async #readSlice(slice: Slice, onBatch: (end: Point) => void): Promise<void> {
    const { object, from } = slice;
    let revision = from === object.first ? object.after : undefined;
    for await (const encoded of readLog(this.#repository, this.#catalog.history, [slice], this.#signal)) {
      const batch = ChangeBatch.decode(encoded);
      if (batch.after !== (revision ?? batch.after)) {
        const path = `${this.#repository.store.location}/${object.key}`;
        throw new CorruptionError(
          path,
          -1,
          `the changes in this file have a gap or an overlap after revision ${revision}`,
          DAMAGE_ADVICE,
        );
      }
      revision = batch.revision;
      onBatch({ revision, timeMs: batch.timeMs });
      await this.#replay(batch);
    }
  }

  async #replay({ after, revision, events, missing }: ChangeBatch): Promise<void> {
    await this.#readFullsUpTo(after);
    if (missing.length > 0) await this.#readFullsUpTo(revision - 1);
    // Without the changes of a partition, its later ones do not follow from the state.
    if (after > (this.#state?.revision ?? 0) || (missing.length > 0 && revision > after)) this.#state = undefined;
    for (const event of events) {
      const at = event.kv?.modRevision ?? 0;
      if (at > (this.#fulls[0]?.revision ?? at)) await this.#reach(at - 1);
      const state = this.#state;
      if (state === undefined || at <= state.base.revision || state.keys.apply(event)) continue;
      this.#reportMix(state.base, `the change at revision ${at} does not follow from`);
    }
    await this.#reach(revision);
  }

  /** Notes that the log has been applied up to `revision`, with no change after the next snapshot. */
  async #reach(revision: number): Promise<void> {
    const advance = (): void => {
      if (this.#state !== undefined) this.#state.revision = Math.max(this.#state.revision, revision);
    };
    for (advance(); (this.#fulls[0]?.revision ?? Number.POSITIVE_INFINITY) <= revision; advance())
      await this.#readFull(this.#fulls.shift() as Full);
  }

  async #readFullsUpTo(revision: number): Promise<void> {
    while (this.#fulls[0] !== undefined && this.#fulls[0].revision <= revision)
      await this.#readFull(this.#fulls.shift() as Full);
  }

  async #readFull(full: Full): Promise<void> {
    const keys = new KeyVersions();
    const reading = keys.load(this.#repository.readFull(full, this.#signal).blocks());
    const outcome = await this.#check(reading, (now) => (now.ranges[0]?.full.seq ?? 0) > full.seq);
    this.#onRead(full.bytes);
    if (outcome === 'damaged') this.#damage.fulls.add(full);
    if (outcome !== 'read') return;
    if (this.#catalog.ranges.some((one) => one.full === full && isPartial(one))) {
      this.#state = undefined;
      return;
    }
    const state = this.#state;
    if (state !== undefined && state.revision >= full.revision && !state.keys.equals(keys))
      this.#reportMix(state.base, `snapshot ${fullId(full)} differs from`);
    this.#state = { base: full, keys, revision: full.revision };
  }

  #reportMix(base: Full, what: string): void {
    this.#state = undefined;
    this.#problems.push(
      `${this.#catalog.history} mixes two timelines: ${what} snapshot ${fullId(base)} and the log after it. A restore that starts from that snapshot may give a state that the cluster never had`,
    );
  }
}
