// Measures the round-trip time to every peer. Raft's own messages cannot: idle groups send none, followers send none to
// each other, and the response to an append includes the follower's log sync.

import { limits } from '../../limits.js';
import { NO_GROUP } from '../../multiraft/transport/transport.js';
import type { Runtime, Timer } from '../../runtime/ports.js';
import { BUCKETS, Distribution } from './distribution.js';
import type { PeerFigures } from './figures.js';

const NOTHING = Buffer.alloc(0);

export interface ProbedPeer {
  readonly up: boolean;
  /** Calls `onResponse` exactly once: at once if the request cannot be queued, otherwise on response or disconnection. */
  call(group: number, method: number, term: number, body: Uint8Array, onResponse: () => void): void;
}

class Probed implements PeerFigures {
  readonly roundTrip = new Distribution(BUCKETS.roundTrip);
  lastMs: number | undefined;
  failures = 0;
  /** When the probe in flight was sent. Invariant: a peer has at most one probe in flight. */
  sentMs: number | undefined;
}

export class PeerProbes {
  readonly #figures = new Map<bigint, Probed>();
  readonly #peers: ReadonlyMap<bigint, ProbedPeer>;
  readonly #clock: Runtime['clock'];
  readonly #timer: Timer;

  constructor(peers: ReadonlyMap<bigint, ProbedPeer>, { clock, timers }: Pick<Runtime, 'clock' | 'timers'>) {
    this.#peers = peers;
    this.#clock = clock;
    this.#timer = timers.every(limits.peerProbeIntervalMs, () => this.#probeAll());
  }

  get figures(): ReadonlyMap<bigint, PeerFigures> {
    return this.#figures;
  }

  close(): void {
    this.#timer.cancel();
  }

  #probeAll(): void {
    for (const id of this.#figures.keys()) if (!this.#peers.has(id)) this.#figures.delete(id);
    for (const [id, peer] of this.#peers) {
      const probed = this.#figures.get(id) ?? new Probed();
      this.#figures.set(id, probed);
      if (probed.sentMs === undefined) this.#probe(peer, probed);
      else if (this.#clock.monotonicMs() - probed.sentMs > limits.peerProbeOverdueMs) probed.failures++;
    }
  }

  #probe(peer: ProbedPeer, probed: Probed): void {
    const sentMs = this.#clock.monotonicMs();
    let isSent = false;
    probed.sentMs = sentMs;
    peer.call(NO_GROUP, 0, 0, NOTHING, () => {
      probed.sentMs = undefined;
      if (isSent && peer.up) {
        probed.lastMs = this.#clock.monotonicMs() - sentMs;
        probed.roundTrip.observeMs(probed.lastMs);
      } else probed.failures++;
    });
    isSent = true;
  }
}
