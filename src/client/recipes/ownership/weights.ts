// Combines the declared weights of resources and the workers' load reports into the weights that the balancer uses.

import type { Balancer } from './balancer.js';
import type { LoadReport, Traits } from './records.js';

/** The balancer's units for one unit of declared weight, once loads are measured. */
const UNITS = 1_000;
/** The most that measurements decide. The rest is the declared weight, so that idle resources spread out too. */
const TRUST_MAX = 0.97;
/** Measurements count so little that the standard error of a worker's weight stays below this fraction of the mean. */
const NOISE_MAX = 0.1;
/** Workers exchange resources only if they differ by this many standard errors. */
const GAP_ERRORS = 3;

export class Weights {
  readonly #balancer: Balancer;
  readonly #declared = new Map<string, Traits>();
  /** The last known load of each resource. It outlasts a move, until the new owner has measured it. */
  readonly #loads = new Map<string, number>();
  /** The standard error of each reporting worker's load. */
  readonly #noise = new Map<string, number>();
  /** The total load and declared weight of the measured resources, and the share of a weight that is measured. */
  #scale: { readonly total: number; readonly weight: number; readonly trust: number } | undefined;

  #gap = 0;

  constructor(balancer: Balancer) {
    this.#balancer = balancer;
  }

  get isMeasured(): boolean {
    return this.#scale !== undefined;
  }

  /** The difference between two workers that chance may explain, as a fraction of the mean. */
  get gap(): number {
    return this.#gap;
  }

  has(resource: string): boolean {
    return this.#declared.has(resource);
  }

  setResource(id: string, traits: Traits | undefined): void {
    if (traits === undefined) {
      this.#declared.delete(id);
      this.#loads.delete(id);
    } else this.#declared.set(id, traits);
    this.#balancer.setResource(id, traits && this.#weigh(id, traits));
  }

  /** Records or removes a worker's report. It takes effect at the next `refresh`. */
  setReport(worker: string, report: LoadReport | undefined): void {
    if (report === undefined) return void this.#noise.delete(worker);
    this.#noise.set(worker, report.noise);
    for (const id of this.#balancer.heldBy(worker)) {
      const load = report.loads.get(id) ?? report.rest;
      if (load !== undefined && this.has(id)) this.#loads.set(id, load);
    }
  }

  refresh(): void {
    if (this.#noise.size === 0) this.#loads.clear();
    let [total, weight] = [0, 0];
    for (const [id, load] of this.#loads) {
      total += load;
      weight += (this.#declared.get(id) as Traits).weight;
    }
    // An idle group keeps its last weights, or resources would move at the start and at the end of each pause.
    if (total === 0 && this.#loads.size > 0) return;
    // Only the part of the differences between resources that exceeds chance counts (a James-Stein estimator).
    let spread = 0;
    for (const [id, load] of this.#loads)
      spread += (load / total - (this.#declared.get(id) as Traits).weight / weight) ** 2;
    const chance = [...this.#noise.values()].reduce((sum, one) => sum + (one / total) ** 2, 0);
    // The noise of a typical worker, relative to its load. Few requests say little, so the declared weights count more.
    const noise = Math.sqrt(chance * this.#noise.size);
    const trust = chance > 0 ? Math.max(0, Math.min(TRUST_MAX, 1 - chance / spread, NOISE_MAX / noise)) : TRUST_MAX;
    this.#gap = trust > 0 && total > 0 ? GAP_ERRORS * trust * noise : 0;
    this.#scale = total > 0 ? { total, weight, trust } : undefined;
    for (const [id, traits] of this.#declared) this.#balancer.setResource(id, this.#weigh(id, traits));
  }

  /** A resource without a measurement is assumed to have the mean load of its declared weight. */
  #weigh(id: string, declared: Traits): Traits {
    if (this.#scale === undefined) return declared;
    const { total, weight, trust } = this.#scale;
    const load = this.#loads.get(id);
    // A load may be newer than the total. One infinite weight would spoil the balancer's sums for good.
    const measured = load === undefined ? declared.weight : Math.min(1, load / total) * weight;
    return { weight: Math.round(UNITS * (trust * measured + (1 - trust) * declared.weight)), zone: declared.zone };
  }
}
