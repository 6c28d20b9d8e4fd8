// Decides which worker should own which resource. It is a pure, incremental model of the group's keys: the cost of a
// decision depends on the number of workers and zones, but not on the number of resources.
//
// A resource costs its worker's utilization (load divided by weight, counting half of the resource itself), plus a
// penalty outside its preferred zone. It moves only to where it costs less. Each move lowers the sum of
// load² / (2 × weight) and of the weighted penalties, so moves end, and a resource never moves back and forth.

import type { Traits } from './layout.js';

/** A move must gain this fraction of the mean utilization, so that small changes move nothing. */
const TOLERANCE = 0.02;
/** The penalty outside the preferred zone, as a fraction of the mean utilization. */
const ZONE_PENALTY = 0.08;
/** The least penalty, in units of the resource's own weight. Above 1, two evenly loaded workers exchange misplaced resources. */
const ZONE_PENALTY_RESOURCES = 1.5;
/** Gains below this are rounding errors. */
const EPSILON = 1e-9;

/** Removes a resource from a worker, gives it to one, or both. */
export interface Move {
  readonly resource: string;
  readonly from?: string;
  readonly to?: string;
}

interface Resource extends Traits {
  readonly id: string;
  /** Resources of one class have the same zone, and weights within a factor of two. */
  readonly class: string;
}

interface Worker extends Traits {
  readonly id: string;
  /** Invariant: the sum of the weights in `classes`. */
  load: number;
  /** The IDs that are assigned to the worker, including those that are no longer resources. */
  readonly assigned: Set<string>;
  /** The assigned resources by class. No set is empty. */
  readonly classes: Map<string, Set<Resource>>;
}

const firstOf = <T>(set: ReadonlySet<T>): T => set.values().next().value as T;

export class Balancer {
  readonly #workers = new Map<string, Worker>();
  readonly #resources = new Map<string, Resource>();
  /** The workers that each ID is assigned to. No list is empty. */
  readonly #assignees = new Map<string, readonly Worker[]>();
  /** Invariant: the resources without exactly one assignee, and the assigned IDs that are not resources. */
  readonly #unsettled = new Set<string>();
  #workerWeight = 0;
  #resourceWeight = 0;

  /** Adds, changes or (without `traits`) removes a worker. Removing it also removes its assignments. */
  setWorker(id: string, traits: Traits | undefined): void {
    const old = this.#workers.get(id);
    const assigned = [...(old?.assigned ?? [])];
    for (const resource of assigned) this.setAssigned(id, resource, false);
    this.#workers.delete(id);
    this.#workerWeight += (traits?.weight ?? 0) - (old?.weight ?? 0);
    if (traits === undefined) return;
    const { weight, zone } = traits;
    this.#workers.set(id, { id, weight, zone, load: 0, assigned: new Set(), classes: new Map() });
    for (const resource of assigned) this.setAssigned(id, resource, true);
  }

  /** Adds, changes or (without `traits`) removes a resource. */
  setResource(id: string, traits: Traits | undefined): void {
    const assignees = this.#assignees.get(id) ?? [];
    for (const worker of assignees) this.setAssigned(worker.id, id, false);
    this.#resourceWeight += (traits?.weight ?? 0) - (this.#resources.get(id)?.weight ?? 0);
    if (traits === undefined) this.#resources.delete(id);
    else {
      const { weight, zone } = traits;
      this.#resources.set(id, { id, weight, zone, class: `${Math.clz32(weight)}/${zone}` });
    }
    for (const worker of assignees) this.setAssigned(worker.id, id, true);
    this.#review(id);
  }

  /** Records that an assignment exists or not. Assignments of unknown workers are ignored: they end with their lease. */
  setAssigned(workerId: string, id: string, isAssigned: boolean): void {
    const worker = this.#workers.get(workerId);
    if (worker === undefined || worker.assigned.has(id) === isAssigned) return;
    const assignees = (this.#assignees.get(id) ?? []).filter((other) => other !== worker);
    if (isAssigned) {
      worker.assigned.add(id);
      assignees.push(worker);
    } else worker.assigned.delete(id);
    if (assignees.length > 0) this.#assignees.set(id, assignees);
    else this.#assignees.delete(id);
    this.#review(id);
    const resource = this.#resources.get(id);
    if (resource === undefined) return;
    worker.load += isAssigned ? resource.weight : -resource.weight;
    const members = worker.classes.get(resource.class) ?? new Set();
    if (isAssigned) worker.classes.set(resource.class, members.add(resource));
    else if (members.delete(resource) && members.size === 0) worker.classes.delete(resource.class);
  }

  #review(id: string): void {
    const wanted = this.#resources.has(id) ? 1 : 0;
    if ((this.#assignees.get(id)?.length ?? 0) === wanted) this.#unsettled.delete(id);
    else this.#unsettled.add(id);
  }

  /**
   * Returns the next moves, which take at most `writesMax` puts and deletes and name no resource twice. Resources without
   * a worker come first. The model is left unchanged: report the moves with `setAssigned` once they are stored.
   */
  plan(writesMax: number): Move[] {
    if (this.#workers.size === 0) return [];
    const moves = new Map<string, Move>();
    const add = (move: Move): void => {
      moves.set(move.resource, move);
      this.#apply(move, true);
    };
    for (const id of this.#nextUnsettled(writesMax)) add(this.#settle(id));
    for (let writes = moves.size + 2; writes <= writesMax && this.#unsettled.size === 0; writes += 2) {
      const move = this.#bestMove();
      if (move === undefined || moves.has(move.resource)) break;
      add(move);
    }
    for (const move of moves.values()) this.#apply(move, false);
    return [...moves.values()];
  }

  #apply({ resource, from, to }: Move, isForward: boolean): void {
    if (from !== undefined) this.setAssigned(from, resource, !isForward);
    if (to !== undefined) this.setAssigned(to, resource, isForward);
  }

  /** The heaviest come first, so that the light ones can even out the loads. */
  #nextUnsettled(count: number): string[] {
    const ids: string[] = [];
    for (const id of this.#unsettled) if (ids.push(id) === count) break;
    const weightOf = (id: string): number => this.#resources.get(id)?.weight ?? 0;
    return ids.sort((a, b) => weightOf(b) - weightOf(a));
  }

  #settle(id: string): Move {
    const surplus = this.#assignees.get(id)?.at(-1);
    if (surplus !== undefined) return { resource: id, from: surplus.id };
    return { resource: id, to: this.#cheapest(this.#resources.get(id) as Resource).id };
  }

  /** Tries one resource of each class of each worker. Of two equal improvements, it takes the one that moves more weight. */
  #bestMove(): Move | undefined {
    const targets = new Map<string, Worker>();
    const tolerance = TOLERANCE * this.#meanUtilization + EPSILON;
    let best: Move | undefined;
    let bestGain = 0;
    for (const from of this.#workers.values()) {
      for (const [name, members] of from.classes) {
        const resource = firstOf(members);
        const to = targets.get(name) ?? this.#cheapest(resource);
        targets.set(name, to);
        const saving = this.#cost(resource, from, from.load - resource.weight) - this.#cost(resource, to, to.load);
        if (saving <= tolerance || saving * resource.weight <= bestGain) continue;
        bestGain = saving * resource.weight;
        best = { resource: resource.id, from: from.id, to: to.id };
      }
    }
    return best;
  }

  #cheapest(resource: Resource): Worker {
    let cheapest: Worker | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const worker of this.#workers.values()) {
      const cost = this.#cost(resource, worker, worker.load);
      if (cost >= least) continue;
      least = cost;
      cheapest = worker;
    }
    return cheapest as Worker;
  }

  get #meanUtilization(): number {
    return this.#resourceWeight / this.#workerWeight;
  }

  /** `load` is the worker's load without the resource. */
  #cost({ weight, zone }: Resource, worker: Worker, load: number): number {
    const utilization = (load + weight / 2) / worker.weight;
    if (zone === '' || zone === worker.zone) return utilization;
    const mean = this.#meanUtilization;
    const least = TOLERANCE * mean + (ZONE_PENALTY_RESOURCES * weight * this.#workers.size) / this.#workerWeight;
    return utilization + Math.max(ZONE_PENALTY * mean, least);
  }
}
