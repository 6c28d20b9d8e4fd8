// One careless program. It calls any method of any object that it has got, at any time and from any callback, and checks
// that each call ends with a result or a clear error.

import * as library from '../../../../src/client/index.js';
import { simEnvironment } from '../../../sim/environment.js';
import type { Scene } from '../scene.js';
import { Arguments, Missing, unawaitedIn } from './arguments.js';
import { drawCallback, type Host, mayAwait } from './callbacks.js';
import { type Call, fieldOf, type Invocation, invoke, optionOf, titleOf } from './calls.js';
import { isClear, outcomeOf } from './errors.js';
import { leftBehind } from './holdings.js';
import type { Ledger } from './ledger.js';
import { type Loss, losingResponses } from './lost-responses.js';
import { AREAS, isRisky, METHODS, type Method, producersOf, usersOf } from './methods.js';
import { isPromise, isSignature, type Shape } from './shapes.js';
import { SURFACE } from './surface.js';
import { type Thing, Things, thingsIn } from './things.js';
import { Values } from './values.js';

/** After one of these, most calls would fail or start from nothing. */
const ENDINGS = /^(close|abandon|leave|@dispose|@asyncDispose|new .*Client)$/;
/** The end of one of these affects the whole program. */
const VITAL = ['library', 'Client', 'Leases', 'Watches', 'Session', 'CellWorker'];
const IN_SERVICES = ['MethodContext', 'CellCollection', 'CellValues', 'CellView', 'PickedCellValues', 'Timers'];
/** These ignore invalid options, because a refusal would keep what they release. */
const CLEANUPS = /^(close|release|resign)$/;
/** Unless they have a timeout or a signal, these may wait for as long as their client is open. */
const WAITS =
  /^(acquire|campaign|claim|work|consume|wait|waitFor|caughtUp|nextChange|drain|observe|observations|follow|@asyncIterator)$/;
/** How long anything may take without faults. The longest default timeout is that of a router, 30 s. */
const HANG_MS = 45_000;
/** The longest chain of calls that leads to an object, as from a client to a saga's step. */
const DEPTH_MAX = 5;

const NEW_CLIENT = METHODS.find(({ name }) => name === 'new Client') as Method;
/** Every program reads and writes keys. */
const KV_METHODS = METHODS.filter(({ owner }) => owner === 'Kv');
/** Each area occurs once, and once more for each of its risky methods. */
const WEIGHTED_AREAS = AREAS.flatMap((area) => [area, ...area.filter(isRisky).map(() => area)]);
/** Few programs get as far as a compensation, so sagas keep a share of them however many areas there are. */
const SAGA_AREAS = AREAS.filter(([first]) => first?.owner === 'Sagas');
const SAGA_SHARE = 0.15;

const hasLimit = (call: Call): boolean =>
  !WAITS.test(call.method.name) || optionOf(call, 'signal') !== undefined || Number(optionOf(call, 'timeoutMs')) > 0;

export class Program implements Host {
  readonly scene: Scene;
  readonly values: Values;
  readonly things: Things;
  readonly thrown = new Set<unknown>();
  readonly throwShare: number;
  readonly #ledger: Ledger;
  readonly #focus: readonly Method[];
  /** How careless this program is in each way. One that is very careless in all of them would achieve nothing. */
  readonly #shares: Record<'option' | 'mistake' | 'loss' | 'ending', number>;
  readonly #calls: Call[] = [];
  readonly #aborts: AbortController[] = [];
  #callsLeft = 0;

  constructor(scene: Scene, ledger: Ledger) {
    this.scene = scene;
    this.values = new Values(scene, ledger.marks);
    this.things = new Things(scene);
    this.throwShare = scene.pick([0.15, 0.4]);
    this.#ledger = ledger;
    const areas = scene.chance(SAGA_SHARE) ? SAGA_AREAS : WEIGHTED_AREAS;
    this.#focus = Array.from({ length: scene.pick([1, 1, 1, 2]) }, () => scene.pick(areas)).flat();
    this.#shares = {
      option: scene.pick([0.1, 0.2, 0.35]),
      mistake: scene.pick([0, 0.01, 0.05]),
      loss: scene.pick([0, 0.02, 0.06, 0.15]),
      ending: scene.pick([0.01, 0.03, 0.2]),
    };
    this.receive('library', library);
  }

  async run(calls: number): Promise<void> {
    const { scene } = this;
    scene.trace?.(`a program starts: ${JSON.stringify(this.#shares)}`);
    this.#callsLeft = calls;
    while (!this.things.has('Client') && this.#callsLeft > 0) await this.#attempt(NEW_CLIENT, []);
    await scene.overlapping(3, () => this.#takeSteps());
    this.#shares.loss = 0;
    // Workers get the time to finish what has been started.
    if (this.things.has('RecipeWorker') || this.#calls.some(({ outcome }) => outcome === 'pending'))
      await scene.sleep(scene.pick([300, 3_000]));
    for (const abort of this.#aborts) abort.abort();
    await this.#expectNone(() => this.#pending(hasLimit, 'without faults'));
    await this.#expectNone(() => leftBehind(scene.history, this.#calls));
    this.#closeClients();
    this.#callsLeft = calls / 20;
    await this.#takeSteps();
    this.#closeClients();
    await this.#expectNone(() => this.#pending(() => true, 'after its client was closed'));
  }

  async #takeSteps(): Promise<void> {
    while (this.#callsLeft > 0) {
      await mayAwait(this.scene, this.step([]));
      await this.scene.delay();
    }
  }

  #closeClients(): void {
    this.scene.trace?.('the program closes its clients');
    for (const client of [...this.things.all('Client'), ...this.things.all('RegionalClient')])
      (client as library.Client).close();
  }

  #pending(isDue: (call: Call) => boolean, when: string): string[] {
    return this.#calls
      .filter((call) => call.outcome === 'pending' && isDue(call))
      .map((call) => `${titleOf(call)} hangs ${when}`);
  }

  /** Reports the anomalies that time does not resolve. */
  async #expectNone(anomalies: () => readonly string[]): Promise<void> {
    const { scene } = this;
    const endMs = scene.nowMs + HANG_MS;
    await scene.until(() => scene.nowMs > endMs || anomalies().length === 0);
    for (const anomaly of anomalies()) scene.report(anomaly);
  }

  /** Makes one call. The promise never rejects. */
  step(inHand: readonly Thing[]): Promise<Call | undefined> {
    const { scene } = this;
    // The transaction of a method has many more users than the rest of its context.
    const ofService = inHand.filter(({ type }) => IN_SERVICES.includes(type));
    const related = (ofService.length > 0 && scene.chance(0.6) ? ofService : inHand).flatMap(({ type }) =>
      usersOf(type),
    );
    const isRelated = related.length > 0 && scene.chance(0.75);
    const choices = isRelated
      ? related
      : scene.chance(0.8)
        ? this.#focus
        : scene.pick([METHODS, KV_METHODS, KV_METHODS]);
    for (;;) {
      const method = scene.pick(choices);
      if (scene.chance(this.#weightOf(method))) return this.#attempt(method, inHand);
    }
  }

  #weightOf(method: Method): number {
    const { name, owner, returns } = method;
    if (ENDINGS.test(name)) return this.#shares.ending + (VITAL.includes(owner) ? 0 : 0.1);
    // Few calls would share an object if each of them made a new one.
    const isOpening = typeof returns === 'string' && returns !== owner && SURFACE[returns] !== undefined;
    if (isOpening && this.things.has(returns)) return 0.08;
    // A later worker would rarely own a cell.
    if (name === 'serve' && this.things.has('CellWorker')) return 0.08;
    const isOwner = (worker: unknown): boolean => (worker as library.CellWorker).owned.length > 0;
    if (owner === 'CellWorker' && !this.things.all(owner).some(isOwner)) return 0.05;
    // Only a running method or query has these objects, so defining one service after another does not produce them.
    if (IN_SERVICES.includes(owner) && !this.things.has(owner)) return 0.02;
    // A method makes few calls, and its reads find nothing before one has been a write.
    if (IN_SERVICES.includes(owner)) return /^(put|set|send)$/.test(name) ? 1 : 0.3;
    const isUntried = !this.#calls.some((call) => call.method === method);
    return isRisky(method) || owner === 'Txn' || name === 'commit' || isUntried ? 1 : 0.25;
  }

  /** Calls `method`, after the calls that give the program the objects for it. */
  #attempt(method: Method, inHand: readonly Thing[], depth = 0): Promise<Call | undefined> {
    const { scene, things } = this;
    if (this.#callsLeft <= 0 || depth > DEPTH_MAX) return Promise.resolve(undefined);
    try {
      const receiver = things.pick(method.owner, inHand) as object | undefined;
      if (receiver === undefined) throw new Missing(method.owner);
      // The service was defined without queries.
      if (method.label === 'CellClient.q' && !('q' in receiver)) return Promise.resolve(undefined);
      // Without a worker, the calls of a service would only wait.
      if (method.owner === 'CellClient' && !things.has('CellWorker') && scene.chance(0.9))
        throw new Missing('CellWorker');
      const invocations: Invocation[] = [];
      const args = this.#drawing(method, inHand, invocations).members(method.takes);
      const start = (): Promise<Call> => this.#call({ method, receiver, args, invocations });
      const first = start();
      // The runs of a function could not be attributed to one of two calls.
      if (scene.chance(0.1) && !Object.values(args).some((arg) => typeof arg === 'function'))
        void (scene.chance(0.5) ? start() : first.then(() => (this.#callsLeft > 0 ? start() : first)));
      return first;
    } catch (error) {
      if (!(error instanceof Missing)) throw error;
      const produced = this.#produce(error.type, inHand, depth + 1);
      return produced.then((call) => (things.has(error.type) ? this.#attempt(method, inHand, depth + 1) : call));
    }
  }

  #produce(type: string, inHand: readonly Thing[], depth: number): Promise<Call | undefined> {
    const all = producersOf(type);
    const ready = all.filter(({ owner, name }) => this.things.has(owner) && !ENDINGS.test(name));
    return this.#attempt(this.scene.pick(ready.length > 0 ? ready : all), inHand, depth);
  }

  #drawing(method: Method, inHand: readonly Thing[], invocations: Invocation[]): Arguments {
    const { scene } = this;
    const drawLoss = (): Loss => (scene.chance(this.#shares.loss) ? scene.pick(['silence', 'broken']) : undefined);
    return new Arguments({
      scene,
      method,
      values: this.values,
      optionShare: this.#shares.option,
      mistakeShare: this.#shares.mistake,
      connection: () => ({
        endpoints: scene.cluster.connectionOptions('a').endpoints,
        environment: losingResponses(simEnvironment(scene.cluster.machine('a').runtime()), drawLoss),
      }),
      thing: (type) => {
        // Programs mostly build an operation or a comparison where they use it.
        if (/^(RequestOp|Compare)Init$/.test(type) && scene.chance(0.6)) void this.#produce(type, inHand, DEPTH_MAX);
        return this.things.pick(type, inHand);
      },
      serviceMethod: () => {
        const context = this.things.pick('MethodContext', inHand);
        const run = this.#calls.flatMap((call) => call.invocations).find(({ args }) => args[0] === context);
        return run?.holder?.[scene.pick(['a', 'b'])];
      },
      signal: () => this.#signal(),
      callback: (signature, name, holder) => {
        const drawResult = (own: readonly Thing[]): unknown =>
          this.#drawing(method, own, invocations).value(signature.returns, name);
        return drawCallback(this, signature, { name, holder, label: method.label, invocations, drawResult });
      },
    });
  }

  #signal(): AbortSignal {
    const { scene } = this;
    const abort = new AbortController();
    const afterMs = scene.chance(0.5) ? scene.pick([0, 2, 10, 100, 100, 2_000]) : undefined;
    this.#aborts.push(abort);
    if (afterMs === 0) abort.abort();
    else if (afterMs !== undefined) scene.cluster.world.after(scene.random.float() * afterMs, () => abort.abort());
    return abort.signal;
  }

  async #call(drawn: Pick<Call, 'method' | 'receiver' | 'args' | 'invocations'>): Promise<Call> {
    const { scene, things } = this;
    const { returns } = drawn.method;
    const times = { startMs: scene.nowMs, endMs: Number.POSITIVE_INFINITY };
    const call: Call = { id: scene.nextId(), ...drawn, ...times, outcome: 'pending', result: undefined };
    this.#callsLeft--;
    this.#calls.push(call);
    this.#ledger.add(call);
    scene.trace?.(
      `${titleOf(call)} on ${things.describe(call.receiver).slice(0, 30)} with ${things.describe(call.args)}`,
    );
    try {
      const returned = invoke(call);
      call.result = isPromise(returns) ? await returned : returned;
      if (typeof returns === 'object' && 'yields' in returns)
        await this.#iterate(returns.yields, returned as AsyncIterable<unknown>);
      call.outcome = 'done';
    } catch (error) {
      const isOwn = call.invocations.some(({ outcome, result }) => outcome === 'threw' && Object.is(result, error));
      call.result = error;
      // The error of `abort` is the program's own.
      if (call.method.name === 'abort') this.thrown.add(error);
      call.outcome = isOwn ? 'refused' : this.thrown.has(error) ? 'unknown' : outcomeOf(error);
      this.expectClear(`${titleOf(call)} failed with`, error);
    }
    call.endMs = scene.nowMs;
    scene.operations++;
    if (call.outcome === 'done') {
      this.receive(isPromise(returns) ? returns.promise : returns, call.result);
      const unawaited = CLEANUPS.test(call.method.name) ? [] : unawaitedIn(call.args);
      scene.expect(unawaited.length === 0, `${titleOf(call)} accepts a promise as ${unawaited}`);
    }
    scene.trace?.(`${titleOf(call)} is ${call.outcome}: ${things.describe(call.result).slice(0, 400)}`);
    return call;
  }

  async #iterate(item: Shape, items: AsyncIterable<unknown>): Promise<void> {
    for await (const value of items) {
      const things = this.receive(item, value);
      if (this.scene.chance(0.3)) await mayAwait(this.scene, this.step(things));
      if (this.scene.chance(0.3)) break;
    }
  }

  expectClear(context: string, error: unknown): void {
    if (this.thrown.has(error) || isClear(error)) return;
    this.scene.report(`${context} an unclear error: ${fieldOf(error, 'stack') ?? this.things.describe(error)}`);
  }

  /** Keeps the objects in a result or in a callback's argument. It may listen to a signal, or call a function twice. */
  receive(shape: Shape, value: unknown): readonly Thing[] {
    const { scene } = this;
    if (isSignature(shape) && scene.chance(0.3))
      for (const ms of [100, 200]) scene.cluster.world.after(ms, value as () => void);
    const found = thingsIn(shape, value);
    for (const thing of found) {
      if (this.things.add(thing) && thing.type === 'AbortSignal' && scene.chance(0.3))
        (thing.value as AbortSignal).addEventListener('abort', () => void this.step(found));
    }
    return found;
  }
}
