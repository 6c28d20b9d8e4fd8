// Records one watch stream, and checks that each watch gets exactly the model's events, in whole revisions and in order.

import { type Event, EventType } from '../../../proto/gen/kv.js';
import { FilterType, type WatchCreateRequest, type WatchRequest, type WatchResponse } from '../../../proto/gen/rpc.js';
import { difference, show } from './difference.js';
import { type Change, contains, EVERYTHING, type History, type Span, spanOf } from './history.js';
import type { WatchConnection } from './target.js';
import type { Timeline } from './timeline.js';

const NO_WATCH = -1;
/** An upper bound for the memory that a member needs for a version in an event, besides two copies of its key and value. */
const VERSION_BYTES_MAX = 600;

type Member = Pick<WatchConnection, 'skipsNoRevision' | 'revisionBytesMax'>;

interface Watch {
  readonly request: WatchCreateRequest;
  readonly span: Span;
  /** Everything below this revision has been delivered. */
  next: number;
  /** It began after the member's revision and has had no event, so it has never needed history. */
  isQuiet: boolean;
  /** The events of an unfinished series of fragments. */
  readonly pending: Event[];
}

export class WatchChecker {
  /** The number of requests whose response has been checked. */
  operations = 0;
  readonly #history: History;
  readonly #member: Member;
  /** Create requests without a checked response. Responses come in the same order. */
  readonly #creates: WatchCreateRequest[] = [];
  readonly #cancelled = new Set<number>();
  readonly #unchecked: { readonly response: WatchResponse; readonly end: number }[] = [];
  readonly #watches = new Map<number, Watch>();

  constructor(history: History, member: Member = {}) {
    this.#history = history;
    this.#member = member;
  }

  sent({ createRequest, cancelRequest }: WatchRequest): void {
    if (createRequest) this.#creates.push(createRequest);
    if (cancelRequest) this.#cancelled.add(cancelRequest.watchId);
  }

  /** `end` is on the scale of `Timing`. */
  received(response: WatchResponse, end: number): void {
    this.#unchecked.push({ response, end });
  }

  /** Checks the responses so far, as far as the history reaches. Returns the first anomaly. */
  check(timeline: Timeline): string | undefined {
    const ahead = this.#unchecked.findIndex(({ response }) => lastRevision(response.events) > this.#history.revision);
    for (const { response, end } of this.#unchecked.splice(0, ahead < 0 ? this.#unchecked.length : ahead)) {
      const request = this.#watches.get(response.watchId)?.request;
      const problem = this.#check(response, (revision) => timeline.mayBeCompactedAt(revision, { end }));
      if (problem !== undefined) return `watch ${show(request)}: ${problem}; response #${end} ${show(response)}`;
    }
    return undefined;
  }

  /** Describes what the checked responses lack up to `revision`. */
  missing(revision: number): string | undefined {
    if (this.#creates.length > 0) return `watch ${show(this.#creates[0])} is not created`;
    const behind = [...this.#watches.values()].find((watch) => this.#due(watch, revision).length > 0);
    return behind && `watch ${show(behind.request)} has no events from revision ${behind.next} on`;
  }

  #due({ request, span, next }: Watch, last: number): Change[] {
    const due: Change[] = [];
    for (const { changes } of this.#history.between(next, last)) {
      for (const change of changes) {
        const filter = change.type === EventType.PUT ? FilterType.NOPUT : FilterType.NODELETE;
        if (contains(span, change.name) && !request.filters.includes(filter)) due.push(change);
      }
    }
    return due;
  }

  /** This depends only on the watch's own keys and options, whatever other watches ask for. */
  #fits(watch: Watch, revision: number): boolean {
    const { revisionBytesMax } = this.#member;
    if (revisionBytesMax === undefined || this.#history.hasGap(revision)) return false;
    let bytes = 0;
    for (const { kv, prevKv } of this.#due({ ...watch, next: revision }, revision)) {
      const versions = watch.request.prevKv && prevKv ? [kv, prevKv] : [kv];
      for (const { key, value } of versions) bytes += VERSION_BYTES_MAX + 2 * (key.length + value.length);
    }
    return bytes <= revisionBytesMax;
  }

  #check(response: WatchResponse, mayBeCompactedAt: (revision: number) => boolean): string | undefined {
    const { watchId, events, compactRevision } = response;
    const revision = response.header?.revision ?? 0;
    if (response.created || watchId === NO_WATCH || (response.canceled && compactRevision === 0)) this.operations++;
    if (response.created) return this.#created(response, revision);
    if (watchId === NO_WATCH)
      return [...this.#watches.values()].map((one) => this.#progress(one, revision)).find(Boolean);
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return 'the watch does not exist';
    if (response.canceled) {
      this.#watches.delete(watchId);
      if (watch.pending.length > 0) return 'it is cancelled between two fragments';
      if (compactRevision === 0) return this.#cancelled.has(watchId) ? undefined : 'nobody has cancelled it';
      if (this.#member.skipsNoRevision && watch.isQuiet && this.#due(watch, compactRevision).length === 0)
        return 'it is cancelled as compacted, but has missed nothing';
      const isTooLarge = response.cancelReason.includes('too many events');
      if (isTooLarge && this.#fits(watch, compactRevision - 1))
        return 'it is cancelled, but its own events fit in memory';
      const isLost = isTooLarge || mayBeCompactedAt(compactRevision);
      return isLost && watch.next <= compactRevision ? undefined : `revision ${watch.next} is not compacted`;
    }
    if (events.length === 0) return watch.request.progressNotify ? this.#progress(watch, revision) : 'it has no events';
    watch.isQuiet = false;
    for (const event of events) watch.pending.push(event);
    if (response.fragment) return watch.request.fragment ? undefined : 'it does not accept fragments';
    const actual = watch.pending.splice(0).filter(({ kv }) => !this.#history.hasGap(kv?.modRevision ?? 0));
    const last = lastRevision(events);
    const expected = this.#due(watch, last).map(({ type, kv, prevKv }, at): Event => {
      const hasPrev = watch.request.prevKv && prevKv && (actual[at]?.prevKv || !mayBeCompactedAt(kv.modRevision));
      return { type, kv, prevKv: hasPrev ? prevKv : undefined };
    });
    watch.next = last + 1;
    return revision < last
      ? 'the header is older than the events'
      : difference({ events: actual }, { events: expected });
  }

  #created({ watchId, canceled }: WatchResponse, revision: number): string | undefined {
    const request = this.#creates.shift();
    if (request === undefined) return 'nobody has created it';
    const span = spanOf({ key: request.key.length > 0 ? request.key : EVERYTHING.key, rangeEnd: request.rangeEnd });
    const isTaken = request.watchId !== 0 && this.#watches.has(request.watchId);
    const isInvalid = request.startRevision < 0 || span[0] >= span[1] || isTaken;
    if (canceled !== isInvalid) return `${show(request)} is ${isInvalid ? 'invalid' : 'valid'}`;
    if (canceled) return undefined;
    if (this.#watches.has(watchId) || watchId !== (request.watchId || watchId)) return 'it has the wrong ID';
    const next = request.startRevision > 0 ? request.startRevision : revision + 1;
    this.#watches.set(watchId, { request, span, next, isQuiet: next > revision, pending: [] });
    return undefined;
  }

  #progress(watch: Watch, revision: number): string | undefined {
    const [skipped] = this.#due(watch, revision);
    if (skipped !== undefined) return `progress has overtaken ${show(skipped)}`;
    if (revision < watch.next - 1) return `progress goes back from revision ${watch.next - 1}`;
    watch.next = revision + 1;
    return undefined;
  }
}

const lastRevision = (events: readonly Event[]): number => events.at(-1)?.kv?.modRevision ?? 0;
