// Averages the utilization of nodes. A single second, spent waiting for a peer or collecting garbage, does not reflect
// a node's load.

import type { NodeId } from '../../raft/raft-types.js';

/** Moving average over about `beats` samples, for the nodes included in the latest sample. */
export class MeanLoad {
  readonly #beats: number;
  #means = new Map<NodeId, number>();
  #noted = 0;

  constructor(beats: number) {
    this.#beats = beats;
  }

  /** Discards all samples, because they no longer reflect the load. */
  reset(): void {
    this.#noted = 0;
    this.#means.clear();
  }

  note(nodes: Iterable<NodeId>, busy: (node: NodeId) => number): void {
    this.#noted = Math.min(this.#beats, this.#noted + 1);
    const means = new Map<NodeId, number>();
    for (const node of nodes) {
      const now = busy(node);
      const mean = this.#means.get(node) ?? now;
      // A node whose load was unknown for a while starts a new average.
      means.set(node, Number.isFinite(mean) ? mean + (now - mean) / this.#noted : now);
    }
    this.#means = means;
  }

  /** The node's mean utilization; undefined if it is unknown or there are too few samples. */
  of(node: NodeId): number | undefined {
    return this.#noted < this.#beats ? undefined : this.#means.get(node);
  }
}
