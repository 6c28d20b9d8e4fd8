// Binds a client to one history of the cluster. Sessions, guards, watches and caches belong to one binding, and end with
// it (docs/design/membership.md).

import type { DescribeResponse } from '../../../proto/gen/hexkeep.js';
import { type ClusterIdentity, formatIdentity, isSameHistory } from '../../../proto/identity.js';

/** What a member has said about its cluster. Only the cluster ID is known of etcd. */
export type Sighting = Pick<DescribeResponse, 'clusterId'> & Partial<DescribeResponse>;

/** Sessions end first, so that the handlers which they stop do not also see their watches fail. */
type Dependent = 'sessions' | 'readers';

/**
 * States: current; over (the client has reached a cluster that does not continue this history).
 *
 * @internal
 */
export class ClusterBinding {
  #identity: ClusterIdentity = { clusterId: 0n, incarnationId: 0n };
  #name: string | undefined;
  #isOver = false;
  /** The cluster IDs of read-only standbys. They have no history of their own yet. */
  readonly #standbys = new Set<bigint>();
  readonly #listeners = { sessions: new Set<() => void>(), readers: new Set<() => void>() };

  /** The value of the INCARNATION metadata. Undefined until a member has responded. */
  get name(): string | undefined {
    return this.#name;
  }

  /** Undefined until a member has responded. */
  get clusterId(): bigint | undefined {
    return this.#identity.clusterId || undefined;
  }

  /** Whether a restore that keeps the cluster ID would be noticed. */
  get hasId(): boolean {
    return this.#identity.incarnationId !== 0n;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Whether any session or watch would end with it. */
  get hasDependents(): boolean {
    return this.#listeners.sessions.size + this.#listeners.readers.size > 0;
  }

  /** Whether a response with this cluster ID needs no further check. The first response decides. */
  covers(clusterId: bigint): boolean {
    if (this.#name === undefined) return this.admits({ clusterId });
    return clusterId === this.#identity.clusterId || this.#standbys.has(clusterId);
  }

  /** Returns whether the sighted cluster continues this history, and if so remembers it. */
  admits(sighting: Sighting): boolean {
    const { clusterId, incarnationId = 0n, sourceClusterId = 0n, sourceIncarnationId = 0n } = sighting;
    const known = this.#identity;
    if (this.#name === undefined || isSameHistory(known, { clusterId, incarnationId }))
      this.#identify({ clusterId, incarnationId: incarnationId || known.incarnationId });
    else if (sighting.isStandby === true) this.#standbys.add(clusterId);
    else if (isSameHistory(known, { clusterId: sourceClusterId, incarnationId: sourceIncarnationId }))
      this.#identify({ clusterId, incarnationId });
    else return false;
    return true;
  }

  #identify(identity: ClusterIdentity): void {
    this.#identity = identity;
    this.#name = formatIdentity(identity);
  }

  /** Calls `fn` when the binding ends, which it must not have yet. Returns a function that removes the listener. */
  onEnd(dependent: Dependent, fn: () => void): () => void {
    this.#listeners[dependent].add(fn);
    return () => void this.#listeners[dependent].delete(fn);
  }

  end(): void {
    this.#isOver = true;
    for (const listeners of [this.#listeners.sessions, this.#listeners.readers]) {
      for (const fn of listeners) fn();
      listeners.clear();
    }
  }
}
