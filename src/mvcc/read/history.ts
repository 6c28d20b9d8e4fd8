// Reads changes in revision order, for watchers that are catching up and for HashKV.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { toName } from '../../bytes.js';
import { crc32 } from '../../checksum.js';
import { limits } from '../../limits.js';
import type { StateSnapshot } from '../../storage/storage-types.js';
import type { View } from '../format/feed.js';
import { readPrevious, scanAt } from '../format/scan.js';
import { type Change, decodeChange, encodeChange, revisionOfChange, subOfChange } from '../format/state-records.js';
import { scanChanges } from '../format/version-blocks.js';
import type { MvccEvent, RevisionEvents } from '../state-machine-types.js';

/** Previous versions that are read together. */
const PARALLEL_LOOKUPS = 32;

/**
 * The state on disk as it is now. A point-in-time view serves one read in each event-loop tick, which on a busy member is
 * slower than the writers. The live state serves many, and has the same history until a compaction or a snapshot.
 */
export interface LiveState {
  readonly disk: View;
  hasSameHistory(): boolean;
}

/** How much an event counts toward `eventsMax`. Large events count as several. */
const weightOf = ({ kv, prev }: MvccEvent): number => {
  const bytes = kv.key.length + kv.value.length + (prev?.value.length ?? 0);
  return 1 + Math.floor(bytes / limits.watchCatchUpEventBytes);
};

/** Total weight of a `readHistory` result. If it reaches `eventsMax`, the result may be truncated. */
export function weightOfAll(all: readonly RevisionEvents[]): number {
  let weight = 0;
  for (const { events, isOmitted } of all) {
    if (isOmitted) return Number.POSITIVE_INFINITY;
    for (const event of events) weight += weightOf(event);
  }
  return weight;
}

/**
 * Finds the previous version of each change during an in-order scan. Most previous versions appeared earlier in the
 * same scan. Looking each up on disk would get slower the more often a key has changed.
 */
class PreviousVersions {
  readonly #view: StateSnapshot;
  readonly #live: LiveState;
  readonly #known = new Map<string, KeyValue | undefined>();
  #revision = 0;
  /**
   * The changes of `#revision`, held back until it ends: all changes of a key within one revision share the same
   * previous version.
   */
  #changes: Change[] = [];
  #hasDeleted = false;
  /** The results of `lookUp`, by the change's own key-value. */
  readonly #found = new Map<KeyValue, KeyValue | undefined>();

  constructor(view: StateSnapshot, live: LiveState) {
    this.#live = live;
    this.#view = view;
  }

  /** Reads in parallel what `of` will need for the next changes. `prevFrom` is as in `readHistory`. */
  async lookUp(
    next: readonly (readonly [revision: number, change: Change, sub: number])[],
    prevFrom: number,
  ): Promise<void> {
    this.#found.clear();
    if (!this.#live.hasSameHistory()) return;
    const seen = new Set<string>();
    const missing = next.filter(([revision, { kv, moved }]) => {
      const name = toName(kv.key);
      const isKnown = this.#known.has(name) || seen.has(name);
      seen.add(name);
      return !isKnown && !moved && kv.version !== 1 && revision > prevFrom;
    });
    const reads = missing.map(async ([revision, { kv }]) => {
      this.#found.set(kv, await readPrevious(this.#view, kv.key, revision, this.#live.disk));
    });
    // `of` repeats a failed or outdated read on the view, and reports any error.
    await Promise.allSettled(reads);
    if (!this.#live.hasSameHistory()) this.#found.clear();
  }

  passed(revision: number, change: Change): void {
    if (revision !== this.#revision) {
      for (const { type, kv } of this.#changes) this.#known.set(toName(kv.key), type === 'put' ? kv : undefined);
      this.#changes = [];
      this.#hasDeleted = false;
      this.#revision = revision;
    }
    this.#changes.push(change);
    this.#hasDeleted ||= change.type === 'delete';
  }

  /** For the change last given to `passed`, returns its key's version before that revision. */
  async of(kv: KeyValue): Promise<KeyValue | undefined> {
    if (this.#found.has(kv)) return this.#found.get(kv);
    const { key, version } = kv;
    // A new key has no previous version. Skip the lookup, which would make LevelDB scan all deleted records around the
    // key.
    if (version === 1 && !this.#hasDeleted) return undefined;
    const name = toName(key);
    return this.#known.has(name) ? this.#known.get(name) : readPrevious(this.#view, key, this.#revision);
  }
}

/**
 * Reads whole revisions of [from, to], up to about `eventsMax` events; large events count as several. `prevFrom` is the
 * compaction revision: an event includes its previous version if the revision before the event is at least `prevFrom`.
 * If `prevFrom` is undefined, no event does. See MvccReads.history for `omitsLarge`.
 */
export async function readHistory(
  view: StateSnapshot,
  live: LiveState,
  from: number,
  to: number,
  eventsMax: number,
  prevFrom: number | undefined,
  omitsLarge = false,
): Promise<RevisionEvents[]> {
  const out: { revision: number; events: MvccEvent[] }[] = [];
  const previous = new PreviousVersions(view, live);
  let [total, totalBefore] = [0, 0];
  for await (const entries of scanChanges(view, from, to, Math.min(limits.rangeBatchKeys, eventsMax + 1))) {
    const changes = entries.map(([key, value]) => {
      const revision = revisionOfChange(key);
      return [revision, decodeChange(revision, value), subOfChange(key)] as const;
    });
    for (const [i, [revision, change, sub]] of changes.entries()) {
      const { type, kv, moved } = change;
      if (prevFrom !== undefined && i % PARALLEL_LOOKUPS === 0)
        await previous.lookUp(changes.slice(i, i + PARALLEL_LOOKUPS), prevFrom);
      if (prevFrom !== undefined) previous.passed(revision, change);
      if (moved) continue;
      let last = out.at(-1);
      if (last?.revision !== revision) {
        if (total >= eventsMax) return out;
        totalBefore = total;
        last = { revision, events: [] };
        out.push(last);
      }
      if (omitsLarge && total - totalBefore >= limits.historyRevisionEventsMax) {
        return [...out.slice(0, -1), { revision, events: [], isOmitted: true }];
      }
      const wanted = prevFrom !== undefined && revision - 1 >= prevFrom;
      const prev = wanted ? await previous.of(kv) : undefined;
      const event = { type, sub, kv, prev };
      last.events.push(event);
      total += weightOf(event);
    }
  }
  return out;
}

const ALL_FROM = Buffer.from([0]);
const ALL_TO = Buffer.from([0]);

/**
 * HashKV: equal on all members for one revision, whatever each has physically removed so far. Covers the versions alive at the
 * compaction revision and every change after it.
 */
export async function hashState(view: StateSnapshot, compactRevision: number, revision: number): Promise<number> {
  let hash = 0;
  if (compactRevision > 0) {
    for await (const kvs of scanAt(view, ALL_FROM, ALL_TO, compactRevision)) {
      for (const kv of kvs) {
        hash = crc32(`${kv.modRevision}:`, hash);
        hash = crc32(encodeChange({ type: 'put', kv }), hash);
      }
    }
  }
  for await (const entries of scanChanges(view, compactRevision + 1, revision)) {
    for (const [key, value] of entries) {
      const at = revisionOfChange(key);
      hash = crc32(`${at}.${subOfChange(key)}:`, hash);
      hash = crc32(encodeChange(decodeChange(at, value)), hash);
    }
  }
  return hash;
}
