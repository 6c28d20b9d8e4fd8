// The coordinator's view of the assignments. A resource with two is in a prepared move: the worker of the older one (the
// source) still serves it, while the other (the target) prepares. The balancer sees only the target, so it plans no
// second move for the same reason. If the target's assignment goes away, the source has the resource again.

import { WRITES_PER_TXN_MAX } from '../../base/limits.js';
import type { Balancer, Move } from './balancer.js';
import type { Progress } from './records.js';

/** While this many moves are being prepared, no more begin for the sake of balance. */
const PREPARING_MAX = 1_000;
/**
 * Preparations that begin together end together, and each resource of a batch is unserved until all have been released and
 * claimed. So moves finish in rounds of this many, or of this fraction of a long backlog, while the other sources serve on.
 */
const ROUND_MOVES_MIN = 4;
const ROUND_FRACTION = 1 / 16;
/** The next round begins when the targets have their tokens, or after this long, because a handler may be slow to return. */
export const ROUND_MS_MAX = 100;

export interface Assignment extends Progress {
  readonly worker: string;
  readonly createRevision: number;
  /** Whether the worker prepares for its resources. */
  readonly prepares: boolean;
}

export const isReady = ({ prepares, isPrepared, token }: Assignment): boolean =>
  !prepares || isPrepared || token !== undefined;
/** A worker that has just been handed the resource counts too, although it has not yet published its token. */
export const serves = (assignment: Assignment): boolean => isReady(assignment) && assignment.error === undefined;

const include = (set: Set<string>, id: string, isIncluded: boolean): void =>
  void (isIncluded ? set.add(id) : set.delete(id));

export class Handovers {
  readonly #balancer: Balancer;
  /** Oldest first. No list is empty. */
  readonly #assignments = new Map<string, readonly Assignment[]>();
  /** Invariant: the worker of the oldest assignment of each resource that has several. */
  readonly #sources = new Map<string, string>();
  /** Invariant: the resources in `#sources` whose target is ready. */
  readonly #ready = new Set<string>();
  /**
   * Invariant: those whose source keeps failing. A source that only restarts its handler stays, because the target may never
   * become ready.
   */
  readonly #failing = new Set<string>();
  /** The resources that have lost their source and have no new token yet. */
  readonly #finishing = new Set<string>();
  #roundEndsMs = 0;

  constructor(balancer: Balancer) {
    this.#balancer = balancer;
  }

  get isBusy(): boolean {
    return this.#sources.size >= PREPARING_MAX;
  }

  /** Returns the sources that should now give up their resources. `wakeAt` receives the time when more will. */
  due(nowMs: number, wakeAt: (atMs: number) => void): Move[] {
    if (this.#failing.size > 0) return this.#removals(this.#failing, WRITES_PER_TXN_MAX);
    if (this.#ready.size === 0) return [];
    if (this.#finishing.size > 0 && nowMs < this.#roundEndsMs) {
      wakeAt(this.#roundEndsMs);
      return [];
    }
    this.#finishing.clear();
    this.#roundEndsMs = nowMs + ROUND_MS_MAX;
    const count = Math.max(ROUND_MOVES_MIN, this.#ready.size * ROUND_FRACTION);
    return this.#removals(this.#ready, Math.min(count, WRITES_PER_TXN_MAX));
  }

  #removals(resources: ReadonlySet<string>, count: number): Move[] {
    const moves: Move[] = [];
    for (const resource of resources)
      if (moves.push({ resource, from: this.#sources.get(resource) as string }) >= count) break;
    return moves;
  }

  sourceOf(resource: string): string | undefined {
    return this.#sources.get(resource);
  }

  newestOf(resource: string): Assignment | undefined {
    return this.#assignments.get(resource)?.at(-1);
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
    const isTokenDue = all.length === 1 && all[0]?.token === undefined;
    include(this.#finishing, resource, isTokenDue && (this.#ready.has(resource) || this.#finishing.has(resource)));
    if (source === undefined) this.#sources.delete(resource);
    else this.#sources.set(resource, source.worker);
    include(this.#ready, resource, all.slice(1).some(isReady));
    include(this.#failing, resource, source?.error !== undefined);
  }
}
