// Paces the revocations that clients request from this member. A lease is unchanged until its request gets a turn.

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Runtime } from '../runtime/ports.js';
import { type KeyCounts, keysHere } from './key-counts.js';
import { Turns } from './turns.js';

export interface RevokeRequestsParts {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly partition: (id: number) => GroupHandle;
  readonly keyCounts: KeyCounts;
}

export class RevokeRequests {
  readonly #parts: RevokeRequestsParts;
  /** Not those of the leaders: a request keeps its turn while the home's leader, which may be this member, takes one. */
  readonly #turns: Turns;
  #pending = 0;

  constructor(parts: RevokeRequestsParts) {
    this.#parts = parts;
    this.#turns = new Turns(parts.runtime);
  }

  /** Runs `revoke` in the lease's turn. Its timeout begins only then. Also rejects with tooManyRequests. */
  async run<T>(home: GroupHandle, id: bigint, revoke: () => Promise<T>): Promise<T> {
    if (this.#pending >= limits.leaseCallsPendingMax) throw errors.tooManyRequests();
    const { runtime, partition, keyCounts } = this.#parts;
    const deadlineMs = runtime.clock.monotonicMs() + limits.requestTimeoutMs;
    const lease = home.isHere ? home.store.lease(id) : undefined;
    const groups = [home, ...(lease?.partitions ?? []).map(partition)];
    const isAlone = this.#pending++ === 0;
    try {
      // A single request cannot fill the log, so it is spared the round trip.
      const elsewhere = home.isHere || isAlone ? 0 : ((await keyCounts.ask(home, id)) ?? 0);
      const ttlMs = (lease?.ttlSeconds ?? 0) * 1_000;
      return await this.#turns.run({ keys: () => elsewhere + keysHere(groups, id), ttlMs, groups }, () => {
        // The client may have given up, and granted the ID again.
        const isReplaced = lease !== undefined && (home.store.lease(id) ?? lease).grantIndex !== lease.grantIndex;
        return isReplaced && runtime.clock.monotonicMs() > deadlineMs ? Promise.reject(errors.timeout()) : revoke();
      });
    } finally {
      this.#pending--;
    }
  }

  close(): void {
    this.#turns.close();
  }
}
