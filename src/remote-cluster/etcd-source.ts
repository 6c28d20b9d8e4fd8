// The change stream of a running etcd: a snapshot, then one watch of all keys (docs/design/recovery.md).
//
// Each revision of etcd has at least one event, so the events alone prove that the stream is complete. Progress
// notifications are not used, because those of etcd 3.4 and early 3.5 can overtake events.

import { ChangeBatch } from '../../proto/gen/changes.js';
import type { Event } from '../../proto/gen/kv.js';
import { type WatchResponse, WatchService } from '../../proto/gen/rpc.js';
import type { SnapshotBlock } from '../../proto/gen/snapshot.js';
import type { ChangeSource, SourceStatus } from '../backup/changes/source.js';
import { EtcdSnapshot } from '../backup/etcd/etcd-snapshot.js';
import { pause } from '../client/base/timing.js';
import { EndpointsConnection } from '../client/connection/connection.js';
import type { ConnectionOptions } from '../client/connection/options.js';
import { Code, errors, RpcError } from '../errors.js';
import { EtcdClient, Responses, SILENCE_MS_MAX, ZERO } from './etcd-client.js';
import { EtcdState, type Poll } from './etcd-state.js';

export { detectServer } from './etcd-client.js';

/** The interval of the polls, and of the batches of an idle source. */
const TICK_MS = 1_000;
/** Consecutive failures after which `follow` gives up, so that its caller can report the outage. */
const FAILURES_MAX = 5;
const RETRY_PAUSE_MS = 200;
/** An estimate of the memory that a decoded event takes besides its key and value. */
const EVENT_BYTES = 200;

/**
 * Opens its own connection. With authentication enabled, the user needs the root role. Snapshots are downloaded into
 * `temporaryFolder`. Each call of `follow` reads all leases and users anew, and sends them in the
 * batch that has `hasAllLeases`. Throws TypeError for an invalid option.
 */
export function etcdSource(
  options: ConnectionOptions,
  temporaryFolder: string,
  expected?: Pick<SourceStatus, 'clusterId'>,
): ChangeSource {
  const connection = new EndpointsConnection({ ...options, pipelining: false, routing: false });
  const client = new EtcdClient(connection, temporaryFolder, expected?.clusterId);
  const closing = new AbortController();
  const untilClosed = (signal: AbortSignal): AbortSignal => AbortSignal.any([signal, closing.signal]);
  return {
    base: (signal) => base(client, untilClosed(signal)),
    follow: (after, signal, beforeResume) => new Follower(client, after).run(untilClosed(signal), beforeResume),
    status: async (signal) => {
      const revision = await client.revision(signal);
      return { clusterId: client.clusterId, revision };
    },
    close: async () => {
      closing.abort();
      connection.close();
    },
  };
}

async function* base(client: EtcdClient, signal: AbortSignal): AsyncGenerator<SnapshotBlock, void, void> {
  // Snapshot responses have no cluster ID.
  await client.revision(signal);
  const file = await client.snapshot(signal);
  const origin = { clusterId: client.clusterId, timeMs: Date.now() };
  try {
    for await (const block of new EtcdSnapshot(file).blocks()) {
      signal.throwIfAborted();
      yield block.head === undefined ? block : { ...block, head: { ...block.head, ...origin } };
    }
  } finally {
    await file.close();
  }
}

const revisionOf = (event: Event | undefined): number => event?.kv?.modRevision ?? 0;

const bytesOf = ({ events }: WatchResponse): number =>
  events.reduce((sum, { kv }) => sum + EVENT_BYTES + (kv?.key.length ?? 0) + (kv?.value.length ?? 0), 0);

/** One watch stream, and the poll that runs beside it. */
interface Attempt {
  readonly responses: Responses<WatchResponse>;
  readonly signal: AbortSignal;
  /** The source's revision when the watch was created. Changes up to it are read from etcd's history. */
  createdAt: number;
  /** The events of a revision that may continue in the next fragment. */
  readonly partial: Event[];
  poll: 'idle' | 'running' | Poll | Error;
}

class Follower {
  readonly #client: EtcdClient;
  readonly #state: EtcdState;
  #after: number;
  #sourceRevision = 0;

  constructor(client: EtcdClient, after: number) {
    this.#client = client;
    this.#state = new EtcdState(client);
    this.#after = after;
  }

  /** etcd starts at revision 1, which has no events. */
  get #position(): number {
    return Math.max(1, this.#after);
  }

  async *run(signal: AbortSignal, beforeResume?: () => Promise<unknown>): AsyncGenerator<ChangeBatch, void, void> {
    for (let failures = 0; !signal.aborted;) {
      const ending = new AbortController();
      try {
        if (failures > 0) {
          await pause(this.#client.connection.environment, RETRY_PAUSE_MS, signal);
          await beforeResume?.();
        }
        for await (const batch of this.#watch(AbortSignal.any([signal, ending.signal]))) {
          failures = 0;
          yield batch;
        }
      } catch (error) {
        if (signal.aborted) return;
        const code = error instanceof RpcError ? error.code : undefined;
        const isTransient = code === Code.unavailable || code === Code.unauthenticated;
        if (!isTransient || ++failures >= FAILURES_MAX) throw error;
      } finally {
        ending.abort();
      }
    }
  }

  async *#watch(signal: AbortSignal): AsyncGenerator<ChangeBatch, never, void> {
    const client = this.#client;
    const { nowMs } = client.connection.environment;
    this.#sourceRevision = await client.revision(signal);
    if (this.#sourceRevision < this.#after) throw errors.futureRevision();
    await this.#checkNotCompacted(signal);
    const createRequest = { key: ZERO, rangeEnd: ZERO, startRevision: this.#position + 1, fragment: true };
    const responses = await Responses.open(client.connection, WatchService.watch, { createRequest }, bytesOf, signal);
    const attempt: Attempt = { responses, signal, createdAt: 0, partial: [], poll: 'idle' };
    try {
      // Counts only the time spent waiting for events that exist, so a slow consumer does not look like a silent member.
      let silentMs = 0;
      for (let tickAtMs = nowMs(); ;) {
        const waitedSinceMs = nowMs();
        const isBehind = this.#sourceRevision > this.#position;
        const taken = await responses.take(attempt.createdAt === 0 ? TICK_MS : tickAtMs - waitedSinceMs);
        if (taken === undefined) throw errors.stopped();
        silentMs = taken.length === 0 && isBehind ? silentMs + nowMs() - waitedSinceMs : 0;
        if (silentMs >= SILENCE_MS_MAX) throw responses.silent();
        const batch = await this.#batchOf(taken, attempt);
        if (attempt.createdAt === 0) continue;
        const isTick = nowMs() >= tickAtMs;
        if (isTick) {
          tickAtMs = nowMs() + TICK_MS;
          this.#sourceRevision = Math.max(this.#sourceRevision, await client.revision(signal));
        }
        // Nothing may fail between recording leases as sent and yielding them.
        if (Error.isError(attempt.poll)) throw attempt.poll;
        await this.#state.addReferencedLeases(batch, signal);
        const { poll } = attempt;
        const isDue = typeof poll === 'object' && !Error.isError(poll) && poll.revision <= batch.revision;
        if (isDue) {
          this.#state.apply(batch, poll);
          attempt.poll = 'idle';
        }
        this.#after = batch.revision;
        if (isTick && attempt.poll === 'idle') this.#startPoll(attempt);
        if (!isTick && !isDue && batch.events.length === 0) continue;
        yield { ...batch, timeMs: Date.now(), sourceRevision: Math.max(this.#sourceRevision, batch.revision) };
      }
    } finally {
      responses.close();
    }
  }

  /** A poll can take long, with many leases or a snapshot, so events continue meanwhile. */
  #startPoll(attempt: Attempt): void {
    attempt.poll = 'running';
    const settle = (outcome: Poll | Error | undefined): void => {
      attempt.poll = outcome ?? 'idle';
      attempt.responses.wake();
    };
    this.#state.poll(this.#after, attempt.signal).then(settle, settle);
  }

  /**
   * etcd lets a watch start at the compaction revision, but older releases have already removed the deletions of that
   * revision. So the revision before the next one must still be readable.
   */
  async #checkNotCompacted(signal: AbortSignal): Promise<void> {
    if (await this.#client.isCompacted(this.#position, signal)) throw errors.compacted();
  }

  /** Collects the complete revisions among the responses. */
  async #batchOf(responses: readonly WatchResponse[], attempt: Attempt): Promise<ChangeBatch> {
    const batch = { ...ChangeBatch.empty(), after: this.#after, revision: this.#position };
    const { partial } = attempt;
    const endRevision = (): void => {
      if (revisionOf(partial[0]) !== ++batch.revision) throw errors.compacted();
      for (const [sub, { type, kv }] of partial.splice(0).entries()) batch.events.push({ type, kv, sub, came: 0 });
    };
    let isFromHistory = false;
    for (const { header, created, canceled, compactRevision, cancelReason, events, fragment } of responses) {
      this.#client.checkCluster(header);
      if (compactRevision > 0) throw errors.compacted();
      if (canceled) throw cancelReason.includes('permission denied') ? errors.permissionDenied() : errors.stopped();
      const newest = header?.revision ?? 0;
      if (created) attempt.createdAt = Math.max(1, newest);
      this.#sourceRevision = Math.max(this.#sourceRevision, newest);
      const first = revisionOf(events[0]);
      isFromHistory ||= first > 0 && (first <= attempt.createdAt || first < newest);
      for (const event of events) {
        if (partial.length > 0 && revisionOf(event) !== revisionOf(partial[0])) endRevision();
        partial.push(event);
      }
      if (events.length > 0 && !fragment) endRevision();
    }
    if (isFromHistory) await this.#checkNotCompacted(attempt.signal);
    return batch;
  }
}
