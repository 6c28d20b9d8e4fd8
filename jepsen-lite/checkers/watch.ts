// Watch checker: each event is delivered once and in order, transactions arrive whole, and the events add up to the
// final state.

import { pair } from '../history/pair.js';
import type { Operation } from '../history/types.js';
import { Findings } from './findings.js';
import type { Checker } from './types.js';
import {
  type Batch,
  COMPACTED,
  covers,
  type Final,
  type Gaps,
  type KeyState,
  passedBy,
  type Report,
  reachOf,
  read,
  type Segment,
  type Track,
  type WatchEvent,
  type WatchHistory,
  Writes,
} from './watch-writes.js';

/**
 * Operations: `write` {puts, deletes} returns the revision (null if nothing changed) and the number of deleted keys;
 * `begin` and `reset` give a watcher's initial state; `events` is one batch; `final` is the state at the end. All
 * watchers watch all keys. A batch's revision means that all events up to it have been delivered.
 */
export const checkWatch: Checker = (history) => {
  const parsed = read(pair(history));
  const report: Report = { findings: new Findings(), reportedRevisions: new Set() };
  const tracks = tracksOf(parsed.segments, report);
  const writes = new Writes(parsed.writes, report);
  const gaps = new Map(tracks.map((track) => [track, writes.compare(track)]));
  writes.explain(tracks);
  for (const track of tracks) {
    const reached = track.isLast
      ? parsed.finals.filter((final) => isReached(track, final, tracks, writes, report))
      : [];
    fold(track, gaps.get(track) ?? new Map(), reached, report);
  }
  findDivergence(tracks, report);
  return report.findings.verdict('watch', statsOf(parsed));
};

/** Returns true if the watcher has seen every event up to `final`; reports `behind` if it missed some. */
function isReached(track: Track, final: Final, tracks: readonly Track[], writes: Writes, report: Report): boolean {
  const { segment, upTo } = track;
  if (segment.from > final.revision) return false;
  const unseen = unseenBefore(upTo, final, tracks, writes);
  if (unseen === undefined) return true;
  const last = segment.batches.at(-1)?.operation ?? segment.begin;
  const message = `watcher ${segment.watcher} stopped at revision ${upTo}; there are later ones up to ${final.revision}`;
  report.findings.add('behind', message, [last, unseen, final.operation]);
  return false;
}

/** An operation that proves a change after `revision` and no later than `final`, if there is one. */
function unseenBefore(revision: number, final: Final, tracks: readonly Track[], writes: Writes): Operation | undefined {
  const isBetween = (other: number): boolean => revision < other && other <= final.revision;
  for (const state of final.state.values()) if (isBetween(state.modRevision)) return final.operation;
  for (const write of writes.acknowledged) if (isBetween(write.revision as number)) return write.operation;
  for (const { revisions } of tracks) {
    for (const [other, events] of revisions) if (isBetween(other)) return events[0]?.operation;
  }
  return undefined;
}

/** Two watchers must see the same events at every revision that both cover. Reports at most one anomaly per pair. */
function findDivergence(tracks: readonly Track[], { findings, reportedRevisions }: Report): void {
  for (const [i, a] of tracks.entries()) {
    for (const b of tracks.slice(i + 1)) {
      const revisions = [...new Set([...a.revisions.keys(), ...b.revisions.keys()])].sort((x, y) => x - y);
      const revision = revisions.find(
        (r) => !reportedRevisions.has(r) && covers(a, r) && covers(b, r) && !isSame(a, b, r),
      );
      if (revision === undefined) continue;
      const message = `watchers ${a.segment.watcher} and ${b.segment.watcher} saw different events at revision ${revision}`;
      findings.add('diverged', message, [shownBy(a, revision), shownBy(b, revision)]);
    }
  }
}

function isSame(a: Track, b: Track, revision: number): boolean {
  const [one = [], other = []] = [a.revisions.get(revision), b.revisions.get(revision)];
  const hasAll = [...one, ...other].every(({ prev }) => prev !== COMPACTED);
  const plain = ({ operation: _, prev, ...event }: WatchEvent): object => (hasAll ? { ...event, prev } : event);
  return JSON.stringify(one.map(plain)) === JSON.stringify(other.map(plain));
}

function shownBy(track: Track, revision: number): Operation {
  return track.revisions.get(revision)?.[0]?.operation ?? passedBy(track, revision);
}

function statsOf({ writes, segments, finals }: WatchHistory): Record<string, number> {
  const batches = segments.flatMap((segment) => segment.batches);
  return {
    writes: writes.length,
    unknownWrites: writes.filter(({ operation }) => operation.type === 'info').length,
    watchers: new Set(segments.map(({ watcher }) => watcher)).size,
    resets: segments.filter(({ begin }) => begin.f === 'reset').length,
    batches: batches.length,
    events: batches.reduce((sum, { events }) => sum + events.length, 0),
    finals: finals.length,
  };
}

// Replays one watcher's events and checks the resulting state against the events' own fields and the final read.

/**
 * Applies the events in order, checking each against the preceding state, and compares the state with each final read.
 */
function fold(track: Track, gaps: Gaps, finals: readonly Final[], report: Report): void {
  const folding = new Folding(track, report);
  const open = [...finals].sort((a, b) => a.revision - b.revision);
  const revisions = [...new Set([...track.revisions.keys(), ...gaps.keys()])].sort((a, b) => a - b);
  for (const revision of revisions) {
    while (open[0] !== undefined && open[0].revision < revision) folding.compare(open.shift() as Final);
    for (const key of gaps.get(revision) ?? []) folding.forget(key);
    for (const event of track.revisions.get(revision) ?? []) {
      if (gaps.get(revision)?.has(event.key) !== true) folding.apply(event);
    }
  }
  for (const final of open) folding.compare(final);
}

class Folding {
  readonly #watcher: string;
  readonly #begin: Operation;
  readonly #report: Report;
  readonly #state: Map<string, KeyState>;
  /** Per deleted key, the batch that delivered the deletion. */
  readonly #deletedBy = new Map<string, Operation>();
  /** Keys whose state is unknown because an event is missing. */
  readonly #unknown = new Set<string>();

  constructor({ segment }: Track, report: Report) {
    this.#watcher = segment.watcher;
    this.#begin = segment.begin;
    this.#report = report;
    this.#state = new Map(segment.start);
  }

  forget(key: string): void {
    this.#unknown.add(key);
    this.#state.delete(key);
  }

  apply(event: WatchEvent): void {
    const { key, type, value, modRevision, createRevision, version, operation } = event;
    if (!this.#unknown.delete(key)) {
      this.#checkPrev(event);
      this.#checkFields(event);
    }
    if (type === 'put') this.#state.set(key, { value: value ?? '', modRevision, createRevision, version, operation });
    else {
      this.#state.delete(key);
      this.#deletedBy.set(key, operation);
    }
  }

  #checkPrev(event: WatchEvent): void {
    const { key, prev } = event;
    if (prev === COMPACTED) return;
    const before = this.#state.get(key);
    if (prev?.modRevision === before?.modRevision && prev?.value === before?.value) return;
    const reported = prev === null ? 'nothing' : `"${prev.value}" of revision ${prev.modRevision}`;
    const was = before === undefined ? 'nothing' : `"${before.value}" of revision ${before.modRevision}`;
    this.#addAnomaly('prev', event, `has ${reported} as its previous value instead of ${was}`);
  }

  #checkFields(event: WatchEvent): void {
    const { key, type, value, modRevision, createRevision, version } = event;
    const before = this.#state.get(key);
    if (type === 'delete') {
      if (before === undefined) this.#addAnomaly('fields', event, 'deletes a key that did not exist');
      else if (createRevision !== 0 || version !== 0 || value !== null)
        this.#addAnomaly('fields', event, 'has a value, version or create revision, which a deletion must not have');
      return;
    }
    const wanted = { createRevision: before?.createRevision ?? modRevision, version: (before?.version ?? 0) + 1 };
    if (createRevision === wanted.createRevision && version === wanted.version) return;
    const said = `version ${version}, created at ${createRevision}`;
    this.#addAnomaly(
      'fields',
      event,
      `has ${said}; expected version ${wanted.version}, created at ${wanted.createRevision}`,
    );
  }

  #addAnomaly(name: string, event: WatchEvent, what: string): void {
    const { key, type, modRevision, operation } = event;
    const message = `watcher ${this.#watcher}: the ${type} of ${key} at revision ${modRevision} ${what}`;
    this.#report.reportedRevisions.add(modRevision);
    this.#report.findings.add(name, message, [this.#lastOf(key), operation]);
  }

  compare({ revision, state, operation }: Final): void {
    for (const key of [...new Set([...state.keys(), ...this.#state.keys()])].sort()) {
      if (this.#unknown.has(key) || isSameState(state.get(key), this.#state.get(key))) continue;
      const reported = describe(state.get(key));
      const message = `watcher ${this.#watcher}: at revision ${revision} ${key} is ${reported}, but its events end with ${describe(this.#state.get(key))}`;
      this.#report.findings.add('final', message, [this.#lastOf(key), operation]);
      return;
    }
  }

  #lastOf(key: string): Operation {
    return this.#state.get(key)?.operation ?? this.#deletedBy.get(key) ?? this.#begin;
  }
}

function isSameState(a: KeyState | undefined, b: KeyState | undefined): boolean {
  return (
    a?.value === b?.value &&
    a?.modRevision === b?.modRevision &&
    a?.createRevision === b?.createRevision &&
    a?.version === b?.version
  );
}

function describe(state: KeyState | undefined): string {
  if (state === undefined) return 'missing';
  const { value, modRevision, createRevision, version } = state;
  return `"${value}" (revision ${modRevision}, created at ${createRevision}, version ${version})`;
}

// Delivery order: each revision arrives once, whole, and in ascending order.

function tracksOf(segments: readonly Segment[], report: Report): Track[] {
  const reached = new Map<string, Passed>();
  const tracks = segments.map((segment, i): Track => {
    const { watcher, begin, from } = segment;
    const before = reached.get(watcher);
    if (before !== undefined && from < before.upTo) {
      const message = `watcher ${watcher} restarted at revision ${from} after it had reached ${before.upTo}`;
      report.findings.add('out-of-order', message, [before.by, begin]);
    }
    const delivery = new Delivery(segment, report);
    for (const batch of segment.batches) delivery.take(batch);
    reached.set(watcher, delivery.passed);
    const isLast = !segments.slice(i + 1).some((later) => later.watcher === watcher);
    return { segment, upTo: delivery.passed.upTo, revisions: delivery.revisions, isLast };
  });
  return tracks;
}

interface Passed {
  upTo: number;
  by: Operation;
}

class Delivery {
  readonly revisions = new Map<number, WatchEvent[]>();
  readonly passed: Passed;
  readonly #segment: Segment;
  readonly #report: Report;
  #reportedKinds = new Set<string>();

  constructor(segment: Segment, report: Report) {
    this.#segment = segment;
    this.#report = report;
    this.passed = { upTo: segment.from, by: segment.begin };
  }

  take(batch: Batch): void {
    this.#reportedKinds = new Set();
    let newest = 0;
    for (const event of batch.events) {
      this.#takeEvent(event, newest);
      newest = Math.max(newest, event.modRevision);
    }
    const reach = reachOf(batch);
    if (reach <= this.passed.upTo) return;
    this.passed.upTo = reach;
    this.passed.by = batch.operation;
  }

  #takeEvent(event: WatchEvent, newest: number): void {
    const { modRevision: revision, key, operation } = event;
    const { from, start, begin } = this.#segment;
    if (revision <= from) {
      const isKnown = start.get(key)?.modRevision === revision;
      if (isKnown) this.#addAnomaly('duplicate', event, begin, 'is already in the initial state of the watcher');
      else this.#addAnomaly('out-of-order', event, begin, `is not after revision ${from} where the watcher began`);
      return;
    }
    const known = this.revisions.get(revision) ?? [];
    const same = known.find((other) => other.key === key);
    if (same !== undefined) {
      this.#addAnomaly('duplicate', event, same.operation, 'had been delivered before');
      return;
    }
    const [first] = known;
    if (first !== undefined && first.operation !== operation)
      this.#addAnomaly('split', event, first.operation, 'is in a different batch from the rest of its transaction');
    else if (revision <= this.passed.upTo)
      this.#addAnomaly('out-of-order', event, this.passed.by, `comes after revision ${this.passed.upTo}`);
    else if (revision < newest) this.#addAnomaly('out-of-order', event, operation, `comes after revision ${newest}`);
    this.revisions.set(revision, [...known, event]);
  }

  /** Reports at most one anomaly of each kind per batch. */
  #addAnomaly(name: string, event: WatchEvent, other: Operation, what: string): void {
    const { reportedRevisions, findings } = this.#report;
    reportedRevisions.add(event.modRevision);
    if (this.#reportedKinds.has(name)) return;
    this.#reportedKinds.add(name);
    const { watcher } = this.#segment;
    const message = `watcher ${watcher}: the ${event.type} of ${event.key} at revision ${event.modRevision} ${what}`;
    findings.add(name, message, [other, event.operation]);
  }
}
