// A deterministic model of an ownership group. It runs the library's planner and load measurement on keys in memory, with
// a simulated clock and random requests. Writes and handovers take no time.

import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { Layout, workerIdOf } from '../../../src/client/recipes/ownership/layout.js';
import { LoadSampler, Meter } from '../../../src/client/recipes/ownership/meter.js';
import { Planner } from '../../../src/client/recipes/ownership/planner.js';
import { encodeLoads, encodeWorker, type Offer, type Phase } from '../../../src/client/recipes/ownership/records.js';
import type { CacheChange } from '../../../src/client/watch/near-cache.js';

export const STEP_MS = 1_000;
/** The default of `loadEveryMs`. */
const LOAD_EVERY_MS = 5_000;

/** The requests per second of each cell at a time. */
export type Demand = (nowMs: number) => ArrayLike<number>;

export interface ModelWorker {
  readonly offer: Offer;
  readonly lease: bigint;
  readonly meters: Map<string, Meter>;
  readonly sampler: LoadSampler;
  phase: Phase;
  readonly activeAtMs: number;
}

export class GroupModel {
  nowMs = 0;
  /** How often a cell went to a worker whose name differs from that of its last one. */
  moves = 0;
  /** The bytes of all load reports. */
  demand: Demand;
  /** Oldest first. */
  readonly workers: ModelWorker[] = [];
  readonly #random: SimRandom;
  readonly #layout = new Layout('cells');
  readonly #keys = new Map<string, KeyValue>();
  readonly #lastNames = new Map<string, string>();
  #planner = this.#newPlanner();
  #standby = this.#newPlanner();
  #planAtMs = 0;
  #revision = 0;

  /** The cells' IDs are their indexes in the demand. */
  constructor(seed: number, demand: Demand) {
    this.#random = new SimRandom(seed);
    this.demand = demand;
    this.#store(Array.from(demand(0), (_, cell) => this.#put(this.#layout.resource(String(cell)), '')));
  }

  #newPlanner(): Planner {
    return new Planner(this.#layout, { nowMs: () => this.nowMs, wallMs: () => this.nowMs });
  }

  #put(name: string | Uint8Array, value: string | Uint8Array, lease = 0n): CacheChange {
    const key = Buffer.from(name);
    const modRevision = ++this.#revision;
    const createRevision = this.#keys.get(key.toString())?.createRevision ?? modRevision;
    return { key, kv: { key, value: Buffer.from(value), lease, createRevision, modRevision, version: 1 } };
  }

  #store(changes: readonly CacheChange[]): void {
    for (const { key, kv } of changes) {
      const name = Buffer.from(key).toString();
      const leaseOfKey = (kv ?? this.#keys.get(name))?.lease;
      const worker = this.workers.find(({ lease }) => lease === leaseOfKey);
      if (kv === undefined) this.#keys.delete(name);
      else this.#keys.set(name, kv);
      const parsed = this.#layout.parse(key);
      if (parsed?.kind !== 'assignment' || worker === undefined) continue;
      if (kv === undefined) worker.meters.delete(parsed.resource);
      else {
        worker.meters.set(parsed.resource, new Meter(this.nowMs));
        if ((this.#lastNames.get(parsed.resource) ?? worker.offer.name) !== worker.offer.name) this.moves++;
        this.#lastNames.set(parsed.resource, worker.offer.name);
      }
    }
    this.#planner.apply(changes);
    this.#standby.apply(changes);
    this.#planAtMs = this.nowMs;
  }

  #publish({ offer, lease, phase }: ModelWorker): void {
    this.#store([this.#put(this.#layout.worker(workerIdOf(lease)), encodeWorker(offer, phase), lease)]);
  }

  join(name: string, { restartDelayMs = 0, joinDelayMs = 0 } = {}): void {
    const worker: ModelWorker = {
      offer: { name, weight: 1, zone: '', address: '', resourcesMax: undefined, restartDelayMs },
      lease: BigInt(++this.#revision),
      meters: new Map(),
      sampler: new LoadSampler(LOAD_EVERY_MS),
      phase: joinDelayMs > 0 ? 'joining' : 'active',
      activeAtMs: this.nowMs + joinDelayMs,
    };
    this.workers.push(worker);
    this.#publish(worker);
  }

  /** Ends the oldest worker. It is the coordinator, so its standby takes over, and the next standby reads the keys. */
  stopOldest(): string {
    const { lease, offer } = this.workers.shift() as ModelWorker;
    this.#store([...this.#keys.values()].flatMap((kv) => (kv.lease === lease ? [{ key: kv.key, kv: undefined }] : [])));
    this.#planner = this.#standby;
    this.#standby = this.#newPlanner();
    this.#standby.apply([...this.#keys.values()].map((kv) => ({ key: kv.key, kv })));
    return offer.name;
  }

  /** `observe` is called after each step. */
  run(ms: number, observe: () => void = () => {}): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; observe()) {
      this.#coordinate();
      this.#serve();
      this.nowMs += STEP_MS;
      for (const worker of this.workers) this.#report(worker);
    }
  }

  #coordinate(): void {
    while (this.#planAtMs <= this.nowMs) {
      const { writes, againInMs } = this.#planner.plan();
      this.#planAtMs = this.nowMs + againInMs;
      if (writes.length === 0) return;
      this.#store(
        writes.map(({ requestPut: put, requestDeleteRange: removal }) =>
          put?.key
            ? this.#put(put.key, put.value ?? '', put.lease)
            : { key: removal?.key as Uint8Array, kv: undefined },
        ),
      );
    }
  }

  /** Requests arrive as a Poisson process. */
  #serve(): void {
    const rates = this.demand(this.nowMs);
    const gap = (): number => -Math.log(1 - this.#random.float());
    let next = gap();
    for (const { meters } of this.workers) {
      for (const [cell, meter] of meters) {
        for (next -= ((rates[Number(cell)] as number) * STEP_MS) / 1_000; next < 0; next += gap()) meter.count(1);
      }
    }
  }

  #report(worker: ModelWorker): void {
    if (worker.phase === 'joining' && worker.activeAtMs <= this.nowMs) {
      worker.phase = 'active';
      this.#publish(worker);
    }
    const report = this.nowMs % LOAD_EVERY_MS === 0 ? worker.sampler.sample(worker.meters, this.nowMs) : undefined;
    if (report === undefined) return;
    const value = encodeLoads(report);
    this.#store([this.#put(this.#layout.loads(workerIdOf(worker.lease)), value, worker.lease)]);
    worker.sampler.stored(report);
  }

  /**
   * Compares the true demand on the workers with the mean. `shared` is the busiest among those without a cell above `bound`
   * times the mean. `alone` is the most that any of the others has, relative to its hottest cell.
   */
  balance(bound: number): { shared: number; alone: number } {
    const rates = this.demand(this.nowMs);
    const loads = this.workers.map(({ meters }) => {
      const own = [...meters.keys()].map((cell) => rates[Number(cell)] as number);
      return { total: own.reduce((sum, rate) => sum + rate, 0), hottest: Math.max(0, ...own) };
    });
    const mean = loads.reduce((sum, { total }) => sum + total, 0) / loads.length;
    const result = { shared: 0, alone: 1 };
    for (const { total, hottest } of loads) {
      if (hottest > bound * mean) result.alone = Math.max(result.alone, total / hottest);
      else result.shared = Math.max(result.shared, total / mean);
    }
    return result;
  }
}
