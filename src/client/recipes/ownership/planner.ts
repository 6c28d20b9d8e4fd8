// Turns the keys of a group into the coordinator's next batch of writes. It sends nothing and sets no timer.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import type { RequestOpInit } from '../../../../proto/gen/rpc.js';
import { WRITES_PER_TXN_MAX } from '../../base/limits.js';
import { op } from '../../kv/txn.js';
import type { CacheChange } from '../../watch/near-cache.js';
import { Balancer, type Intake, type Move } from './balancer.js';
import { CrashLoops, STEADY_MS } from './crash-loops.js';
import { Failures } from './failures.js';
import { Handovers } from './handovers.js';
import { Hedges } from './hedges.js';
import { type Clock, Homes } from './homes.js';
import { isLane } from './lanes.js';
import type { AnyGroupKey, Layout } from './layout.js';
import {
  decodeHome,
  decodeLoads,
  decodePlan,
  decodeProgress,
  decodeTraits,
  decodeWorker,
  type Home,
  type Phase,
  type Traits,
  type WorkerRecord,
} from './records.js';
import { Weights } from './weights.js';

/** The workers report at about the same time. Their reports take effect together, this long after the first. */
const REPORTS_GATHERED_MS = 500;
/** How long a resource stays where a worker is making room for it. */
const PINNED_MS = 30_000;

/** The other resources in the group of a service are cells that a worker is about to remove. They must not make lanes move. */
const LANE_WEIGHT_TIMES = 100_000;

const weighed = (resource: string, traits: Traits): Traits =>
  isLane(resource) ? { ...traits, weight: traits.weight * LANE_WEIGHT_TIMES } : traits;

const INTAKES: Readonly<Record<Phase, Intake>> = {
  active: 'all',
  joining: 'displaced',
  recovering: 'trial',
  failing: 'last',
  draining: 'none',
};

/** A snapshot is in key order, but assignments refer to workers, and reports refer to assignments and resources. */
const STAGES: Readonly<Record<AnyGroupKey['kind'], number>> = {
  worker: 0,
  drained: 1,
  resource: 1,
  assignment: 1,
  home: 1,
  plan: 1,
  loads: 2,
};

interface Member extends WorkerRecord {
  readonly lease: bigint;
  /** The create revision of the worker's key. */
  readonly token: number;
  /** When this planner first saw the worker. */
  readonly joinedMs: number;
}

export interface Plan {
  /** Empty if there is nothing to do. Otherwise the writes include the plan key. */
  readonly writes: RequestOpInit[];
  /** When to plan again even if no key changes. */
  readonly againInMs: number;
}

export class Planner {
  readonly #layout: Layout;
  readonly #clock: Clock;
  readonly #balancer = new Balancer();
  readonly #weights = new Weights(this.#balancer);
  readonly #handovers = new Handovers(this.#balancer);
  readonly #hedges = new Hedges(this.#balancer, this.#handovers);
  readonly #failures = new Failures();
  readonly #crashLoops = new CrashLoops();
  readonly #homes: Homes;
  readonly #workers = new Map<string, Member>();
  readonly #drained = new Set<string>();
  readonly #pinnedUntilMs = new Map<string, number>();
  /** Every worker seen so far was within its join delay, and had no assignment. */
  #isColdStart = true;
  #refreshAtMs = Number.POSITIVE_INFINITY;

  constructor(layout: Layout, clock: Clock) {
    this.#layout = layout;
    this.#clock = clock;
    this.#homes = new Homes(clock, (resource) => this.#homeFor(resource));
  }

  /** Whether no worker's key is older than the one created at `token`. */
  isOldest(token: number): boolean {
    return [...this.#workers.values()].every((worker) => worker.token >= token);
  }

  apply(changes: readonly CacheChange[]): void {
    const parsed = changes.flatMap(({ key: bytes, kv }) => {
      const key = this.#layout.parseAny(bytes);
      return key === undefined ? [] : [{ key, kv }];
    });
    for (const { key, kv } of parsed.sort((a, b) => STAGES[a.key.kind] - STAGES[b.key.kind])) this.#change(key, kv);
    this.#hedges.prune();
  }

  #change(key: AnyGroupKey, kv: KeyValue | undefined): void {
    switch (key.kind) {
      case 'worker':
        // A key without a lease was not written by a worker, and would never go away.
        this.#setWorker(key.worker, kv?.lease === 0n ? undefined : kv);
        break;
      case 'drained':
        if (kv === undefined) this.#drained.delete(key.name);
        else this.#drained.add(key.name);
        this.#offerAll(key.name);
        break;
      case 'resource':
        this.#weights.setResource(key.resource, kv && weighed(key.resource, decodeTraits(kv.value)));
        if (kv === undefined) this.#failures.forget(key.resource);
        this.#homes.recheck(key.resource);
        break;
      case 'assignment':
        this.#setAssignment(key.worker, key.resource, kv);
        break;
      case 'home': {
        const home = kv && decodeHome(kv.value);
        this.#homes.set(key.resource, home);
        this.#balancer.setHome(key.resource, home?.name);
        break;
      }
      case 'plan':
        this.#homes.setPublished(kv === undefined ? new Map() : decodePlan(kv.value));
        break;
      case 'loads':
        this.#weights.setReport(key.worker, kv && decodeLoads(kv.value));
        this.#refreshAtMs = Math.min(this.#refreshAtMs, this.#clock.nowMs() + REPORTS_GATHERED_MS);
    }
  }

  /** Assignments of unknown workers are ignored: they end with their lease. */
  #setAssignment(worker: string, resource: string, kv: KeyValue | undefined): void {
    const prepares = this.#workers.get(worker)?.prepares;
    if (prepares === undefined) return;
    const assignment = kv && { ...decodeProgress(kv.value), worker, createRevision: kv.createRevision, prepares };
    // After a quick deploy all workers are joining, but a crash must not wait for their delays.
    if (assignment !== undefined) this.#isColdStart = false;
    this.#hedges.set(worker, resource, assignment, this.#clock.nowMs());
    this.#failures.set(worker, resource, assignment?.error !== undefined, this.#clock.nowMs());
    this.#homes.recheck(resource);
  }

  #setWorker(id: string, kv: KeyValue | undefined): void {
    const [old, nowMs] = [this.#workers.get(id), this.#clock.nowMs()];
    if (kv === undefined) {
      for (const resource of this.#balancer.heldBy(id)) this.#setAssignment(id, resource, undefined);
      this.#workers.delete(id);
      this.#hedges.forgetWorker(id);
      this.#balancer.setWorker(id, undefined);
      if (old === undefined || old.restartDelayMs === 0) return;
      this.#crashLoops.ended(old.name, nowMs - old.joinedMs, nowMs);
      this.#offerAll(old.name);
      return;
    }
    const joinedMs = old?.joinedMs ?? nowMs;
    const worker = { ...decodeWorker(kv.value), lease: kv.lease, token: kv.createRevision, joinedMs };
    this.#workers.set(id, worker);
    this.#isColdStart &&= worker.phase === 'joining';
    this.#homes.returned(worker.name);
    this.#offer(id, worker);
  }

  #intakeOf({ name, phase }: Member): Intake {
    if (this.#drained.has(name) || phase === 'draining') return 'none';
    return this.#crashLoops.has(name) ? 'last' : INTAKES[phase];
  }

  #offerAll(name: string): void {
    for (const [id, worker] of this.#workers) if (worker.name === name) this.#offer(id, worker);
  }

  #endCrashLoops(nowMs: number, wakeAt: (atMs: number) => void): void {
    for (const { name, joinedMs } of this.#workers.values()) {
      if (!this.#crashLoops.has(name)) continue;
      if (joinedMs + STEADY_MS > nowMs) wakeAt(joinedMs + STEADY_MS);
      else {
        this.#crashLoops.forget(name);
        this.#offerAll(name);
      }
    }
  }

  #offer(id: string, worker: Member): void {
    // The cap of a service's worker counts only lanes, so that it always has room for the cells of old callers. [compat:data]
    const cap = worker.service === undefined ? {} : { isCapped: isLane };
    this.#balancer.setWorker(id, { ...worker, ...cap, intake: this.#intakeOf(worker) });
  }

  /** The model is left unchanged until `apply` reports the writes. */
  plan(): Plan {
    const nowMs = this.#clock.nowMs();
    // A new coordinator must not balance by the declared weights while it has reports.
    if (this.#refreshAtMs <= nowMs || (this.#refreshAtMs < Infinity && !this.#weights.isMeasured)) {
      this.#refreshAtMs = Number.POSITIVE_INFINITY;
      this.#weights.refresh();
    }
    let againAtMs = this.#refreshAtMs;
    const moves = this.#moves(nowMs, (atMs) => {
      againAtMs = Math.min(againAtMs, atMs);
    });
    const writes = moves.flatMap((move) => this.#writesOf(move));
    const homes = this.#homes.corrections(WRITES_PER_TXN_MAX - writes.length);
    for (const [resource, value] of homes) {
      const key = this.#layout.home(resource);
      writes.push(value === undefined ? op.delete(key) : op.put(key, value));
    }
    if (writes.length > 0 || !this.#homes.isPublished) writes.push(op.put(this.#layout.plan, this.#homes.plan));
    return { writes, againInMs: againAtMs - nowMs };
  }

  #moves(nowMs: number, wakeAt: (atMs: number) => void): Move[] {
    for (const [resource, untilMs] of this.#pinnedUntilMs) {
      if (untilMs <= nowMs) this.#pinnedUntilMs.delete(resource);
      else wakeAt(untilMs);
    }
    const finished = this.#handovers.due(nowMs, wakeAt);
    // These get a batch of their own, because the balancer might call off a move whose source is being removed.
    if (finished.length > 0) return finished;
    this.#endCrashLoops(nowMs, wakeAt);
    const named = new Map<string, string[]>();
    const healthy: string[] = [];
    const draining = new Set<string>();
    for (const [id, worker] of this.#workers) {
      named.set(worker.name, [...(named.get(worker.name) ?? []), id]);
      if (['all', 'displaced'].includes(this.#intakeOf(worker))) healthy.push(id);
      if (this.#intakeOf(worker) === 'none') draining.add(id);
    }
    const hedging = this.#hedges.due(nowMs, { healthy, draining }, wakeAt);
    if (hedging.length > 0) return hedging;
    const homesOf = (resource: string): readonly string[] | 'wait' => {
      const home = this.#homes.get(resource);
      const present = home && named.get(home.name);
      if (present !== undefined) return present;
      const isAwaited = home !== undefined && !this.#drained.has(home.name) && !this.#crashLoops.has(home.name);
      const untilMs = isAwaited ? this.#homes.awaitedUntilMs(home) : nowMs;
      if (untilMs > nowMs) wakeAt(untilMs);
      return untilMs > nowMs || this.#isColdStart ? 'wait' : [];
    };
    const moves = this.#balancer.plan(WRITES_PER_TXN_MAX, {
      isMeasured: this.#weights.isMeasured,
      gap: this.#weights.gap,
      failed: this.#failures.due(nowMs, healthy, wakeAt),
      isBusy: this.#handovers.isBusy,
      homesOf,
      isPinned: (resource) =>
        this.#pinnedUntilMs.has(resource) ||
        this.#failures.isPinned(resource, nowMs) ||
        this.#hedges.isPinned(resource, { healthy, draining }),
    });
    for (const { resource, needsRoom } of moves) if (needsRoom) this.#pinnedUntilMs.set(resource, nowMs + PINNED_MS);
    return moves;
  }

  /** A resource keeps its home while it has no worker. */
  #homeFor(resource: string): Home | undefined {
    if (!this.#weights.has(resource)) return undefined;
    const worker = this.#workers.get(this.#balancer.workerOf(resource) ?? '');
    if (worker === undefined) return this.#homes.get(resource);
    return worker.restartDelayMs > 0 ? worker : undefined;
  }

  /** A worker that prepares gets a second assignment, and the first one stays until it is ready. */
  #writesOf({ resource, from, to }: Move): RequestOpInit[] {
    const [source, target] = [this.#handovers.sourceOf(resource), this.#workers.get(to ?? '')];
    const isPrepared = source === undefined && target?.prepares === true && this.#handovers.isServed(resource);
    const writes = from === undefined || isPrepared ? [] : [op.delete(this.#layout.assignment(from, resource))];
    // A move back to the source only calls off the preparation.
    if (to === undefined || to === source) return writes;
    return [...writes, op.put(this.#layout.assignment(to, resource), '', { lease: (target as Member).lease })];
  }
}
