// The v3electionpb.Election service. The leader is the candidate key under `<name>/` with the lowest create revision.

import { unpooled } from '../../proto/buffers.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import type { LeaderKey } from '../../proto/gen/v3election.js';
import { Code, errors, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { candidatePrefix, exclusive } from '../lock-queue/candidate.js';
import { type ObservedStore, observe, type Sighting } from '../lock-queue/observe.js';
import { createdAt, leave, write } from '../lock-queue/place.js';
import { SERVER } from '../multiraft/requester.js';
import type { Subscription, SubscriptionRange } from '../watch/hub.js';
import { type CallerSignal, type CoordinationServices, withEtcdErrorCodes } from './dependencies.js';
import { copyOf } from './position.js';
import { Queue, sessionLease } from './queue.js';
import { commit, firstCreated, readNewestUnder, snapshotUnder } from './queue-store.js';

/**
 * Receives the leader's key-value and the revision at which it was seen. A returned promise delays the next call
 * (backpressure).
 */
export type ObserverSink = (kv: KeyValue, revision: number) => Promise<void> | void;

export type ElectionService = ReturnType<typeof createElectionService>;

export function createElectionService(services: CoordinationServices) {
  const queue = new Queue(services, 'election');
  return withEtcdErrorCodes({
    /**
     * Waits until the caller is the leader. If the lease is already a candidate, it keeps its position and proclaims
     * `value` if that differs. As in etcd, `revision` is the revision at which the caller joined the queue. Aborting
     * `signal` removes the caller's key. Throws RpcError: canceled, or electionNotLeader if the key was deleted during
     * the wait.
     */
    async campaign(
      name: Uint8Array,
      requestedLease: bigint,
      value: Uint8Array,
      signal: CallerSignal,
      requester = SERVER,
    ): Promise<{ leader: LeaderKey; revision: number }> {
      await services.checkSpace(name.length + value.length);
      const place = await queue.enter({ name, lease: requestedLease, admission: exclusive, value, requester });
      await place.turn(signal);
      const { key, lease, createRevision: rev, revision } = place;
      return { leader: { name, key, rev, lease }, revision };
    },

    /** Updates the leader's value without a new election. Throws electionNotLeader or electionLeaderMissing. */
    async proclaim(
      leader: LeaderKey | undefined,
      value: Uint8Array,
      requester = SERVER,
    ): Promise<{ revision: number }> {
      if (leader === undefined) throw errors.electionLeaderMissing();
      const { key, rev } = leader;
      await services.checkSpace(value.length);
      const lease = await sessionLease(services, leader.lease, requester);
      const { succeeded, revision } = await commit(services, key, write(key, rev, value, lease), requester);
      if (!succeeded) throw errors.electionNotLeader();
      return { revision };
    },

    /** Returns the current leader. Throws electionNoLeader if there is none. */
    async leader(name: Uint8Array): Promise<{ kv: KeyValue; revision: number }> {
      const prefix = candidatePrefix(name);
      const { response: kv, revision } = await readNewestUnder(services, prefix, (now) => firstCreated(now, prefix));
      if (kv === undefined) throw errors.electionNoLeader();
      queue.foreignKeys.inspect(prefix, [kv]);
      return { kv, revision };
    },

    /** Sends the current leader, if any, and each later change to `sink`. Resolves when `signal` is aborted. */
    async observe(name: Uint8Array, sink: ObserverSink, signal: CallerSignal): Promise<void> {
      const prefix = candidatePrefix(name);
      for await (const { kv, revision } of observe(storeFor(services, signal), prefix, signal)) {
        queue.foreignKeys.inspect(prefix, [kv]);
        await sink(kv, revision);
      }
    },

    /**
     * Gives up the leadership or the candidacy. It is not an error if the key is already gone. Throws
     * electionLeaderMissing.
     */
    async resign(leader: LeaderKey | undefined, requester = SERVER): Promise<{ revision: number }> {
      if (leader === undefined) throw errors.electionLeaderMissing();
      const { key, rev } = leader;
      const { revision } = await commit(services, key, leave(key, createdAt(rev)), requester);
      return { revision };
    },
  });
}

const storeFor = (services: CoordinationServices, signal: CallerSignal): ObservedStore<Sighting> => ({
  async first(prefix) {
    const snapshot = await snapshotUnder(services, prefix);
    const { revision } = snapshot;
    try {
      const kv = await firstCreated(snapshot, prefix);
      return kv === undefined ? revision : { kv: copyOf(kv), revision };
    } catch (error) {
      // The revision was compacted during the read. The caller retries at a newer one.
      if (error instanceof RpcError && error.code === Code.outOfRange) return undefined;
      throw error;
    }
  },
  events: ({ key, rangeEnd = Buffer.alloc(0) }, startRevision) =>
    new Events(services, { key: unpooled(key), rangeEnd: unpooled(rangeEnd), startRevision }, signal),
});

/** An in-process watch as an async iterator. A delete event is yielded as undefined. */
class Events implements AsyncIterableIterator<Sighting | undefined> {
  readonly #subscription: Subscription;
  readonly #signal: CallerSignal;
  #buffered: (Sighting | undefined)[] = [];
  #ended = false;
  #wake: (() => void) | undefined;

  constructor({ watch }: CoordinationServices, range: SubscriptionRange, signal: CallerSignal) {
    this.#signal = signal;
    signal.addEventListener('abort', this.#end);
    this.#subscription = watch.subscribe(range, {
      event: (revision, { type, kv }) => {
        // If the consumer falls behind, the oldest events are dropped.
        if (this.#buffered.length === limits.observedEventsMax) this.#buffered.shift();
        this.#buffered.push(type === 'delete' ? undefined : { kv, revision });
        this.#wake?.();
      },
      compacted: () => this.#end(),
    });
    if (signal.aborted) this.#end();
  }

  async next(): Promise<IteratorResult<Sighting | undefined, undefined>> {
    while (this.#buffered.length === 0 && !this.#ended) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    // Clean up here, because a consumer that iterates to the end does not call `return`.
    if (this.#buffered.length === 0 || this.#signal.aborted) return this.return();
    return { done: false, value: this.#buffered.shift() };
  }

  async return(): Promise<IteratorResult<Sighting | undefined, undefined>> {
    this.#subscription.close();
    this.#signal.removeEventListener('abort', this.#end);
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  readonly #end = (): void => {
    this.#ended = true;
    this.#wake?.();
  };
}
