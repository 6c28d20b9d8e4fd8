// Rolling deploys and rollbacks of the service in versions.ts. Each order takes effect once, with the values that a model has.

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { Change } from '../history.js';
import { type Build, Process } from './process.js';
import { checkRefusals, hasFormerCallers } from './refusals.js';
import { CELLS, FAR_MS, Runs } from './runs.js';
import type { Stage } from './stage.js';
import { type Act, type Order, type Request, type Trip, type Version, versionOf } from './versions.js';

/** The versions that follow the first. */
const COURSES: readonly (readonly Version[])[] = [
  [2, 1],
  [2, 1],
  [2, 1, 2],
  [2, 3],
  [2, 3, 2],
];
const IDS = ['x', 'y'];
/** Well within the five minutes for which a result is kept. */
const REPEATED_WITHIN_MS = 30_000;

interface Run {
  readonly version: Version;
  readonly order: Order;
  readonly before: Trip | undefined;
  /** The number of the order that it has sent, or has set a timer for. */
  readonly next: number | undefined;
}

/** An order, and what its senders know about it. */
interface Placed {
  readonly cell: string;
  readonly order: Order;
  readonly senders: Set<Version>;
  readonly results: number[];
  isAcknowledged: boolean;
}

interface Query {
  readonly name: string;
  readonly version: Version;
  readonly trip: Trip | undefined;
  /** The distance that acknowledged calls had reached before it. */
  readonly metresMin: number;
}

/** The first version has no urgency. */
const asSeenBy = <T extends Trip>(version: Version, value: T | undefined): T | undefined =>
  value && { ...value, isUrgent: value.isUrgent && version > 1 };

class Deploys {
  readonly #stage: Stage;
  readonly #runs: Runs<Run>;
  readonly #placed = new Map<number, Placed>();
  readonly #repeatable: { readonly request: Request; readonly atMs: number }[] = [];
  readonly #queries: Query[] = [];
  /** By `CELL/ID`. */
  readonly #acknowledgedMetres = new Map<string, number>();

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#runs = new Runs(stage.scene);
  }

  async run(): Promise<void> {
    const stage = this.#stage;
    const { scene } = stage;
    await stage.begin(this.#programOf(1));
    let running: Version = 1;
    if (scene.chance(0.3)) await checkRefusals(stage, running);
    stage.callers.add(new Process(stage, this.#programOf(1)));
    await stage.burst();
    for (const version of scene.pick(COURSES)) {
      if (version === 3 || scene.chance(0.5)) await this.#pause(running);
      if (version === 3) await this.#convert();
      stage.isCalm = false;
      await this.#roll(version);
      running = version;
    }
    await this.#pause(running);
    const { service } = this.#operatorOf(running);
    for await (const { cell, id } of service.allSends()) assert(await service.runNow(cell, id), `${id} is missing`);
    await stage.settle(() => false);
    this.#check();
  }

  /** The service through a client without faults. It serves no cell. */
  #operatorOf(version: Version): ReturnType<typeof versionOf> {
    return versionOf(version, this.#stage.keys, () => assert.fail('an operator runs no method'));
  }

  /** Replaces the processes one by one, in any order, under load and with one disturbance. */
  async #roll(version: Version): Promise<void> {
    const stage = this.#stage;
    const { scene } = stage;
    const build = this.#programOf(version);
    const older = (): Process[] =>
      [...stage.workers, ...stage.callers].filter(({ program }) => program.version !== version);
    const disturbedAt = 1 + scene.random.below(older().length - 1);
    for (let done = 0; older().length > 0; done++) {
      scene.enter(`the deploy of version ${version}`);
      if (done === disturbedAt) await stage.round();
      const process = scene.pick(older());
      if (stage.callers.has(process)) stage.callers.add(new Process(stage, build));
      else await stage.start(build);
      await Promise.all([stage.burst(), scene.sleep(scene.random.below(20)).then(() => stage.stop(process))]);
    }
  }

  async #pause(running: Version): Promise<void> {
    const stage = this.#stage;
    const isFar = ({ key, value = '' }: Change): boolean =>
      key.includes('/timers/') && JSON.parse(value).dueMs > stage.wallMs() + FAR_MS / 2;
    await stage.settle(isFar);
    await checkRefusals(stage, running);
  }

  /** Follows the reference's steps for removing a change. */
  async #convert(): Promise<void> {
    const stage = this.#stage;
    const { service } = this.#operatorOf(2);
    stage.scene.enter('the wait for older callers');
    await stage.scene.until(() => !hasFormerCallers(stage));
    await checkRefusals(stage, 2);
    await Promise.all([stage.burst(), service.convertAll()]);
    await this.#pause(2);
    assert.deepEqual(await service.checkDeploy(), { obstacles: [], needed: [] }, 'convertAll has left former keys');
  }

  #place(cell: string, version: Version): Order {
    const { scene } = this.#stage;
    const [number, metres] = [scene.nextId(), 1_000 * (1 + scene.random.below(99))];
    const order = { number, id: scene.pick(IDS), metres, isUrgent: scene.chance(0.5) };
    this.#placed.set(number, { cell, order, senders: new Set([version]), results: [], isAcknowledged: false });
    return order;
  }

  #actOf(version: Version): Act {
    const { scene } = this.#stage;
    const farShare = scene.pick([0, 0.1]);
    return (context, order, before) => {
      const isFar = !this.#stage.isCalm && scene.chance(farShare);
      const delayMs = isFar ? FAR_MS : scene.pick([undefined, 50, 1_500]);
      const cell = delayMs === undefined ? scene.pick(CELLS) : context.cell;
      const next = isFar || scene.chance(0.3) ? this.#place(cell, version) : undefined;
      const result = this.#runs.add(context, { version, order, before, next: next?.number });
      return { result, ...(next && { next: { order: next, cell, delayMs } }) };
    };
  }

  /** A new request, or a recent one with a chosen ID. Versions 1 and 3 have no shape in common, and so cannot share an ID. */
  #drawRequest(version: Version): Request {
    const { scene } = this.#stage;
    const isSend = scene.chance(0.25);
    const recent = this.#repeatable.slice(-scene.pick([2, 20])).filter(({ request, atMs }) => {
      const { senders } = this.#placed.get(request.order.number) as Placed;
      return scene.nowMs - atMs < REPEATED_WITHIN_MS && senders.values().every((one) => Math.abs(one - version) < 2);
    });
    if (recent.length > 0 && scene.chance(0.35)) return { ...scene.pick(recent).request, isSend };
    const cell = scene.pick(CELLS);
    const order = this.#place(cell, version);
    const options = scene.chance(0.6) ? { id: `id${order.number}` } : {};
    const request: Request = { cell, method: scene.pick(['book', 'settle']), order, isSend, options };
    if (options.id !== undefined) this.#repeatable.push({ request, atMs: scene.nowMs });
    return request;
  }

  #programOf(version: Version): Build {
    const { scene } = this.#stage;
    return (process) => {
      const { service, request, query } = versionOf(version, process.keys, this.#actOf(version));
      const ask = async (): Promise<void> => {
        const [cell, id] = [scene.pick(CELLS), scene.pick(IDS)];
        const name = `${cell}/${id}`;
        const metresMin = this.#acknowledgedMetres.get(name) ?? 0;
        const outcome = await process.attempt(`the query of ${name}`, () => query(cell, id));
        if (outcome !== undefined) this.#queries.push({ name, version, trip: outcome.value, metresMin });
      };
      const order = async (): Promise<void> => {
        const drawn = this.#drawRequest(version);
        const { number, id, metres } = drawn.order;
        const placed = this.#placed.get(number) as Placed;
        placed.senders.add(version);
        const what = `${drawn.isSend ? 'the send' : 'the call'} ${drawn.method} of order ${number}`;
        const outcome = await process.attempt(what, () => request(drawn));
        if (outcome === undefined) return;
        placed.isAcknowledged = true;
        if (drawn.isSend) return;
        placed.results.push(outcome.value as number);
        const [name, before] = [`${drawn.cell}/${id}`, this.#runs.get(outcome.value as number)?.before];
        const reached = (before?.metres ?? 0) + metres;
        this.#acknowledgedMetres.set(name, Math.max(reached, this.#acknowledgedMetres.get(name) ?? 0));
      };
      return { version, service, step: () => (scene.chance(0.2) ? ask() : order()) };
    };
  }

  #check(): void {
    const runs = this.#runs.committed;
    /** All values that each trip has had. */
    const trips = new Map<string, (Trip | undefined)[]>();
    for (const { cell, number, version, order, before } of runs) {
      const placed = this.#placed.get(order.number);
      assert(placed?.cell === cell, `run ${number} has got an order that nobody has placed in its cell`);
      const inputs = Array.from(placed.senders, (sender) => asSeenBy(version, asSeenBy(sender, placed.order)));
      const isRight = inputs.some((one) => isDeepStrictEqual(one, order));
      assert(isRight, `run ${number} has got ${JSON.stringify(order)} instead of ${JSON.stringify(inputs)}`);
      const values = trips.getOrInsert(`${cell}/${order.id}`, [undefined]);
      assert.deepEqual(before, asSeenBy(version, values.at(-1)), `run ${number} has read another value than the last`);
      values.push({ metres: (before?.metres ?? 0) + order.metres, isUrgent: order.isUrgent });
    }
    const [byOrder, stored] = [Map.groupBy(runs, ({ order }) => order.number), new Set(runs.map(({ next }) => next))];
    for (const [number, { results, isAcknowledged }] of this.#placed) {
      const [run, second] = byOrder.get(number) ?? [];
      assert(second === undefined, `order ${number} has taken effect twice`);
      assert(run !== undefined || !(isAcknowledged || stored.has(number)), `order ${number} is lost`);
      for (const result of results) assert(result === run?.number, `order ${number} has the result of another run`);
    }
    for (const { name, version, trip, metresMin } of this.#queries) {
      const isKnown = (trips.get(name) ?? [undefined]).some((one) => isDeepStrictEqual(asSeenBy(version, one), trip));
      assert(isKnown && (trip?.metres ?? 0) >= metresMin, `a query of ${name} has got ${JSON.stringify(trip)}`);
    }
  }
}

export const rollingDeploys = (stage: Stage): Promise<void> => new Deploys(stage).run();
