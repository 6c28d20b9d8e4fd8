// The recent round trips to each peer, and since when it has been disconnected.

import type { PeerReport } from '../../../proto/gen/diagnostics.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { Figures } from '../metrics/figures.js';

const ROUND_TRIPS_MAX = 11;
/** The first probes of a new connection are slow, because the code is not compiled yet. */
const ROUND_TRIPS_MIN = 3;

interface History {
  roundTripsMs: number[];
  downSinceMs: number | undefined;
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
    const updated = (id: bigint): History => {
      const { roundTripsMs = [], downSinceMs = nowMs } = this.#peers.get(id) ?? {};
      if (this.#services.peer(id)?.up !== true) return { roundTripsMs: [], downSinceMs };
      const lastMs = this.#probed.get(id)?.lastMs;
      if (lastMs !== undefined && roundTripsMs.push(lastMs) > ROUND_TRIPS_MAX) roundTripsMs.shift();
      return { roundTripsMs, downSinceMs: undefined };
    };
    this.#peers = new Map(this.#ids().map((id) => [id, updated(id)]));
  }

  reports(): PeerReport[] {
    const nowMs = this.#services.runtime.clock.monotonicMs();
    return this.#ids().map((memberId) => {
      const { roundTripsMs = [], downSinceMs = nowMs } = this.#peers.get(memberId) ?? {};
      const isConnected = this.#services.peer(memberId)?.up === true;
      const isMeasured = isConnected && roundTripsMs.length >= ROUND_TRIPS_MIN;
      const medianMs = isMeasured ? (roundTripsMs.toSorted((a, b) => a - b)[roundTripsMs.length >> 1] as number) : 0;
      return {
        memberId,
        isConnected,
        roundTripMicros: Math.ceil(1_000 * medianMs),
        downMs: isConnected ? 0 : Math.round(nowMs - downSinceMs),
      };
    });
  }
}
