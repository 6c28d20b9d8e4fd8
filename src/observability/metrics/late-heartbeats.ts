// Counts the heartbeats that a leader sends late. As in etcd, that is over two intervals after the previous one, and it
// counts once for each recipient.

import { TICKS_PER_HEARTBEAT } from '../../config.js';
import type { NodeServices } from '../../kv/node-services.js';

type Services = Pick<NodeServices, 'config' | 'memberId' | 'router' | 'runtime'>;

export class LateHeartbeats {
  count = 0;
  readonly #services: Services;
  /** The number of the last heartbeat interval, and when it began. */
  #beat = 0;
  #beatMs: number | undefined;
  #firedMs: number | undefined;

  constructor(services: Services) {
    this.#services = services;
  }

  /** Call it whenever the timer for Raft ticks fires, with the number of ticks that have run before. */
  timerFired(ticks: number): void {
    const { config, runtime } = this.#services;
    const beat = Math.floor(ticks / TICKS_PER_HEARTBEAT);
    const previousMs = this.#firedMs;
    this.#firedMs = runtime.clock.monotonicMs();
    if (beat === this.#beat || previousMs === undefined) return;
    // The ticks of the previous firing began this interval.
    if (previousMs - (this.#beatMs ?? previousMs) > 2 * config.heartbeatMs) this.count += this.#recipients();
    this.#beat = beat;
    this.#beatMs = previousMs;
  }

  /** One frame carries the heartbeats of all groups, so each member counts once. */
  #recipients(): number {
    const { router, memberId } = this.#services;
    const led = [router.system, ...router.groups].filter(({ leadership }) => leadership.isLeader);
    const members = led.flatMap(({ store: { confState } }) => [...confState.voters, ...confState.learners]);
    return new Set(members.filter((id) => id !== memberId)).size;
  }
}
