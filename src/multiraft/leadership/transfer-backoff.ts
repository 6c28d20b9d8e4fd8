// Counts the failed transfers to each member (S12 of docs/design/rules.md). A transfer has also failed if its target
// becomes unreachable soon afterwards.

import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Liveness } from '../quiescence/liveness.js';
import { Probation } from './probation.js';

interface BackoffHost {
  readonly beatsPerElection: number;
  liveness(node: NodeId): Pick<Liveness, 'leaving'> | undefined;
}

interface Failures {
  readonly count: number;
  /** The heartbeat at which `count` last rose. */
  readonly atBeat: number;
  readonly probation: Probation;
}

export class TransferBackoff {
  readonly #host: BackoffHost;
  /** For each recent target, the heartbeat until which it must stay connected. */
  readonly #watched = new Map<NodeId, number>();
  /** The nodes that have failed since their last success. */
  readonly #failures = new Map<NodeId, Failures>();
  #beats = 0;

  constructor(host: BackoffHost) {
    this.#host = host;
  }

  /** Called once per heartbeat interval. */
  beat(): void {
    this.#beats++;
    for (const { probation } of this.#failures.values()) probation.beat();
    for (const [node, untilBeat] of this.#watched) {
      const liveness = this.#host.liveness(node);
      if (liveness === undefined) this.failed(node);
      // A planned stop is not a failure.
      else if (liveness.leaving || this.#beats >= untilBeat) {
        this.#watched.delete(node);
        this.#failures.delete(node);
      }
    }
  }

  transferred(node: NodeId): void {
    this.#watched.set(node, this.#beats + limits.probationElectionsMin * this.#host.beatsPerElection);
  }

  /** Failures within one election timeout count as one, because groups that move at once fail together. */
  failed(node: NodeId): void {
    const { beatsPerElection } = this.#host;
    const last = this.#failures.get(node);
    this.#watched.delete(node);
    if (last !== undefined && this.#beats - last.atBeat < beatsPerElection) return;
    const probation = last?.probation ?? new Probation(beatsPerElection);
    probation.renew();
    this.#failures.set(node, { count: (last?.count ?? 0) + 1, atBeat: this.#beats, probation });
  }

  /** The failures of `node` in a row, while it is on probation for them. */
  failuresOf(node: NodeId): number {
    const failures = this.#failures.get(node);
    return failures?.probation.isActive === true ? failures.count : 0;
  }
}
