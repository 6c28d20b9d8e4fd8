// v3electionpb.Election: the leader is the candidate key under `<name>/` that was created first.

import type { KeyValue } from '../../proto/gen/kv.js';
import type { LeaderKey } from '../../proto/gen/v3election.js';
import { Code, errors, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { SERVER } from '../multiraft/requester.js';
import { candidatePrefix, exclusive } from '../queue/candidate.js';
import { type ObservedStore, observe, type Sighting } from '../queue/observe.js';
import { createdAt, leave, write } from '../queue/place.js';
import type { Subscription, SubscriptionRange } from '../watch/hub.js';
import { Queue, sessionLease } from './queue.js';
import { commit, firstCreated, newestUnder } from './queue-store.js';
import { asEtcdFails, type CallerSignal, type CoordinationServices } from './services.js';

/** Takes a leader's key-value and the revision it belongs to; the next one waits for the promise. */
export type ObserverSink = (kv: KeyValue, revision: number) => Promise<void> | void;

export type ElectionService = ReturnType<typeof createElectionService>;

export function createElectionService(services: CoordinationServices) {
  const queue = new Queue(services, 'election');
  return asEtcdFails({
    /**
     * Waits until the caller leads. A lease that is a candidate already keeps its place, and proclaims `value` if it is another.
     * `revision` is that of the entry as a candidate (etcd). When `signal` is aborted the caller's key is removed. Throws
     * RpcError: canceled, electionNotLeader when the key vanished meanwhile.
     */
    async campaign(
      name: Uint8Array,
      leaseAsked: bigint,
      value: Uint8Array,
      signal: CallerSignal,
      requester = SERVER,
    ): Promise<{ leader: LeaderKey; revision: number }> {
      await services.admit(name.length + value.length);
      const place = await queue.enter({ name, lease: leaseAsked, admission: exclusive, value, requester });
      await place.turn(signal);
      const { key, lease, createRevision: rev, revision } = place;
      return { leader: { name, key, rev, lease }, revision };
    },

    /** A new value without a new election. Throws electionNotLeader, electionLeaderMissing. */
    async proclaim(
      leader: LeaderKey | undefined,
      value: Uint8Array,
      requester = SERVER,
    ): Promise<{ revision: number }> {
      if (leader === undefined) throw errors.electionLeaderMissing();
      const { key, rev } = leader;
      await services.admit(value.length);
      const lease = await sessionLease(services, leader.lease, requester);
      const { succeeded, revision } = await commit(services, key, write(key, rev, value, lease), requester);
      if (!succeeded) throw errors.electionNotLeader();
      return { revision };
    },

    /** Throws electionNoLeader. */
    async leader(name: Uint8Array): Promise<{ kv: KeyValue; revision: number }> {
      const prefix = candidatePrefix(name);
      const snapshot = await newestUnder(services, prefix);
      const kv = await firstCreated(snapshot, prefix);
      if (kv === undefined) throw errors.electionNoLeader();
      queue.foreignKeys.inspect(prefix, [kv]);
      return { kv, revision: snapshot.revision };
    },

    /** The current leader, if there is one, and each change, until `signal` is aborted; then it resolves. */
    async observe(name: Uint8Array, sink: ObserverSink, signal: CallerSignal): Promise<void> {
      const prefix = candidatePrefix(name);
      for await (const { kv, revision } of observe(storeFor(services, signal), prefix, signal)) {
        queue.foreignKeys.inspect(prefix, [kv]);
        await sink(kv, revision);
      }
    },

    /** Gives the leadership, or the candidature, up; one that is gone is no error. Throws electionLeaderMissing. */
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
    const snapshot = await newestUnder(services, prefix);
    const { revision } = snapshot;
    try {
      const kv = await firstCreated(snapshot, prefix);
      return kv === undefined ? revision : { kv, revision };
    } catch (error) {
      // Compacted while it was read: there is a newer revision to read at.
      if (error instanceof RpcError && error.code === Code.outOfRange) return undefined;
      throw error;
    }
  },
  events: ({ key, rangeEnd = Buffer.alloc(0) }, startRevision) =>
    new Events(services, { key: Buffer.from(key), rangeEnd, startRevision }, signal),
});

/** Events of a watch inside the node, for a reader that takes them one at a time. */
class Events implements AsyncIterableIterator<Sighting | undefined> {
  readonly #subscription: Subscription;
  readonly #signal: CallerSignal;
  #waiting: (Sighting | undefined)[] = [];
  #ended = false;
  #wake: (() => void) | undefined;

  constructor({ watch }: CoordinationServices, range: SubscriptionRange, signal: CallerSignal) {
    this.#signal = signal;
    signal.addEventListener('abort', this.#end);
    this.#subscription = watch.subscribe(range, {
      event: (revision, { type, kv }) => {
        // A reader that is slower misses older ones.
        if (this.#waiting.length === limits.observedEventsMax) this.#waiting.shift();
        this.#waiting.push(type === 'delete' ? undefined : { kv, revision });
        this.#wake?.();
      },
      compacted: () => this.#end(),
    });
    if (signal.aborted) this.#end();
  }

  async next(): Promise<IteratorResult<Sighting | undefined, undefined>> {
    while (this.#waiting.length === 0 && !this.#ended) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    // Whoever reads to the end does not call `return`.
    if (this.#waiting.length === 0 || this.#signal.aborted) return this.return();
    return { done: false, value: this.#waiting.shift() };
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
