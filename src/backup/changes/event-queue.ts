// The key changes of one change stream: a watch of all keys, with a bounded queue.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { WatchCreateRequest, WatchRequest, type WatchResponse } from '../../../proto/gen/rpc.js';
import type { SnapshotChange } from '../../../proto/gen/snapshot.js';
import { errors, type RpcError } from '../../errors.js';
import { sampleOf } from '../../kv/time/lookup.js';
import { limits } from '../../limits.js';
import type { TimeTableView } from '../../mvcc/tables/time-table.js';
import type { Runtime } from '../../runtime/ports.js';
import { Waiters } from '../../runtime/sleep.js';
import type { WatchHub, WatchStream } from '../../watch/hub.js';
import { eventBytes } from '../../watch/response.js';

/** Events whose times are further apart get separate batches. This is the precision of a restore to a time. */
export const BATCH_SPAN_MS = 250;

interface Queued {
  readonly revision: number;
  readonly events: SnapshotChange[];
  readonly timeMs: number;
  bytes: number;
}

export interface Taken {
  readonly events: SnapshotChange[];
  /** The stream is complete up to this revision. */
  readonly revision: number;
  /** A time at which the last event had already happened. Undefined without events. */
  readonly timeMs: number | undefined;
}

const ALL_KEYS = Buffer.of(0);

export class EventQueue {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #times: Pick<TimeTableView, 'samples'>;
  readonly #stream: WatchStream;
  readonly #queue: Queued[] = [];
  #bytes = 0;
  /** Every event up to this revision is queued or taken. */
  #covered: number;
  #failure: RpcError | undefined;
  readonly #waiters = new Waiters();

  /** The queue leaves out the partitions `without`. The caller must close it. */
  constructor(
    hub: Pick<WatchHub, 'open'>,
    runtime: Pick<Runtime, 'clock' | 'timers'>,
    times: Pick<TimeTableView, 'samples'>,
    after: number,
    without: readonly number[],
  ) {
    this.#runtime = runtime;
    this.#times = times;
    this.#covered = after;
    this.#stream = hub.open({
      send: (response) => this.#receive(response),
      fail: (error) => this.#fail(error),
      without,
      crossesSkips: true,
    });
    const createRequest = {
      ...WatchCreateRequest.empty(),
      key: ALL_KEYS,
      rangeEnd: ALL_KEYS,
      startRevision: after + 1,
    };
    this.#stream.request({ ...WatchRequest.empty(), createRequest });
  }

  /** Returns false if the queue is full. The watch then stops buffering, and later reads from history. */
  #receive({ header, created, canceled, events }: WatchResponse): boolean {
    if (canceled) this.#fail(errors.compacted());
    // Once the watch is cancelled, progress responses say nothing about it.
    if (created || this.#failure !== undefined) return true;
    const nowMs = this.#runtime.clock.wallMs();
    for (const event of events) {
      const { modRevision: revision } = event.kv as KeyValue;
      if (this.#queue.at(-1)?.revision !== revision) {
        // Events from history are older than their arrival. The map from time to revision says by how much.
        const timeMs = Math.min(nowMs, sampleOf(this.#times.samples, revision)?.latestMs ?? nowMs);
        this.#queue.push({ revision, events: [], timeMs, bytes: 0 });
      }
      const last = this.#queue.at(-1) as Queued;
      last.events.push({ type: event.type, kv: event.kv, sub: last.events.length, came: 0 });
      last.bytes += eventBytes(event);
      this.#bytes += eventBytes(event);
    }
    this.#covered = Math.max(this.#covered, header?.revision ?? 0);
    this.#waiters.wake();
    return this.#bytes < limits.watchStreamBufferBytesMax;
  }

  #fail(error: RpcError): void {
    this.#failure ??= error;
    this.#waiters.wake();
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Resolves when the watch responds or is closed, or after `ms`. Throws the error that ended the watch. */
  async wait(ms: number): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    await this.#waiters.wait(this.#runtime.timers, ms);
  }

  /** Asks the watch to report once it has delivered everything up to the newest revision that this member knows. */
  requestProgress(): void {
    this.#stream.request({ ...WatchRequest.empty(), progressRequest: {} });
  }

  /** Removes one batch of whole revisions up to `upTo`. Returns undefined if the watch must deliver more first. */
  take(upTo: number): Taken | undefined {
    const firstMs = this.#queue[0]?.timeMs ?? 0;
    let [count, bytes] = [0, 0];
    for (const next of this.#queue) {
      if (next.revision > upTo || bytes >= limits.changeBatchBytes || next.timeMs > firstMs + BATCH_SPAN_MS) break;
      count++;
      bytes += next.bytes;
    }
    const taken = this.#queue.splice(0, count);
    const last = taken.at(-1);
    const isComplete = this.#covered >= upTo && (this.#queue[0]?.revision ?? Number.POSITIVE_INFINITY) > upTo;
    const revision = isComplete ? upTo : last?.revision;
    if (revision === undefined) return undefined;
    this.#bytes -= bytes;
    if (this.#bytes < limits.watchStreamBufferBytesMax) this.#stream.drained();
    return { events: taken.flatMap(({ events }) => events), revision, timeMs: last?.timeMs };
  }

  close(): void {
    this.#stream.close();
    this.#fail(errors.contextCanceled());
  }
}
