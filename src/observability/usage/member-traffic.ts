// The traffic of one member: a sample of its requests and watch responses, and its open watches.

import type { Event } from '../../../proto/gen/kv.js';
import type { RangeRequest } from '../../../proto/gen/rpc.js';
import { CallerKind, type TrafficRequest, type TrafficResponseInit } from '../../../proto/gen/usage.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { isWithin, type KeySpan } from '../../mvcc/format/key-range.js';
import type { CallRecord } from '../../rpc/call-record.js';
import type { Runtime } from '../../runtime/ports.js';
import { Lane } from '../../runtime/serial.js';
import { nextTick } from '../../runtime/sleep.js';
import type { MethodInfo } from '../../server/method-info.js';
import type { RequestObserver } from '../../server/request-observer.js';
import type { StreamClient, StreamObserver, WatchClient } from '../../server/usage-reports.js';
import { type Span, spanOf, spanOfNames } from './key-span.js';
import { PrioritySample, type Sampled } from './priority-sample.js';
import { type Activity, type Origin, TrafficTable } from './traffic-table.js';
import { readableBy, type Viewer } from './viewer.js';

type Sample = Activity & Sampled;

function originOf(user: string | undefined, { peer, commonName }: Pick<WatchClient, 'peer' | 'commonName'>): Origin {
  if (user !== undefined) return { caller: user, kind: CallerKind.USER, address: peer };
  if (commonName) return { caller: commonName, kind: CallerKind.CERTIFICATE, address: peer };
  return { caller: peer, kind: CallerKind.ADDRESS, address: peer };
}

function sampleOf(
  origin: Origin,
  type: Sample['type'],
  span: Span | undefined,
  sentBytes: number,
  writtenBytes: number,
  load: number,
  atMs: number,
): Sample {
  const { caller, kind, address } = origin;
  return { caller, kind, address, type, span, sentBytes, writtenBytes, load, atMs };
}

/** Many watches may get the same slices of a large revision, and nearly all of those are sampled. */
const spans = new WeakMap<readonly Event[], Span | undefined>();

function keysOfEvents(events: readonly Event[]): Span | undefined {
  const only = events.length === 1 ? events[0]?.kv : undefined;
  if (only !== undefined) return spanOf([only]);
  if (!spans.has(events)) spans.set(events, spanOf(events.flatMap(({ kv }) => kv ?? [])));
  return spans.get(events);
}

export class MemberTraffic implements RequestObserver, StreamObserver {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #seed: number;
  readonly #beganMs: number;
  readonly #all: PrioritySample<Sample>;
  /**
   * Each user's own requests, from which that user's report is computed. In a shared sample, the precision of a user's
   * figures would reveal how busy the other users are.
   */
  readonly #byUser = new Map<string, PrioritySample<Sample>>();
  #sweepAtMs = 0;
  readonly #watchClients = new Set<WatchClient>();
  /** Separate queues, so that a user who floods the member with reports cannot keep root from seeing that. */
  readonly #rootReports = new Lane(1);
  readonly #userReports = new Lane(1);

  /** Members need different seeds, or their errors would not be independent. */
  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, seed: number) {
    this.#runtime = runtime;
    this.#seed = seed;
    this.#beganMs = runtime.clock.monotonicMs();
    this.#all = new PrioritySample(limits.trafficSamples, limits.trafficWindowMsMax, seed);
  }

  completed(call: CallRecord, method: MethodInfo<unknown>): void {
    // `rangeSent` has counted the stream while it ran.
    if (method.isStream) return;
    const scanLoad = limits.trafficScannedKeyLoadBytes * call.scannedKeys;
    const load = limits.trafficRequestLoadBytes + call.requestBytes + call.responseBytes + scanLoad;
    const nowMs = call.receivedMs + call.durationMs;
    const own = call.user === undefined ? undefined : this.#sampleOf(call.user, nowMs);
    const priority = this.#all.draw(load, nowMs);
    const ownPriority = own === undefined ? 0 : own.draw(load, nowMs);
    if (priority === 0 && ownPriority === 0) return;
    if (method.isStatus) return;
    const { request } = call;
    const ranges = request === undefined ? [] : method.keys(request);
    const isWrite = request !== undefined && method.isWrite(request);
    // A transaction that writes counts for the keys that it writes, not for those that it only compares.
    const span = spanOf(isWrite ? ranges.filter(({ access }) => access === 'write') : ranges);
    const origin = originOf(call.user, call.caller);
    const written = isWrite ? call.requestBytes : 0;
    const sample = sampleOf(origin, isWrite ? 'write' : 'read', span, call.responseBytes, written, load, nowMs);
    if (priority > 0) this.#all.add(priority, sample);
    if (ownPriority > 0) own?.add(ownPriority, sample);
  }

  watchOpened(client: WatchClient): void {
    this.#watchClients.add(client);
  }

  watchClosed(client: WatchClient): void {
    this.#watchClients.delete(client);
  }

  eventsSent(client: StreamClient, events: readonly Event[], bytes: number): void {
    this.#streamed(client, 'stream', bytes, events, keysOfEvents);
  }

  rangeSent(client: StreamClient, request: RangeRequest, bytes: number, isFirst: boolean): void {
    this.#streamed(client, isFirst ? 'read' : 'stream', bytes, [request], spanOf);
  }

  /** `keysOf(subject)` is called only if the message is sampled. */
  #streamed<T>(
    client: StreamClient,
    type: Sample['type'],
    bytes: number,
    subject: T,
    keysOf: (subject: T) => Span | undefined,
  ): void {
    const load = limits.trafficRequestLoadBytes + bytes;
    const nowMs = this.#runtime.clock.monotonicMs();
    const user = client.user();
    const own = user === undefined ? undefined : this.#sampleOf(user, nowMs);
    const priority = this.#all.draw(load, nowMs);
    const ownPriority = own === undefined ? 0 : own.draw(load, nowMs);
    if (priority === 0 && ownPriority === 0) return;
    const sample = sampleOf(originOf(user, client), type, keysOf(subject), bytes, 0, load, nowMs);
    if (priority > 0) this.#all.add(priority, sample);
    if (ownPriority > 0) own?.add(ownPriority, sample);
  }

  /** Undefined if too many other users have been active within the window. */
  #sampleOf(user: string, nowMs: number): PrioritySample<Sample> | undefined {
    const known = this.#byUser.get(user);
    if (known !== undefined) return known;
    if (nowMs >= this.#sweepAtMs) {
      this.#sweepAtMs = nowMs + limits.trafficIntervalMs;
      const idleMs = nowMs - limits.trafficWindowMsDefault;
      for (const [name, { endMs }] of this.#byUser) if (endMs <= idleMs) this.#byUser.delete(name);
    }
    return this.#byUser.size < limits.trafficUsersMax ? this.#addUser(user) : undefined;
  }

  /** Replaces the oldest sample if there are too many. */
  #addUser(user: string): PrioritySample<Sample> {
    const [oldest] = this.#byUser.keys();
    if (oldest !== undefined && this.#byUser.size >= limits.trafficUsersMax) this.#byUser.delete(oldest);
    const sample = new PrioritySample<Sample>(limits.trafficUserSamples, limits.trafficWindowMsDefault, this.#seed);
    this.#byUser.set(user, sample);
    return sample;
  }

  /** `request` must have its defaults filled in. Rejects with tooManyRequests. */
  async report(request: TrafficRequest, viewer: Viewer): Promise<TrafficResponseInit> {
    const reports = viewer === undefined ? this.#rootReports : this.#userReports;
    if (reports.length >= limits.trafficReportsWaitingMax) throw errors.tooManyRequests();
    return reports.run(async () => {
      const { clock, timers } = this.#runtime;
      const nowMs = clock.monotonicMs();
      const readable = readableBy(viewer);
      const table = new TrafficTable(request);
      let count = 0;
      for (const [activity, weight] of this.#activities(viewer?.user, nowMs - request.windowMs)) {
        const { span } = activity;
        // As in a permission check, an empty key stands for the first key.
        if (span === undefined || isWithin(readable, span.start || '\0', span.end)) table.add(activity, weight);
        if (++count % limits.trafficSliceSamples === 0) await nextTick(timers);
      }
      const windowMs = Math.ceil(Math.min(request.windowMs, nowMs - this.#beganMs));
      return { ...table.lists(limits.trafficMemberRows), windowMs };
    });
  }

  /** The activities of `user`, or of all callers, with their weights. */
  *#activities(user: string | undefined, sinceMs: number): Generator<[Activity, number]> {
    // A user who asks gets a sample from now on, even if that displaces another.
    yield* (user === undefined ? this.#all : (this.#byUser.get(user) ?? this.#addUser(user))).since(sinceMs);
    yield* this.#watches(user);
  }

  /** Of many watches, only one in each run of equal length is examined, and stands for that run. */
  *#watches(user: string | undefined): Generator<[Activity, number]> {
    const clients: WatchClient[] = [];
    const spans: KeySpan[] = [];
    for (const client of this.#watchClients) {
      if (user !== undefined && client.user() !== user) continue;
      for (const span of client.watches()) {
        clients.push(client);
        spans.push(span);
      }
    }
    const runLength = Math.ceil(spans.length / limits.trafficWatchSamples);
    for (let first = 0; first < spans.length; first += runLength) {
      const weight = Math.min(runLength, spans.length - first);
      // A fixed position would always pick the same watch of clients that all open the same ones.
      const at = first + Math.floor((Math.imul(first, first ^ 0x9e3779b1) >>> 0) / (2 ** 32 / weight));
      const [client, { key, end }] = [clients[at] as WatchClient, spans[at] as KeySpan];
      yield [sampleOf(originOf(client.user(), client), 'watch', spanOfNames(key, end), 0, 0, 0, 0), weight];
    }
  }
}
