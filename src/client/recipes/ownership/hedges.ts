// The coordinator cannot tell a preparation that hangs from a slow one, so it cancels neither. If a resource urgently needs
// an owner, it gets a further assignment, a hedge, and the worker that is ready first keeps it. A hedge uses up its worker's
// cap, but is otherwise hidden from the handovers and the balancer until it replaces the regular assignment.

import { WRITES_PER_TXN_MAX } from '../../base/limits.js';
import type { Balancer, Move } from './balancer.js';
import { type Assignment, type Handovers, isReady, serves } from './handovers.js';
import { HEDGE_AFTER_MS, HEDGES_MAX } from './timeouts.js';

interface Contender extends Assignment {
  readonly sinceMs: number;
}

/** A resource whose newest regular assignment is not ready, or that still has hedges. */
interface Wait {
  /** A move to another worker does not reset this. */
  readonly sinceMs: number;
  /** Invariant: it is set while there are hedges. */
  regular: Contender | undefined;
  readonly hedges: Map<string, Contender>;
  /** The workers that have had a hedge. None gets a second one. */
  readonly tried: Set<string>;
}

export interface HedgeWorkers {
  readonly healthy: readonly string[];
  readonly draining: ReadonlySet<string>;
}

const contendersOf = ({ regular, hedges }: Wait): Contender[] => (regular ? [regular, ...hedges.values()] : []);

/** Of several that are ready, only one can have the owner key. */
const winnerOf = (all: readonly Contender[]): Contender | undefined =>
  all.find((one) => serves(one) && one.token !== undefined) ?? all.find(serves);

export class Hedges {
  readonly #balancer: Balancer;
  readonly #handovers: Handovers;
  readonly #waits = new Map<string, Wait>();
  /** The workers that have been ready for some resource, which those of a bad deploy never are. */
  readonly #proven = new Set<string>();

  constructor(balancer: Balancer, handovers: Handovers) {
    this.#balancer = balancer;
    this.#handovers = handovers;
  }

  /** Like `Handovers.set`. A hedge has no mark: it is an assignment that appears while an older one is not ready. */
  set(worker: string, resource: string, assignment: Assignment | undefined, nowMs: number): void {
    if (assignment !== undefined && serves(assignment)) this.#proven.add(worker);
    const wait = this.#waits.get(resource);
    const regular = wait?.regular;
    const isAdded =
      regular !== undefined &&
      regular.worker !== worker &&
      !isReady(regular) &&
      (assignment?.createRevision ?? 0) > regular.createRevision;
    if (wait !== undefined && (isAdded || wait.hedges.has(worker))) {
      const sinceMs = wait.hedges.get(worker)?.sinceMs ?? nowMs;
      this.#setHedge(wait, worker, resource, assignment && { ...assignment, sinceMs });
      return;
    }
    this.#handovers.set(worker, resource, assignment);
    if (wait !== undefined && assignment === undefined && worker === regular?.worker) this.#promote(wait, resource);
    this.#review(resource, nowMs);
  }

  forgetWorker(worker: string): void {
    this.#proven.delete(worker);
  }

  #setHedge(wait: Wait, worker: string, resource: string, hedge: Contender | undefined): void {
    if (hedge === undefined) wait.hedges.delete(worker);
    else wait.hedges.set(worker, hedge);
    wait.tried.add(worker);
    this.#balancer.setOutgoing(worker, resource, hedge !== undefined);
  }

  #promote(wait: Wait, resource: string): void {
    const hedges = [...wait.hedges.values()];
    wait.regular = winnerOf(hedges) ?? hedges[0];
    if (wait.regular === undefined) return;
    this.#setHedge(wait, wait.regular.worker, resource, undefined);
    this.#handovers.set(wait.regular.worker, resource, wait.regular);
  }

  #review(resource: string, nowMs: number): void {
    const [newest, wait] = [this.#handovers.newestOf(resource), this.#waits.get(resource)];
    const before = wait?.regular;
    const regular = newest && { ...newest, sinceMs: before?.worker === newest.worker ? before.sinceMs : nowMs };
    if (regular !== undefined && isReady(regular) && !wait?.hedges.size) this.#waits.delete(resource);
    else if (wait !== undefined) wait.regular = regular;
    else if (regular !== undefined)
      this.#waits.set(resource, { sinceMs: nowMs, regular, hedges: new Map(), tried: new Set() });
  }

  /** Forgets the waits that are over. A move is a deletion and a put, so call this only after whole revisions. */
  prune(): void {
    for (const [resource, { regular, hedges }] of this.#waits)
      if (regular === undefined || (isReady(regular) && hedges.size === 0)) this.#waits.delete(resource);
  }

  /**
   * Whether a move for the sake of balance would discard an urgent preparation. That may even have finished, so that its
   * worker serves the resource and is about to publish its token.
   */
  isPinned(resource: string, workers: HedgeWorkers): boolean {
    const wait = this.#waits.get(resource);
    if (wait === undefined) return false;
    return wait.hedges.size > 0 || this.#isUrgent(resource, workers);
  }

  #isUrgent(resource: string, { draining }: HedgeWorkers): boolean {
    return !this.#handovers.isServed(resource) || draining.has(this.#handovers.sourceOf(resource) ?? '');
  }

  /** Returns the assignments to remove, or else the hedges to add. `wakeAt` receives the times when more are due. */
  due(nowMs: number, workers: HedgeWorkers, wakeAt: (atMs: number) => void): Move[] {
    const removals: Move[] = [];
    const overdue = new Map<string, Wait>();
    const slow = new Set<string>();
    for (const [resource, wait] of this.#waits) {
      const all = contendersOf(wait);
      for (const { worker } of losersOf(all, workers)) removals.push({ resource, from: worker });
      // The preparations that follow one crash do not begin at quite the same time.
      for (const { worker, sinceMs } of all) if (sinceMs + HEDGE_AFTER_MS / 2 <= nowMs) slow.add(worker);
      // A reported failure moves the resource anyway.
      if (wait.regular?.error !== undefined || wait.hedges.size >= HEDGES_MAX) continue;
      if (!this.#isUrgent(resource, workers)) continue;
      const atMs = Math.max(wait.sinceMs, ...all.slice(1).map(({ sinceMs }) => sinceMs)) + HEDGE_AFTER_MS;
      if (atMs > nowMs) wakeAt(atMs);
      else overdue.set(resource, wait);
    }
    if (removals.length > 0 || overdue.size === 0) return removals.slice(0, WRITES_PER_TXN_MAX);
    return this.#additions(overdue, workers.healthy, slow);
  }

  /**
   * If all workers are slow, as with an overloaded database, hedges would only add load. So a slow worker gets one only if it
   * is proven and the contenders are not.
   */
  #additions(overdue: ReadonlyMap<string, Wait>, healthy: readonly string[], slow: ReadonlySet<string>): Move[] {
    const room = new Map(healthy.map((worker) => [worker, this.#balancer.roomAt(worker)]));
    const proven = healthy.filter((worker) => this.#proven.has(worker));
    const prompt = healthy.filter((worker) => !slow.has(worker));
    const best = prompt.filter((worker) => this.#proven.has(worker));
    const moves: Move[] = [];
    for (const [resource, wait] of overdue) {
      const involved = [wait.regular?.worker, this.#handovers.sourceOf(resource), ...wait.tried];
      const isOpen = (worker: string): boolean => !involved.includes(worker) && (room.get(worker) as number) > 0;
      const hasProven = contendersOf(wait).some(({ worker }) => this.#proven.has(worker));
      const choices = [best, hasProven ? [] : proven, prompt].find((list) => list.some(isOpen))?.filter(isOpen);
      const to = choices?.[moves.length % choices.length];
      if (to === undefined) continue;
      room.set(to, (room.get(to) as number) - 1);
      if (moves.push({ resource, to }) === WRITES_PER_TXN_MAX) break;
    }
    return moves;
  }
}

/** All but the winner, or else those that have failed or are draining. One contender always stays. */
function losersOf(all: readonly Contender[], { draining }: HedgeWorkers): Contender[] {
  if (all.length < 2) return [];
  const winner = winnerOf(all);
  const losers = all.filter((one) => (winner ? one !== winner : one.error !== undefined || draining.has(one.worker)));
  return losers.length < all.length ? losers : losers.slice(1);
}
