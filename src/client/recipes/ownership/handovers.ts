// The coordinator's view of the assignments. A resource with two is in a prepared move: the worker of the older one (the
// source) still serves it, while the other (the target) prepares. The balancer sees only the target, so it plans no
// second move for the same reason. If the target's assignment goes away, the source has the resource again.

import type { Balancer } from './balancer.js';
import type { Progress } from './records.js';

/** While this many moves are being prepared, no more begin for the sake of balance. */
const PREPARING_MAX = 1_000;

export interface Assignment extends Progress {
  readonly worker: string;
  readonly createRevision: number;
  /** Whether the worker prepares for its resources. */
  readonly prepares: boolean;
}

const isReady = ({ prepares, isPrepared, token }: Assignment): boolean =>
  !prepares || isPrepared || token !== undefined;
/** A worker that has just been handed the resource counts too, although it has not yet published its token. */
const serves = (assignment: Assignment): boolean => isReady(assignment) && assignment.error === undefined;

export class Handovers {
  readonly #balancer: Balancer;
  /** Oldest first. No list is empty. */
  readonly #assignments = new Map<string, readonly Assignment[]>();
  /** Invariant: the worker of the oldest assignment of each resource that has several. */
  readonly #sources = new Map<string, string>();
  /**
   * Invariant: the part of `#sources` whose target is ready, or whose handler keeps failing. A source that only restarts
   * its handler stays, because the target may never become ready.
   */
  readonly #due = new Map<string, string>();

  constructor(balancer: Balancer) {
    this.#balancer = balancer;
  }

  get isBusy(): boolean {
    return this.#sources.size >= PREPARING_MAX;
  }

  /** The resources whose sources should now give them up, each with that worker. */
  get due(): ReadonlyMap<string, string> {
    return this.#due;
  }

  sourceOf(resource: string): string | undefined {
    return this.#sources.get(resource);
  }

  /** Whether a move of the resource would interrupt a working handler. */
  isServed(resource: string): boolean {
    return this.#assignments.get(resource)?.some(serves) === true;
  }

  /** Adds, changes or removes the assignment of a worker that the balancer knows. */
  set(worker: string, resource: string, assignment: Assignment | undefined): void {
    const all = (this.#assignments.get(resource) ?? []).filter((other) => other.worker !== worker);
    if (assignment === undefined) this.#balancer.setAssigned(worker, resource, false);
    else all.push(assignment);
    all.sort((a, b) => a.createRevision - b.createRevision);
    if (all.length > 0) this.#assignments.set(resource, all);
    else this.#assignments.delete(resource);
    const source = all.length > 1 ? all[0] : undefined;
    for (const one of all) this.#balancer.setAssigned(one.worker, resource, one !== source);
    this.#balancer.setOutgoing(this.#sources.get(resource), resource, false);
    this.#balancer.setOutgoing(source?.worker, resource, true);
    if (source === undefined) this.#sources.delete(resource);
    else this.#sources.set(resource, source.worker);
    if (source !== undefined && (source.error !== undefined || all.slice(1).some(isReady)))
      this.#due.set(resource, source.worker);
    else this.#due.delete(resource);
  }
}
