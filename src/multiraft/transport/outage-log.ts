// Logs new and lost connections, and unreachable peers, with the address and the reason of the last attempt.

import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime, Timer } from '../../runtime/ports.js';

/** Members that start together, or restart quickly, connect within this time and cause no warning. */
const FIRST_WARNING_MS = 3_000;
const REPEATED_WARNING_MS = 60_000;

/** The text is etcd's. The entry script of Bitnami's image waits for it before it starts a member that has data. */
const CONNECTED = 'established TCP streaming connection with remote peer';

interface Outage {
  readonly sinceMs: number;
  /** The outcome of the latest attempt at each address. */
  readonly reasons: Map<string, string>;
  timer: Timer;
}

export class OutageLog {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly #addresses = new Map<NodeId, readonly string[]>();
  /** Invariant: every key is also in `#addresses`. */
  readonly #outages = new Map<NodeId, Outage>();
  /** When a reconnection to each peer was last logged at the level info. */
  readonly #reconnectedMs = new Map<NodeId, number>();

  constructor(runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>) {
    this.#runtime = runtime;
  }

  /** Records a peer's addresses. A new peer counts as down. */
  track(id: NodeId, addresses: readonly string[]): void {
    const isNew = !this.#addresses.has(id);
    this.#addresses.set(id, addresses);
    if (isNew) this.#begin(id);
  }

  /** Call when a stream has lost its connection. */
  reconnecting(id: NodeId, reason: string): void {
    const { clock, logger } = this.#runtime;
    const isRepeated = clock.monotonicMs() - (this.#reconnectedMs.get(id) ?? -Infinity) < REPEATED_WARNING_MS;
    if (!isRepeated) this.#reconnectedMs.set(id, clock.monotonicMs());
    logger[isRepeated ? 'debug' : 'info']({ peer: id.toString(16), reason }, 'reconnecting to a peer');
  }

  down(id: NodeId, reason: string): void {
    if (!this.#addresses.has(id)) return;
    this.#runtime.logger.info({ peer: id.toString(16), reason }, 'lost the stream to a peer');
    this.#begin(id);
  }

  #begin(id: NodeId): void {
    if (this.#outages.has(id)) return;
    const { clock, timers } = this.#runtime;
    const timer = timers.after(FIRST_WARNING_MS, () => this.#warn(id, outage));
    const outage: Outage = { sinceMs: clock.monotonicMs(), reasons: new Map(), timer };
    this.#outages.set(id, outage);
  }

  /** Records why a connection to one of the peer's addresses has ended. */
  failed(id: NodeId, address: string, reason: string): void {
    this.#outages.get(id)?.reasons.set(address, reason);
  }

  up(id: NodeId): void {
    if (this.#outages.has(id)) this.#runtime.logger.info({ peer: id.toString(16) }, CONNECTED);
    this.#end(id);
  }

  forget(id: NodeId): void {
    this.#end(id);
    this.#addresses.delete(id);
    this.#reconnectedMs.delete(id);
  }

  close(): void {
    for (const id of [...this.#addresses.keys()]) this.forget(id);
  }

  #end(id: NodeId): void {
    this.#outages.get(id)?.timer.cancel();
    this.#outages.delete(id);
  }

  #warn(id: NodeId, outage: Outage): void {
    const { clock, timers, logger } = this.#runtime;
    const addresses = this.#addresses.get(id) ?? [];
    const fields = { peer: id.toString(16), downSeconds: Math.round((clock.monotonicMs() - outage.sinceMs) / 1_000) };
    for (const address of addresses) {
      const reason = outage.reasons.get(address) ?? 'no response';
      logger.warn({ ...fields, address, reason }, 'cannot connect to a peer');
    }
    outage.timer = timers.after(REPEATED_WARNING_MS, () => this.#warn(id, outage));
  }
}
