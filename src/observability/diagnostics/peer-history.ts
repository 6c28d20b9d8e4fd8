// The recent round trips, send queue and interruptions of the link to each peer, and since when it has been down.

import type { PeerReport } from '../../../proto/gen/diagnostics.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { Figures } from '../metrics/figures.js';

const SAMPLES_MAX = 11;
/** The first probes of a new connection are slow, because the code is not compiled yet. */
const SAMPLES_MIN = 3;
const INTERRUPTION_POLLS = 60;

type Connection = ReturnType<NodeServices['peer']>;

const median = (samples: readonly number[]): number =>
  samples.length < SAMPLES_MIN ? 0 : (samples.toSorted((a, b) => a - b)[samples.length >> 1] as number);

class History {
  #roundTripsMs: number[] = [];
  #queuedBytes: number[] = [];
  /** How many interruptions ended before each recent poll. */
  #interruptions: number[] = [];
  #downSinceMs: number | undefined;
  /** The connection at the last poll that found it up. */
  #last: { readonly startedMs: number; readonly reconnects: number } | undefined;

  poll(peer: Connection, roundTripMs: number | undefined, nowMs: number): void {
    let interruptions = 0;
    if (peer?.up === true) {
      const { startedMs = 0, reconnects = 0, queuedBytes = 0 } = peer;
      // A restart of the peer is not the link's fault.
      if (this.#last?.startedMs !== startedMs) this.#interruptions = [];
      else interruptions = Math.max(reconnects - this.#last.reconnects, this.#downSinceMs === undefined ? 0 : 1);
      this.#last = { startedMs, reconnects };
      this.#downSinceMs = undefined;
      if (roundTripMs !== undefined && this.#roundTripsMs.push(roundTripMs) > SAMPLES_MAX) this.#roundTripsMs.shift();
      if (this.#queuedBytes.push(queuedBytes) > SAMPLES_MAX) this.#queuedBytes.shift();
    } else {
      this.#roundTripsMs = [];
      this.#queuedBytes = [];
      this.#downSinceMs ??= nowMs;
    }
    if (this.#interruptions.push(interruptions) > INTERRUPTION_POLLS) this.#interruptions.shift();
  }

  report(memberId: bigint, peer: Connection, nowMs: number): PeerReport {
    const isConnected = peer?.up === true;
    return {
      memberId,
      isConnected,
      roundTripMicros: isConnected ? Math.ceil(1_000 * median(this.#roundTripsMs)) : 0,
      downMs: isConnected ? 0 : Math.round(nowMs - (this.#downSinceMs ?? nowMs)),
      quality: {
        interruptions: this.#interruptions.reduce((sum, count) => sum + count, 0),
        queuedBytes: median(this.#queuedBytes),
        dialError: peer?.dialError ?? '',
        isUnproven: peer?.isUnproven === true,
      },
    };
  }
}

export class PeerHistory {
  readonly #services: Pick<NodeServices, 'memberId' | 'router' | 'runtime' | 'peer'>;
  readonly #probed: Figures['peers'];
  #peers = new Map<bigint, History>();

  constructor(services: Pick<NodeServices, 'memberId' | 'router' | 'runtime' | 'peer'>, probed: Figures['peers']) {
    this.#services = services;
    this.#probed = probed;
  }

  #ids(): bigint[] {
    const { router, memberId } = this.#services;
    return [...router.system.store.memberTable.members.keys()].filter((id) => id !== memberId);
  }

  /** Call it about as often as the peers are probed. */
  poll(): void {
    const nowMs = this.#services.runtime.clock.monotonicMs();
    this.#peers = new Map(this.#ids().map((id) => [id, this.#peers.get(id) ?? new History()]));
    for (const [id, history] of this.#peers) history.poll(this.#services.peer(id), this.#probed.get(id)?.lastMs, nowMs);
  }

  reports(): PeerReport[] {
    const nowMs = this.#services.runtime.clock.monotonicMs();
    return this.#ids().map((id) => (this.#peers.get(id) ?? new History()).report(id, this.#services.peer(id), nowMs));
  }
}
