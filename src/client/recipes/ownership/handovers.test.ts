// Random histories of prepared moves. The planner's batches are applied to keys in memory, and the workers' progress is
// drawn at random, so a preparation may last for any time.

import { expect, it } from 'vitest';
import { SimRandom } from '../../../../jepsen-lite/runtime/random.js';
import type { KeyValue } from '../../../../proto/gen/kv.js';
import { ALL_SEEDS, seeds } from '../../../../test/support/seeds.js';
import type { CacheChange } from '../../watch/near-cache.js';
import { ROUND_MS_MAX } from './handovers.js';
import { Layout } from './layout.js';
import { Planner } from './planner.js';
import { decodeProgress, encodeProgress, encodeWorker, type Offer, type Phase, type Progress } from './records.js';
import { HEDGES_MAX } from './timeouts.js';

const SEEDS = 100;
const STEPS = 80;
/** Longer than the wait before any move of a failing resource. */
const STEP_MS = 61_000;
const IDS = [...'abcdefghijkl'];
const layout = new Layout('cells');

interface Worker extends Offer {
  phase: Phase;
}

interface Assignment extends Progress {
  readonly worker: Worker;
  readonly resource: string;
}

const isReady = ({ worker, token, isPrepared }: Assignment): boolean =>
  !worker.prepares || token !== undefined || isPrepared === true;

class Group {
  nowMs = 0;
  /** A worker's ID is its name, and its lease is that number. */
  readonly workers = new Map<string, Worker>();
  /** Oldest first. */
  readonly #keys = new Map<string, KeyValue>();
  #planner = this.#newPlanner();
  #revision = 0;

  #newPlanner(): Planner {
    return new Planner(layout, { nowMs: () => this.nowMs, wallMs: () => this.nowMs });
  }

  replaceCoordinator(): void {
    this.#planner = this.#newPlanner();
    this.#planner.apply([...this.#keys].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, kv]) => ({ key: kv.key, kv })));
  }

  /** Without a value, it deletes the key. */
  write(name: string, value?: string, lease = 0n): void {
    const [key, modRevision] = [Buffer.from(name), ++this.#revision];
    const createRevision = this.#keys.get(name)?.createRevision ?? modRevision;
    const kv: CacheChange['kv'] =
      value === undefined
        ? undefined
        : { key, value: Buffer.from(value), lease, createRevision, modRevision, version: 1 };
    if (kv === undefined) this.#keys.delete(name);
    else this.#keys.set(name, kv);
    this.#planner.apply([{ key, kv }]);
  }

  publish(worker: Worker): void {
    this.workers.set(worker.name, worker);
    this.write(layout.worker(worker.name), encodeWorker(worker, worker.phase), BigInt(worker.name));
  }

  crash({ name }: Worker): void {
    this.workers.delete(name);
    for (const [key, { lease }] of this.#keys) if (lease === BigInt(name)) this.write(key);
  }

  /** Oldest first. */
  get assignments(): Assignment[] {
    return [...this.#keys.values()].flatMap(({ key, value }) => {
      const parsed = layout.parse(key);
      if (parsed?.kind !== 'assignment') return [];
      return [
        { ...decodeProgress(value), worker: this.workers.get(parsed.worker) as Worker, resource: parsed.resource },
      ];
    });
  }

  /** Applies batches until the planner has none, and returns the rules that it has broken. */
  settle(): string[] {
    const broken: string[] = [];
    for (let batches = 0; batches < 100; batches++) {
      const [before, { writes, againInMs }] = [this.assignments, this.#planner.plan()];
      if (writes.length === 0 && againInMs > ROUND_MS_MAX) return [...broken, ...this.#brokenAtRest()];
      if (writes.length === 0) this.nowMs += againInMs;
      for (const { requestPut: put, requestDeleteRange: removal } of writes) {
        const name = Buffer.from(put?.key ?? removal?.key ?? '').toString();
        this.write(name, put && Buffer.from(put.value ?? '').toString(), put?.lease);
      }
      broken.push(...this.#brokenSince(before));
    }
    return ['the moves do not end'];
  }

  *#brokenSince(before: readonly Assignment[]): Generator<string> {
    const after = this.assignments;
    for (const worker of this.workers.values())
      if (after.filter((one) => one.worker === worker).length > (worker.resourcesMax ?? IDS.length))
        yield `${worker.name} is above its cap`;
    for (const id of IDS.filter((id) => this.#keys.has(layout.resource(id)))) {
      const [[source, ...targets], now] = [before, after].map((all) =>
        all.filter(({ resource }) => resource === id),
      ) as [Assignment[], Assignment[]];
      const isServed = source?.worker.phase === 'active' && isReady(source) && source.error === undefined;
      const workersMax = isServed ? Math.max(2, 1 + targets.length) : 2 + HEDGES_MAX;
      if (now.length > workersMax) yield `${id} has ${now.length} workers`;
      if (source === undefined || source.error !== undefined || now[0]?.worker === source.worker) continue;
      // A draining worker gives up a preparation, with or without hedges.
      if (!isReady(source) && source.worker.phase === 'draining') continue;
      const isEarly = targets.length === 0 ? isReady(source) && !now.some(isReady) : !targets.some(isReady);
      if (isEarly) yield `${source.worker.name} lost ${id} before another worker was ready`;
    }
  }

  *#brokenAtRest(): Generator<string> {
    const all = this.assignments;
    for (const id of IDS) {
      const [source, target, ...hedges] = all.filter(({ resource }) => resource === id);
      if (source !== undefined && !this.#keys.has(layout.resource(id))) yield `${id} is removed, but assigned`;
      if (source === undefined || target === undefined) continue;
      if ([target, ...hedges].some(isReady)) yield `${id} stays although its next worker is ready`;
      if (source.worker.phase === 'active' && target.worker.phase === 'draining')
        yield `${id} is still moving to a draining worker`;
    }
  }
}

function disturb(group: Group, random: SimRandom, step: number): void {
  const pick = <T>(list: readonly T[]): T | undefined => list[random.below(Math.max(1, list.length))];
  const [draw, worker, assignment] = [random.float(), pick([...group.workers.values()]), pick(group.assignments)];
  if (worker === undefined || (draw < 0.2 && group.workers.size < 4)) {
    const [prepares, resourcesMax] = [random.float() < 0.8, pick([undefined, 1, 2, 3])];
    const traits = { weight: 1 + random.below(3), zone: '', address: '', restartDelayMs: 0 };
    group.publish({ ...traits, name: String(step), prepares, resourcesMax, phase: 'active' });
  } else if (draw < 0.27) group.crash(worker);
  else if (draw < 0.35) group.publish(Object.assign(worker, { phase: 'draining' }));
  else if (draw < 0.45) group.write(layout.resource(pick(IDS) as string), pick(['', '{"weight":3}', undefined]));
  else if (draw < 0.5) group.replaceCoordinator();
  else if (assignment !== undefined) {
    const { name, prepares = false } = assignment.worker;
    const change = pick([{ token: step }, { token: step }, { isPrepared: prepares }, {}, { error: 'failed' }]);
    const value = encodeProgress({ token: undefined, error: undefined, ...change });
    const all = random.float() < 0.3 ? group.assignments.filter(({ worker }) => worker.name === name) : [assignment];
    for (const { resource } of all) group.write(layout.assignment(name, resource), value, BigInt(name));
  }
}

it('keeps the source of a move until its target is ready, and calls off moves that should not complete', () => {
  let moving = 0;
  for (const seed of seeds(SEEDS)) {
    const [group, random] = [new Group(), new SimRandom(seed)];
    for (const id of IDS.slice(random.below(IDS.length))) group.write(layout.resource(id), '');
    for (let step = 1; step <= STEPS; step++, group.nowMs += STEP_MS) {
      disturb(group, random, step);
      const broken = group.settle();
      if (broken.length > 0) expect.fail(`seed ${seed}, step ${step}: ${broken.join('; ')}`);
      const { assignments } = group;
      if (new Set(assignments.map(({ resource }) => resource)).size < assignments.length) moving++;
    }
  }
  if (ALL_SEEDS) expect(moving).toBeGreaterThan(SEEDS * STEPS * 0.1);
});
