// Runs the checking mode on a simulated cluster. A check takes no simulated time and draws no random number, so a seed runs
// as it would without it.

import { MvccStore } from '../../src/mvcc/state-machine.js';
import type { Node } from '../../src/node/node.js';
import type { SimNode } from '../runtime/sim-node.js';
import type { SimWorld } from '../runtime/sim-world.js';
import { checkStore, differences, type StoreReport } from './store.js';

const INTERVAL_MS = 1_500;
/** Larger states are checked less often. */
const MS_PER_COMPARISON = 0.25;

export interface CheckedCluster {
  readonly world: SimWorld;
  readonly failures: string[];
  machine(name: string): SimNode;
}

interface Replica {
  readonly name: string;
  readonly store: MvccStore;
  /** A forced cluster and its former members have separate logs, which may reach the same index and term. */
  readonly incarnation: bigint;
}

export class ClusterChecks {
  readonly #cluster: CheckedCluster;
  readonly #intact: () => readonly (readonly [string, Node])[];
  /** The progress of each replica at its last check. */
  readonly #checked = new WeakMap<MvccStore, string>();
  #hasFailed = false;

  /** `intact` lists the running nodes whose data no fault has damaged. */
  constructor(cluster: CheckedCluster, intact: () => readonly (readonly [name: string, node: Node])[]) {
    this.#cluster = cluster;
    this.#intact = intact;
    this.#checkAfter(INTERVAL_MS);
  }

  #checkAfter(delayMs: number): void {
    this.#cluster.world.after(delayMs, () => {
      void this.#check().then((comparisons) => this.#checkAfter(INTERVAL_MS + comparisons * MS_PER_COMPARISON));
    });
  }

  /** Checks all replicas in the next event. Problems become failures of the cluster. */
  now(): Promise<unknown> {
    return new Promise((resolve) => this.#cluster.world.after(0, () => resolve(this.#check())));
  }

  /** Must be an event of its own. All promise callbacks run before the next one, so nothing changes meanwhile. */
  async #check(): Promise<number> {
    const groups = new Map<string, Replica[]>();
    for (const [name, { services }] of this.#intact()) {
      // The checks read private fields, which differ in an earlier release.
      if (!(services.router.system.store instanceof MvccStore)) continue;
      this.#cluster.machine(name).disk.readInstantly();
      const { incarnation } = services.router.system.store.memberTable;
      for (const { id, isHere, store } of new Set([services.router.system, ...services.router.groups]))
        if (isHere && store.appliedIndex > 0)
          groups.getOrInsertComputed(`group ${id}`, () => []).push({ name, store, incarnation });
    }
    let comparisons = 0;
    for (const [group, replicas] of groups) {
      if (this.#hasFailed || replicas.every(({ store }) => this.#checked.get(store) === progressOf(store))) continue;
      const reports = new Map<Replica, StoreReport>();
      for (const replica of replicas) {
        const { name, store, incarnation } = replica;
        this.#checked.set(store, progressOf(store));
        const report = await checkStore(store).catch((error: Error) => this.#fail(`${group} of ${name}`, [`${error}`]));
        if (report === undefined) continue;
        this.#fail(`${group} of ${name}`, report.problems);
        for (const [peer, other] of reports) {
          if (peer.incarnation !== incarnation) continue;
          this.#fail(`${group} of ${name} and ${peer.name}`, differences(report, other));
        }
        reports.set(replica, report);
        comparisons += report.comparisons;
      }
    }
    return comparisons;
  }

  #fail(where: string, problems: readonly string[]): undefined {
    if (problems.length === 0) return;
    this.#hasFailed = true;
    const atMs = Math.round(this.#cluster.world.nowMs);
    this.#cluster.failures.push(`the check of ${where} fails at ${atMs} ms: ${problems.slice(0, 3).join('; ')}`);
  }
}

const progressOf = (store: MvccStore): string =>
  `${store.appliedIndex} ${store['state'].appliedIndex} ${store.sizeBytes}`;
