// Decides which worker should own which resource. It is a pure, incremental model of the group's keys: the cost of a
// decision depends on the number of workers and zones, but not on the number of resources.
//
// A resource costs its worker's utilization (load divided by weight, counting half of the resource itself), plus a
// penalty outside its preferred zone. It moves only to where it costs less. Each move lowers the sum of
// load² / (2 × weight) and of the weighted penalties, so moves end, and a resource never moves back and forth.
// `#makeRoom` is the one exception: its move pays off only together with those that follow.

import type { Traits } from './records.js';

/** A move must gain this fraction of the mean utilization, so that small changes move nothing. */
const TOLERANCE = 0.02;
/** The penalty outside the preferred zone, as a fraction of the mean utilization. */
const ZONE_PENALTY = 0.08;
/** The least penalty, in units of the resource's own weight. Above 1, two evenly loaded workers exchange misplaced resources. */
const ZONE_PENALTY_RESOURCES = 1.5;
/** With measured loads, workers exchange resources only if they differ by this fraction of the mean, or by `Policy.gap`. */
const MEASURED_GAP = 0.08;
/** A worker makes room for a heavy resource by giving away those that are at least this many times lighter. */
const LIGHTER_TIMES = 4;
/** The heaviest of this many unassigned resources are placed first. */
const SORTED_MAX = 2_000;
/** Gains below this are rounding errors. */
const EPSILON = 1e-9;

/** Removes a resource from a worker, gives it to one, or both. */
export interface Move {
  readonly resource: string;
  readonly from?: string;
  readonly to?: string;
  /** The new worker is overloaded until it has given away lighter resources, so this one must be pinned meanwhile. */
  readonly needsRoom?: true;
}

/**
 * Which resources a worker takes:
 * - `all`: also those that even out the load.
 * - `displaced`: only those that need another worker anyway.
 * - `trial`: one at a time, and otherwise like `last`.
 * - `last`: only those without a worker, and only if no other worker can take them.
 * - `none`: none, and its own move away.
 */
export type Intake = 'all' | 'displaced' | 'trial' | 'last' | 'none';

export interface Capacity extends Traits {
  readonly resourcesMax?: number | undefined;
  /** Which resources count against `resourcesMax`. By default, all do. */
  readonly isCapped?: (resource: string) => boolean;
  readonly intake?: Intake;
}

/** The decisions that depend on time and history, which the balancer does not know. */
export interface Policy {
  /** The weights come from measurements, so they fluctuate. */
  readonly isMeasured: boolean;
  /** The difference between two workers that the noise of the measurements may explain, as a fraction of the mean. */
  readonly gap: number;
  /** The resources that must leave their workers, each with the workers that must not get it. */
  readonly failed: ReadonlyMap<string, ReadonlySet<string>>;
  /** Nothing may move just to even out the load. */
  readonly isBusy: boolean;
  /** For a resource without a worker: the workers that it prefers, or `wait` to leave it unassigned. The result holds for all resources with the same home. */
  homesOf(resource: string): readonly string[] | 'wait';
  /** Whether a resource is exempt from moves that even out the load. */
  isPinned(resource: string): boolean;
}

export const NO_POLICY: Policy = {
  isMeasured: false,
  gap: 0,
  failed: new Map(),
  isBusy: false,
  homesOf: () => [],
  isPinned: () => false,
};

interface Resource extends Traits {
  readonly id: string;
  /** Resources of one class have the same zone, and weights within a factor of two. */
  readonly class: string;
}

interface Worker extends Traits {
  readonly id: string;
  readonly resourcesMax: number;
  readonly isCapped: (resource: string) => boolean;
  /** Invariant: the number of capped IDs in `assigned`. */
  capped: number;
  readonly intake: Intake;
  /** Invariant: the sum of the weights in `classes`. */
  load: number;
  /** The resources that the worker still serves, or has a hedge for, although they count for others. They use up its cap. */
  readonly outgoing: Set<string>;
  /** The IDs that are assigned to the worker, including those that are no longer resources. */
  readonly assigned: Set<string>;
  /** The assigned resources by class. No set is empty. */
  readonly classes: Map<string, Set<Resource>>;
}

const roomOf = ({ capped, outgoing, resourcesMax }: Worker): number => resourcesMax - capped - outgoing.size;
const hasRoom = (worker: Worker, id: string): boolean => roomOf(worker) > 0 || !worker.isCapped(id);
const isHealthy = ({ intake }: Worker): boolean => intake === 'all' || intake === 'displaced';
const evensOut = ({ intake, assigned }: Worker): boolean =>
  intake === 'all' || (intake === 'trial' && assigned.size === 0);
const gapOf = ({ gap }: Policy): number => Math.max(MEASURED_GAP, gap);
const heaviestFirst = (a: Resource, b: Resource): number => b.weight - a.weight;
const resourcesOf = ({ classes }: Worker): Resource[] => [...classes.values()].flatMap((members) => [...members]);

function firstUnpinned(members: ReadonlySet<Resource>, policy: Policy): Resource | undefined {
  for (const resource of members) if (!policy.isPinned(resource.id)) return resource;
  return undefined;
}

export class Balancer {
  readonly #workers = new Map<string, Worker>();
  readonly #resources = new Map<string, Resource>();
  /** The workers that each ID is assigned to. No list is empty. */
  readonly #assignees = new Map<string, readonly Worker[]>();
  /** The name of each resource's home, if it has one. */
  readonly #homes = new Map<string, string>();
  /** Invariant: the resources without an assignee, by their homes. No set is empty. */
  readonly #unassigned = new Map<string | undefined, Set<string>>();
  /** Invariant: the resources with several assignees, and the assigned IDs that are not resources. */
  readonly #surplus = new Set<string>();
  #workerWeight = 0;
  #resourceWeight = 0;

  /** Adds, changes or (without `traits`) removes a worker. Removing it also removes its assignments. */
  setWorker(id: string, traits: Capacity | undefined): void {
    const old = this.#workers.get(id);
    const assigned = [...(old?.assigned ?? [])];
    for (const resource of assigned) this.setAssigned(id, resource, false);
    this.#workers.delete(id);
    this.#workerWeight += (traits?.weight ?? 0) - (old?.weight ?? 0);
    if (traits === undefined) return;
    const { weight, zone, resourcesMax = Number.POSITIVE_INFINITY, isCapped = () => true, intake = 'all' } = traits;
    const outgoing = old?.outgoing ?? new Set<string>();
    const counts = { load: 0, capped: 0, outgoing, assigned: new Set<string>(), classes: new Map() };
    this.#workers.set(id, { id, weight, zone, resourcesMax, isCapped, intake, ...counts });
    for (const resource of assigned) this.setAssigned(id, resource, true);
  }

  /** Adds, changes or (without `traits`) removes a resource. */
  setResource(id: string, traits: Traits | undefined): void {
    const old = this.#resources.get(id);
    if (old?.weight === traits?.weight && old?.zone === traits?.zone) return;
    const assignees = this.#assignees.get(id) ?? [];
    for (const worker of assignees) this.#count(worker, id, false);
    this.#resourceWeight += (traits?.weight ?? 0) - (old?.weight ?? 0);
    if (traits === undefined) this.#resources.delete(id);
    else {
      const { weight, zone } = traits;
      this.#resources.set(id, { id, weight, zone, class: `${Math.floor(Math.log2(weight))}/${zone}` });
    }
    for (const worker of assignees) this.#count(worker, id, true);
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
    if (worker.isCapped(id)) worker.capped += isAssigned ? 1 : -1;
    if (assignees.length > 0) this.#assignees.set(id, assignees);
    else this.#assignees.delete(id);
    this.#review(id);
    this.#count(worker, id, isAssigned);
  }

  setHome(id: string, name: string | undefined): void {
    this.#setUnassigned(id, false);
    if (name === undefined) this.#homes.delete(id);
    else this.#homes.set(id, name);
    this.#review(id);
  }

  setOutgoing(workerId: string | undefined, id: string, isOutgoing: boolean): void {
    this.#workers.get(workerId ?? '')?.outgoing[isOutgoing ? 'add' : 'delete'](id);
  }

  /** The worker that a resource is assigned to. */
  workerOf(id: string): string | undefined {
    return this.#assignees.get(id)?.[0]?.id;
  }

  assignedTo(worker: string): ReadonlySet<string> {
    return this.#workers.get(worker)?.assigned ?? new Set();
  }

  /** How many more resources the worker may take. */
  roomAt(id: string): number {
    const worker = this.#workers.get(id);
    return worker === undefined ? 0 : roomOf(worker);
  }

  /** Like `assignedTo`, but with the resources that the worker serves until their next workers have prepared. */
  heldBy(worker: string): string[] {
    return [...this.assignedTo(worker), ...(this.#workers.get(worker)?.outgoing ?? [])];
  }

  #count(worker: Worker, id: string, isAssigned: boolean): void {
    const resource = this.#resources.get(id);
    if (resource === undefined) return;
    worker.load += isAssigned ? resource.weight : -resource.weight;
    const members = worker.classes.get(resource.class) ?? new Set();
    if (isAssigned) worker.classes.set(resource.class, members.add(resource));
    else if (members.delete(resource) && members.size === 0) worker.classes.delete(resource.class);
  }

  #setUnassigned(id: string, isUnassigned: boolean): void {
    const home = this.#homes.get(id);
    const ids = this.#unassigned.get(home);
    if (isUnassigned) this.#unassigned.set(home, (ids ?? new Set<string>()).add(id));
    else if (ids?.delete(id) && ids.size === 0) this.#unassigned.delete(home);
  }

  #review(id: string): void {
    const wanted = this.#resources.has(id) ? 1 : 0;
    const count = this.#assignees.get(id)?.length ?? 0;
    this.#setUnassigned(id, count < wanted);
    if (count > wanted) this.#surplus.add(id);
    else this.#surplus.delete(id);
  }

  /**
   * Returns the next moves, which take at most `writesMax` puts and deletes and name no resource twice. Resources without
   * a worker come first. The model is left unchanged: report the moves with `setAssigned` once they are stored.
   */
  plan(writesMax: number, policy = NO_POLICY): Move[] {
    if (this.#workers.size === 0) return [];
    const moves = new Map<string, Move>();
    let writes = 0;
    for (const move of this.#moves(policy)) {
      writes += move.from === undefined || move.to === undefined ? 1 : 2;
      if (writes > writesMax || moves.has(move.resource)) break;
      moves.set(move.resource, move);
      this.#apply(move, true);
      if (move.needsRoom) break;
    }
    for (const move of moves.values()) this.#apply(move, false);
    return [...moves.values()];
  }

  /** Generates moves by urgency. The caller applies each one before it takes the next. */
  *#moves(policy: Policy): Generator<Move> {
    yield* this.#settle(policy);
    for (const [id, avoided] of policy.failed) {
      const [resource, from] = [this.#resources.get(id), this.workerOf(id)];
      const to = resource && this.#cheapest(resource, (worker) => isHealthy(worker) && !avoided.has(worker.id));
      if (from !== undefined && to !== undefined && to.id !== from) yield { resource: id, from, to: to.id };
    }
    for (const worker of this.#workers.values()) yield* this.#evict(worker);
    for (const worker of this.#workers.values()) yield* this.#takeBack(worker, policy);
    while (!policy.isBusy) {
      const move = this.#bestMove(policy) ?? (policy.isMeasured ? this.#makeRoom(policy) : undefined);
      if (move === undefined) return;
      yield move;
    }
  }

  #apply({ resource, from, to }: Move, isForward: boolean): void {
    if (from !== undefined) this.setAssigned(from, resource, !isForward);
    if (to === undefined) return;
    this.setAssigned(to, resource, isForward);
    // The move may be a prepared one, so the same batch must not fill the space that it frees.
    this.setOutgoing(from, resource, isForward);
  }

  /** Removes surplus assignments, and places the unassigned: the heaviest first, so that the light ones even out the loads. */
  *#settle(policy: Policy): Generator<Move> {
    const unassigned: Resource[] = [];
    for (const ids of this.#unassigned.values()) {
      const [first] = ids;
      const homes = policy.homesOf(first as string);
      if (homes === 'wait') continue;
      for (const id of ids) {
        const resource = this.#resources.get(id) as Resource;
        // A restarted worker gets its own resources before it looks empty enough to attract others.
        const home = homes.length > 0 && this.#cheapest(resource, (one) => isHealthy(one) && homes.includes(one.id));
        if (home) yield { resource: id, to: home.id };
        else if (unassigned.length < SORTED_MAX) unassigned.push(resource);
        else break;
      }
    }
    for (const id of this.#surplus) {
      const from = this.#assignees.get(id)?.at(-1) as Worker;
      yield { resource: id, from: from.id };
    }
    for (const resource of unassigned.sort(heaviestFirst)) {
      const to = this.#cheapest(resource, isHealthy) ?? this.#cheapest(resource, ({ intake }) => intake !== 'none');
      if (to !== undefined) yield { resource: resource.id, to: to.id };
    }
  }

  /** A draining worker keeps what no other can take. A worker above its cap gives up the excess in any case. */
  *#evict(from: Worker): Generator<Move> {
    const isAboveCap = (): boolean => from.capped > from.resourcesMax;
    if (from.intake !== 'none' && !isAboveCap()) return;
    for (const resource of resourcesOf(from).sort(heaviestFirst)) {
      if (from.intake !== 'none' && !from.isCapped(resource.id)) continue;
      const to = this.#cheapest(resource, isHealthy);
      if (!isAboveCap() && (from.intake !== 'none' || to === undefined)) return;
      yield { resource: resource.id, from: from.id, ...(to && { to: to.id }) };
    }
  }

  /** A worker at its cap still has room for what it is serving, if the next worker drains or fails before it is ready. */
  *#takeBack(to: Worker, { failed }: Policy): Generator<Move> {
    if (roomOf(to) !== 0 || !isHealthy(to)) return;
    for (const id of to.outgoing) {
      const [from] = this.#assignees.get(id) ?? [];
      if (from !== undefined && (from.intake === 'none' || failed.has(id)))
        yield { resource: id, from: from.id, to: to.id };
    }
  }

  /** Tries one resource of each class of each worker. Of two equal improvements, it takes the one that moves more weight. */
  #bestMove(policy: Policy): Move | undefined {
    const targets = new Map<string, Worker>();
    const tolerance = TOLERANCE * this.#meanUtilization + EPSILON;
    let best: Move | undefined;
    let bestGain = 0;
    for (const from of this.#workers.values()) {
      for (const [name, members] of from.classes) {
        const resource = firstUnpinned(members, policy);
        if (resource === undefined) continue;
        const known = targets.get(name);
        // A full worker may be the target of an uncapped resource of the same class.
        const to = known !== undefined && hasRoom(known, resource.id) ? known : this.#cheapest(resource, evensOut);
        if (to === undefined) return undefined;
        targets.set(name, to);
        const saving = this.#cost(resource, from, from.load - resource.weight) - this.#cost(resource, to, to.load);
        if (saving <= tolerance || saving * resource.weight <= bestGain) continue;
        if (policy.isMeasured && !this.#isWorthMoving(resource, from, to, saving, gapOf(policy))) continue;
        bestGain = saving * resource.weight;
        best = { resource: resource.id, from: from.id, to: to.id };
      }
    }
    return best;
  }

  /** The best move closes about half of a gap, so the gap must grow considerably before the next one. */
  #isWorthMoving({ weight, zone }: Resource, from: Worker, to: Worker, saving: number, gap: number): boolean {
    if (zone !== '' && zone === to.zone && zone !== from.zone) return true;
    // A resource that would overload its new worker as well stays, and the others leave instead.
    if (2 * weight > from.load && to.weight <= from.weight) return false;
    return saving + weight / from.weight > gap * this.#meanUtilization;
  }

  /** Relieves a worker whose resources are each too heavy for any other worker, by way of one that has light ones. */
  #makeRoom(policy: Policy): Move | undefined {
    const open = [...this.#workers.values()].filter(({ intake }) => intake === 'all');
    const level = open.reduce((sum, { load }) => sum + load, 0) / open.reduce((sum, { weight }) => sum + weight, 0);
    for (const from of open) {
      if (from.assigned.size < 2 || from.load / from.weight <= (1 + gapOf(policy)) * level) continue;
      const movable = resourcesOf(from).filter(
        ({ id, weight }) => !policy.isPinned(id) && weight > TOLERANCE * from.load,
      );
      const resource = movable.sort(heaviestFirst).at(-1);
      if (resource === undefined || 2 * resource.weight > from.load) continue;
      let least = this.#cost(resource, from, from.load - resource.weight) - gapOf(policy) * level;
      let best: Worker | undefined;
      // Outside its zone, the penalty would bring the resource back whenever its pin ends.
      const staysIn = resource.zone !== '' && resource.zone === from.zone ? from.zone : undefined;
      for (const to of open) {
        if (to === from || !hasRoom(to, resource.id) || (staysIn !== undefined && to.zone !== staysIn)) continue;
        const light = resourcesOf(to).filter(({ weight }) => weight * LIGHTER_TIMES <= resource.weight);
        const lightLoad = light.reduce((sum, { weight }) => sum + weight, 0);
        const cost = this.#cost(resource, to, to.load - lightLoad);
        // The relieved worker must be able to take light resources of the same weight in return.
        const returned = (light.length * resource.weight) / lightLoad;
        if (cost >= least || lightLoad < resource.weight || from.capped + returned > from.resourcesMax) continue;
        least = cost;
        best = to;
      }
      if (best !== undefined) return { resource: resource.id, from: from.id, to: best.id, needsRoom: true };
    }
    return undefined;
  }

  /** Considers only workers that are below their caps. */
  #cheapest(resource: Resource, isEligible: (worker: Worker) => boolean): Worker | undefined {
    let cheapest: Worker | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const worker of this.#workers.values()) {
      const cost = this.#cost(resource, worker, worker.load);
      if (cost >= least || !hasRoom(worker, resource.id) || !isEligible(worker)) continue;
      least = cost;
      cheapest = worker;
    }
    return cheapest;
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
