// Streams whose callers asked for a leader: each is cut once this member is without one for too long.
//
// A stream outlives a change of leaders, whether it began before that or in the middle of it. (etcd refuses one that begins
// then. A watch cache of Kubernetes opens its streams anew when a member is lost, and drops all its clients when it can not.)

import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import type { Timer } from '../runtime/ports.js';

/** Election timeouts without a leader after which streams that asked for one are cut (etcd's figure). */
const LEADERLESS_TIMEOUTS_MAX = 3;

interface Cuttable {
  cut(error: unknown): void;
}

export class LeaderlessStreams {
  readonly #services: Pick<NodeServices, 'router' | 'config' | 'runtime'>;
  readonly #streams = new Set<Cuttable>();
  /** Runs while streams wait for a leader, so that nothing has to be closed. */
  #patience: Timer | undefined;
  /** Undefined while there is a leader. */
  #leaderlessSinceMs: number | undefined;

  constructor(services: Pick<NodeServices, 'router' | 'config' | 'runtime'>) {
    this.#services = services;
    const { system, groups } = services.router;
    for (const group of new Set([system, ...groups])) group.onLeadership(() => this.#follow());
    this.#follow();
  }

  /**
   * What a caller wants to know: that this member is not cut off from the others. With several partitions one group may be
   * without a leader for a reason of its own, the system group, too: calls that need that one find out by themselves.
   */
  get hasLeader(): boolean {
    const { system, groups } = this.#services.router;
    return system.leadership.leader !== 0n || groups.some(({ leadership }) => leadership.leader !== 0n);
  }

  /** Throws noLeader when there has been none for too long. */
  add(stream: Cuttable): void {
    if (this.#patienceMs <= 0) throw errors.noLeader();
    this.#streams.add(stream);
    this.#wait();
  }

  delete(stream: Cuttable): void {
    if (this.#streams.delete(stream)) this.#wait();
  }

  #follow(): void {
    if (this.hasLeader) this.#leaderlessSinceMs = undefined;
    else this.#leaderlessSinceMs ??= this.#services.runtime.clock.monotonicMs();
    this.#wait();
  }

  /** How long streams may go on unless a leader is found. */
  get #patienceMs(): number {
    if (this.#leaderlessSinceMs === undefined) return Number.POSITIVE_INFINITY;
    const { runtime, config } = this.#services;
    return this.#leaderlessSinceMs + LEADERLESS_TIMEOUTS_MAX * config.electionMs - runtime.clock.monotonicMs();
  }

  #wait(): void {
    if (this.#leaderlessSinceMs === undefined || this.#streams.size === 0) {
      this.#patience?.cancel();
      this.#patience = undefined;
    } else
      this.#patience ??= this.#services.runtime.timers.after(Math.max(0, this.#patienceMs), () => {
        for (const stream of [...this.#streams]) stream.cut(errors.noLeader());
      });
  }
}
