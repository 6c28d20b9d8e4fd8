// Streams whose clients require a leader. They are terminated once this member has had no leader for too long.
//
// A stream survives a leader election, even if it is opened during one. etcd rejects such a stream, but the Kubernetes
// watch cache reopens its streams when a member is lost, and drops all its clients if that fails.

import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import type { Timer } from '../runtime/ports.js';

/** Number of election timeouts without a leader after which these streams are terminated (the same as in etcd). */
const LEADERLESS_TIMEOUTS_MAX = 3;

interface Cuttable {
  cut(error: unknown): void;
}

export class LeaderlessStreams {
  readonly #services: Pick<NodeServices, 'router' | 'config' | 'runtime'>;
  readonly #streams = new Set<Cuttable>();
  /** Set only while streams wait for a leader, so this class needs no close method. */
  #timer: Timer | undefined;
  /** Undefined while there is a leader. */
  #leaderlessSinceMs: number | undefined;

  constructor(services: Pick<NodeServices, 'router' | 'config' | 'runtime'>) {
    this.#services = services;
    const { system, groups } = services.router;
    for (const group of new Set([system, ...groups])) group.onLeadership(() => this.#onLeadershipChange());
    this.#onLeadershipChange();
  }

  /**
   * Whether any group has a leader, which shows that this member is not isolated. With several partitions, a single
   * group, even the system group, may lack a leader for its own reasons. Requests that need that group detect this
   * themselves.
   */
  get hasLeader(): boolean {
    const { system, groups } = this.#services.router;
    return system.leadership.leader !== 0n || groups.some(({ leadership }) => leadership.leader !== 0n);
  }

  /** Throws noLeader if this member has already been without a leader for too long. */
  add(stream: Cuttable): void {
    if (this.#remainingMs <= 0) throw errors.noLeader();
    this.#streams.add(stream);
    this.#updateTimer();
  }

  delete(stream: Cuttable): void {
    if (this.#streams.delete(stream)) this.#updateTimer();
  }

  #onLeadershipChange(): void {
    if (this.hasLeader) this.#leaderlessSinceMs = undefined;
    else this.#leaderlessSinceMs ??= this.#services.runtime.clock.monotonicMs();
    this.#updateTimer();
  }

  /** Time left until the streams are terminated, unless a leader is found. */
  get #remainingMs(): number {
    if (this.#leaderlessSinceMs === undefined) return Number.POSITIVE_INFINITY;
    const { runtime, config } = this.#services;
    return this.#leaderlessSinceMs + LEADERLESS_TIMEOUTS_MAX * config.electionMs - runtime.clock.monotonicMs();
  }

  #updateTimer(): void {
    if (this.#leaderlessSinceMs === undefined || this.#streams.size === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else
      this.#timer ??= this.#services.runtime.timers.after(Math.max(0, this.#remainingMs), () => {
        for (const stream of [...this.#streams]) stream.cut(errors.noLeader());
      });
  }
}
