// Typed view of a history of writers and watchers.

import type { Json, Operation } from '../history/types.js';
import { Fields, type Findings, inputOf, outputOf } from './findings.js';

interface Write {
  readonly operation: Operation;
  readonly puts: ReadonlyMap<string, string>;
  readonly deletes: ReadonlySet<string>;
  /** Set only if the write was acknowledged and changed something. */
  readonly revision: number | undefined;
  /** Number of deleted keys according to the response; 0 without a response. */
  readonly deleted: number;
}

/** A key's state at some revision, and the operation that reported it. */
export interface KeyState {
  readonly value: string;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly operation: Operation;
}

/** Marks a previous value that was compacted away. etcd also omits it for events at the compaction revision. */
export const COMPACTED = 'compacted';

export interface WatchEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly value: string | null;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly prev: { readonly value: string; readonly modRevision: number } | typeof COMPACTED | null;
  /** The batch that delivered the event. */
  readonly operation: Operation;
}

export interface Batch {
  readonly operation: Operation;
  /** With this batch, all events up to this revision have been delivered. */
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

/** The events that a watcher received after one `begin` or `reset`. */
export interface Segment {
  readonly watcher: string;
  readonly begin: Operation;
  /** All events after this revision must be delivered. */
  readonly from: number;
  readonly start: ReadonlyMap<string, KeyState>;
  readonly batches: Batch[];
}

/** The state read at the end of the run. */
export interface Final {
  readonly operation: Operation;
  readonly revision: number;
  readonly state: ReadonlyMap<string, KeyState>;
}

export interface WatchHistory {
  readonly writes: readonly Write[];
  /** In order of their start. */
  readonly segments: readonly Segment[];
  readonly finals: readonly Final[];
}

export function read(operations: readonly Operation[]): WatchHistory {
  const writes: Write[] = [];
  const segments: Segment[] = [];
  const finals: Final[] = [];
  const present = new Map<string, Segment>();
  for (const operation of operations) {
    if (operation.f === 'write') {
      writes.push(writeOf(operation));
      continue;
    }
    if (operation.type !== 'ok') continue;
    const output = outputOf(operation);
    if (operation.f === 'final') {
      finals.push({ operation, revision: output.number('revision'), state: stateOf(output, operation) });
    } else if (operation.f === 'begin' || operation.f === 'reset') {
      const segment = segmentOf(output, operation);
      segments.push(segment);
      present.set(segment.watcher, segment);
    } else if (operation.f === 'events') {
      const segment = present.get(output.name('watcher'));
      if (segment === undefined) throw new Error(`events at ${operation.index} of a watcher that has not begun`);
      segment.batches.push(batchOf(output, operation));
    } else throw new Error(`${operation.f} at ${operation.index} is not a write or watch operation`);
  }
  return { writes, segments, finals };
}

function writeOf(operation: Operation): Write {
  const input = inputOf(operation);
  const puts = input.list('puts').map((pair) => tuple(pair, 2, operation) as [string, string]);
  const deletes = input.list('deletes') as readonly string[];
  const output = operation.type === 'ok' ? outputOf(operation) : undefined;
  return {
    operation,
    puts: new Map(puts),
    deletes: new Set(deletes),
    revision: output?.numberOrNull('revision') ?? undefined,
    deleted: output?.number('deleted') ?? 0,
  };
}

function segmentOf(output: Fields, operation: Operation): Segment {
  return {
    watcher: output.name('watcher'),
    begin: operation,
    from: output.number('revision'),
    start: stateOf(output, operation),
    batches: [],
  };
}

function batchOf(output: Fields, operation: Operation): Batch {
  const events = output.list('events').map((event) => eventOf(event, operation));
  return { operation, revision: output.number('revision'), events };
}

function eventOf(value: Json, operation: Operation): WatchEvent {
  const event = new Fields(value, `an event at ${operation.index}`);
  const type = event.text('type');
  if (type !== 'put' && type !== 'delete') throw new Error(`an event at ${operation.index} is a "${type}"`);
  return {
    type,
    key: event.text('key'),
    value: event.textOrNull('value'),
    modRevision: event.number('modRevision'),
    createRevision: event.number('createRevision'),
    version: event.number('version'),
    prev: (value as { readonly prev?: Json }).prev === COMPACTED ? COMPACTED : prevOf(event),
    operation,
  };
}

function prevOf(event: Fields): { readonly value: string; readonly modRevision: number } | null {
  const prev = event.objectOrNull('prev');
  return prev === null ? null : { value: prev.text('value'), modRevision: prev.number('modRevision') };
}

function stateOf(output: Fields, operation: Operation): Map<string, KeyState> {
  const state = new Map<string, KeyState>();
  for (const kv of output.list('kvs')) {
    const [key, value, modRevision, createRevision, version] = tuple(kv, 5, operation) as [
      string,
      string,
      number,
      number,
      number,
    ];
    state.set(key, { value, modRevision, createRevision, version, operation });
  }
  return state;
}

function tuple(value: Json, length: number, { f, index }: Operation): readonly Json[] {
  if (Array.isArray(value) && value.length === length) return value;
  throw new Error(`${f} at ${index}: not a list of ${length}: ${JSON.stringify(value)}`);
}

/**
 * The events that one watcher received between two (re)starts, by revision. Duplicates are dropped, and late events are
 * filed under their revision.
 */
export interface Track {
  readonly segment: Segment;
  /** All revisions after the segment's start, up to this one, count as delivered. */
  readonly upTo: number;
  readonly revisions: ReadonlyMap<number, readonly WatchEvent[]>;
  /** Whether the watcher was not restarted again after these events. */
  readonly isLast: boolean;
}

/** The findings, and the revisions that already have one, so that later checks need not report them again. */
export interface Report {
  readonly findings: Findings;
  readonly reportedRevisions: Set<number>;
}

/**
 * The first batch of events with which the watcher reached `revision`, or else the operation that started the watch.
 */
export function passedBy({ segment }: Track, revision: number): Operation {
  const batch = segment.batches.find((b) => reachOf(b) >= revision);
  return batch?.operation ?? segment.begin;
}

export function covers({ segment, upTo }: Track, revision: number): boolean {
  return segment.from < revision && revision <= upTo;
}

export function reachOf({ revision, events }: Batch): number {
  return events.reduce((max, event) => Math.max(max, event.modRevision), revision);
}

// Compares events with the writes: no event is lost or invented, and transactions are delivered whole.

/**
 * Per revision, the keys whose events a watcher missed or received wrongly. Follow-on errors for them are not reported.
 */
export type Gaps = ReadonlyMap<number, ReadonlySet<string>>;

export class Writes {
  readonly #report: Report;
  readonly #byRevision = new Map<number, Write>();
  readonly #unknown: Write[];

  constructor(writes: readonly Write[], report: Report) {
    this.#report = report;
    this.#unknown = writes.filter(({ operation }) => operation.type === 'info');
    for (const write of writes) this.#index(write);
  }

  /** The acknowledged writes that changed something. */
  get acknowledged(): Iterable<Write> {
    return this.#byRevision.values();
  }

  #index(write: Write): void {
    const { revision, operation } = write;
    if (revision === undefined) return;
    const other = this.#byRevision.get(revision);
    if (other === undefined) this.#byRevision.set(revision, write);
    else this.#addAnomaly('revision-reused', revision, [other.operation, operation], 'was returned for two writes');
  }

  /**
   * Compares one watcher's events with the acknowledged writes. Returns the keys with missing or wrong events, by
   * revision.
   */
  compare(track: Track): Gaps {
    const gaps = new Map<number, Set<string>>();
    for (const [revision, write] of this.#byRevision) {
      if (!covers(track, revision)) continue;
      const missing = this.#compareOne(track, revision, write);
      if (missing.length > 0) gaps.set(revision, new Set(missing));
    }
    return gaps;
  }

  #compareOne(track: Track, revision: number, write: Write): string[] {
    const { watcher } = track.segment;
    const { operation } = write;
    const events = track.revisions.get(revision) ?? [];
    const [first] = events;
    if (first === undefined) {
      const shownBy = [operation, passedBy(track, revision)];
      this.#addAnomaly('lost', revision, shownBy, `was acknowledged, but watcher ${watcher} did not see it`);
      return [...write.puts.keys(), ...write.deletes];
    }
    const shownBy = [operation, first.operation];
    if (first.operation.index < operation.index)
      this.#addAnomaly('phantom', revision, shownBy, `was seen by watcher ${watcher} before the write was invoked`);
    const { other, foreign, missing } = differences(write, events);
    if (other.length > 0)
      this.#addAnomaly(
        'lost',
        revision,
        shownBy,
        `reached watcher ${watcher} with different content for ${other.join(', ')}`,
      );
    if (foreign.length > 0)
      this.#addAnomaly(
        'phantom',
        revision,
        shownBy,
        `reached watcher ${watcher} with ${foreign.join(', ')}, not written`,
      );
    if (missing.length > 0)
      this.#addAnomaly('split', revision, shownBy, `reached watcher ${watcher} without ${missing.join(', ')}`);
    if (foreign.length === 0 && !isInOrder(write, events))
      this.#addAnomaly('shuffled', revision, shownBy, `reached watcher ${watcher} with its events out of order`);
    return [...other, ...missing];
  }

  /**
   * Checks that each delivered revision without an acknowledged write matches a distinct write with an unknown outcome.
   */
  explain(tracks: readonly Track[]): void {
    const candidates = new Map<number, Write[]>();
    const seen = new Map<number, readonly WatchEvent[]>();
    for (const { revisions } of tracks) {
      for (const [revision, events] of revisions) {
        if (this.#byRevision.has(revision) || seen.has(revision)) continue;
        seen.set(revision, events);
        const found = this.#candidates(events);
        if (found.length > 0) candidates.set(revision, found);
        else this.#reportUnexplained(revision, events);
      }
    }
    for (const revision of unmatched(candidates)) {
      const shownBy = [...(candidates.get(revision) ?? []).map((w) => w.operation), ...batchesOf(seen.get(revision))];
      this.#addAnomaly('phantom', revision, shownBy, 'belongs to a write already seen at another revision');
    }
  }

  #candidates(events: readonly WatchEvent[]): Write[] {
    return this.#unknown.filter((write) => {
      if (events.some(({ operation }) => operation.index < write.operation.index)) return false;
      const { other, foreign, missing } = differences(write, events);
      return other.length + foreign.length + missing.length === 0;
    });
  }

  #reportUnexplained(revision: number, events: readonly WatchEvent[]): void {
    const part = this.#unknown.find((write) => {
      const { other, foreign } = differences(write, events);
      return other.length + foreign.length === 0;
    });
    const batches = batchesOf(events);
    if (part === undefined || batches.some(({ index }) => index < part.operation.index))
      this.#addAnomaly('phantom', revision, batches, 'matches no attempted write');
    else this.#addAnomaly('split', revision, [part.operation, ...batches], 'contains only part of a write');
  }

  #addAnomaly(name: string, revision: number, shownBy: readonly Operation[], what: string): void {
    this.#report.reportedRevisions.add(revision);
    this.#report.findings.add(name, `revision ${revision} ${what}`, shownBy);
  }
}

function batchesOf(events: readonly WatchEvent[] = []): Operation[] {
  return events.map(({ operation }) => operation);
}

/** Whether the events follow the transaction's order: puts first, then deletions. */
function isInOrder({ puts, deletes }: Write, events: readonly WatchEvent[]): boolean {
  const places = new Map([...puts.keys(), ...deletes].map((key, i) => [key, i]));
  const order = events.map(({ key }) => places.get(key) ?? 0);
  return order.every((place, i) => i === 0 || place > (order[i - 1] as number));
}

/** Keys whose events do not match `write`: wrong content (`other`), not written (`foreign`), or `missing`. */
function differences(write: Write, events: readonly WatchEvent[]) {
  const other: string[] = [];
  const foreign: string[] = [];
  const seen = new Set(events.map(({ key }) => key));
  let deleted = 0;
  for (const { type, key, value } of events) {
    if (type === 'put' && write.puts.get(key) === value) continue;
    if (type === 'delete' && write.deletes.has(key)) deleted++;
    else if (write.puts.has(key) || write.deletes.has(key)) other.push(key);
    else foreign.push(key);
  }
  const missing = [...write.puts.keys()].filter((key) => !seen.has(key));
  const unseen = [...write.deletes].filter((key) => !seen.has(key));
  if (write.revision !== undefined && deleted > write.deleted) foreign.push('more deletions than there were');
  if (deleted < write.deleted && other.length === 0) missing.push(...unseen);
  return { other, foreign, missing };
}

/** The revisions left unmatched by a maximum bipartite matching of revisions to writes. */
function unmatched(candidates: ReadonlyMap<number, readonly Write[]>): number[] {
  const takenBy = new Map<Write, number>();
  const place = (revision: number, tried: Set<Write>): boolean => {
    for (const write of candidates.get(revision) ?? []) {
      if (tried.has(write)) continue;
      tried.add(write);
      const holder = takenBy.get(write);
      if (holder !== undefined && !place(holder, tried)) continue;
      takenBy.set(write, revision);
      return true;
    }
    return false;
  };
  return [...candidates.keys()].sort((a, b) => a - b).filter((revision) => !place(revision, new Set()));
}
