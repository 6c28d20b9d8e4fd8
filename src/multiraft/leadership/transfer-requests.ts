// Filters and logs the requests to take over (timeoutNow), which a leader repeats while it waits for its successor.

import type { NodeConfig } from '../../config.js';
import type { Runtime } from '../../runtime/ports.js';
import type { Peer } from '../transport/peer.js';
import type { GroupMessage } from '../transport/wire.js';
import { logTransfer } from './leader-log.js';

export class TransferRequests {
  readonly #runtime: Runtime;
  readonly #config: Pick<NodeConfig, 'heartbeatMs' | 'electionMs'>;
  /** The last request that was logged for each group. A transfer lasts for at most an election timeout. */
  readonly #logged = new Map<number, { readonly term: number; readonly atMs: number }>();

  constructor(runtime: Runtime, config: Pick<NodeConfig, 'heartbeatMs' | 'electionMs'>) {
    this.#runtime = runtime;
    this.#config = config;
  }

  /**
   * Returns false if a stall may have delayed the request. Its leader may have given up and appended more entries, and a
   * campaign would then end the term without being able to win.
   */
  accept({ group, message }: GroupMessage, leader: Peer | undefined): boolean {
    const nowMs = this.#runtime.clock.monotonicMs();
    if (leader !== undefined && nowMs - leader.resumedMs < this.#config.heartbeatMs) return false;
    const last = this.#logged.get(group);
    if (last?.term === message.term && nowMs - last.atMs < this.#config.electionMs) return true;
    this.#logged.set(group, { term: message.term, atMs: nowMs });
    logTransfer(group, message, this.#runtime.logger);
    return true;
  }
}
