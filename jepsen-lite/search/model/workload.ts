// Sends generated requests to a target from concurrent callers, records the outcomes, and has them checked.

import type { Event } from '../../../proto/gen/kv.js';
import { PutRequest, RangeRequest, WatchCreateRequest, WatchRequest } from '../../../proto/gen/rpc.js';
import { IDEMPOTENCY_KEY, IDEMPOTENCY_SETTLED, MAX_STALENESS_MS } from '../../../proto/metadata.js';
import { errors } from '../../../src/errors.js';
import { sleep } from '../../../src/runtime/sleep.js';
import type { SimWorld } from '../../runtime/sim-world.js';
import type { SeedResult } from '../types.js';
import { Checker } from './checker.js';
import { difference, show } from './difference.js';
import { Generator } from './generator.js';
import { EVERYTHING, History } from './history.js';
import type { Dice, Profile } from './profile.js';
import {
  type Call,
  isKv,
  type Metadata,
  REFUSALS,
  type Refusal,
  type Request,
  type Response,
  type Target,
  type WatchConnection,
} from './target.js';
import { Timeline } from './timeline.js';
import { isSerializable, operationOf, writesOf } from './validation.js';
import { WatchClient } from './watch-client.js';

const ANOMALIES_MAX = 5;
const RETRY_MS = 50;
const RETRIES_MAX = 3;
/** Idempotency records are kept for a minute, so a write is retried only well within that. */
const RETRY_WINDOW_MS = 10_000;
const SETTLE_MS_DEFAULT = 600_000;

const REFUSAL_BY_MESSAGE = new Map(REFUSALS.map((name) => [errors[name]().message, name]));

export interface WorkloadOptions {
  readonly world: Pick<SimWorld, 'nowMs' | 'after'>;
  readonly target: Target;
  readonly dice: Dice;
  readonly profile: Profile;
  /** How long the target may take to serve a request or to deliver events once the faults have ended. */
  readonly settleMs?: number;
  readonly trace?: ((line: string) => void) | undefined;
}

/** Undefined if the outcome is unknown. */
type Outcome = Response | Refusal | undefined;

export class Workload {
  readonly history = new History();
  readonly calls: Call[] = [];
  /** The callers stop at the first anomaly. A world may add its own. */
  readonly anomalies: string[] = [];
  readonly #options: WorkloadOptions;
  readonly #generator: Generator;
  /** Every stream so far, and those in use. */
  readonly #allStreams: WatchClient[] = [];
  readonly #streams: WatchClient[] = [];
  #observer: WatchConnection | undefined;
  /** The revision of the observer's last progress notification. */
  #progress = 0;
  #isFinished = false;
  #ticks = 0;

  constructor(options: WorkloadOptions) {
    const { dice, profile, target } = options;
    this.#options = options;
    this.#generator = new Generator(dice, profile, this.history, target.observe !== undefined);
    if (target.observe === undefined) this.#watchEverything();
    else target.observe((event) => this.#observed(event));
  }

  /** The keys that the requests use, in byte order. */
  get keys(): readonly Uint8Array[] {
    return this.#generator.keys;
  }

  /** The number of responses so far, including those of watches. */
  get responses(): number {
    return this.#ticks - this.calls.length;
  }

  /** Runs the callers until `isOver` returns true and their requests have ended. The world must advance meanwhile. */
  async run(isOver: () => boolean | Promise<boolean>): Promise<void> {
    const { world, dice, profile } = this.#options;
    const runCaller = async (_: unknown, caller: number): Promise<void> => {
      for (let last: Call | undefined; this.anomalies.length === 0 && !(await isOver());) {
        last = await this.step(caller, last);
        if (!Number.isFinite(last.end)) await sleep(world, RETRY_MS);
        else if (profile.pauseMsMax > 0) await sleep(world, dice.float() * profile.pauseMsMax);
      }
    };
    await Promise.all(Array.from({ length: profile.callers }, runCaller));
  }

  /** Sends a caller's next request, given its last one. It is for a world that paces the callers instead of `run`. */
  async step(caller: number, last: Call | undefined): Promise<Call> {
    const { dice, profile } = this.#options;
    const call = await this.#call(this.#generator.next(last), caller);
    if (profile.watchStreams > 0 && dice.chance(profile.watchActionChance))
      this.#useStream(dice.below(profile.watchStreams));
    return call;
  }

  /** Sends a request of the world's own choice, which is checked like the others. It must end before `finish`. */
  send(request: Request): Promise<Call> {
    // A caller declares its earlier writes settled, so concurrent requests need different callers.
    return this.#call(request, this.#options.profile.callers + this.#ticks);
  }

  /** Whether the history is known to be complete up to `revision`. If it is not, this sends a progress request. */
  hasObserved(revision: number): boolean {
    if (this.#observedRevision >= revision) return true;
    this.#observer?.send({ ...WatchRequest.empty(), progressRequest: {} });
    return false;
  }

  get #observedRevision(): number {
    return Math.max(this.history.revision, this.#progress);
  }

  /**
   * Reads the final state, waits for the watches, and checks everything. Call it when the faults have ended. See
   * Timeline for `compactedByOthers`.
   */
  async finish(compactedByOthers?: number): Promise<SeedResult> {
    const { history, calls, anomalies } = this;
    for (const stream of this.#allStreams) stream.pauseChance = 0;
    await this.#insist({ method: 'range', request: { ...RangeRequest.empty(), ...EVERYTHING } });
    // The history is complete once it has the event of a write that follows all responses.
    await this.#insist({ method: 'put', request: { ...PutRequest.empty(), key: Buffer.from('end') } });
    const { revision } = this.#generator;
    await this.#settle(() =>
      history.revision < revision ? `no event follows revision ${history.revision}` : undefined,
    );
    const timeline = new Timeline(calls, compactedByOthers);
    if (anomalies.length === 0) {
      for (const anomaly of new Checker(history, timeline, calls, this.#options.target.isOnePartition).anomalies())
        if (anomalies.push(anomaly) >= ANOMALIES_MAX) break;
    }
    let operations = calls.filter(({ end }) => Number.isFinite(end)).length;
    for (const stream of this.#allStreams) {
      await this.#settle(() => {
        const anomaly = stream.checker.check(timeline);
        if (anomaly !== undefined) anomalies.push(anomaly);
        return stream.isOpen ? stream.checker.missing(revision) : undefined;
      });
      stream.close();
      operations += stream.checker.operations;
    }
    this.#isFinished = true;
    this.#observer?.close();
    return { operations, anomalies: anomalies.slice(0, ANOMALIES_MAX) };
  }

  /** Waits until `missing` returns nothing. What it still returns after `settleMs` is an anomaly. */
  async #settle(missing: () => string | undefined | Promise<string | undefined>): Promise<void> {
    const { world, settleMs = SETTLE_MS_DEFAULT } = this.#options;
    for (const startMs = world.nowMs; this.anomalies.length === 0;) {
      const problem = await missing();
      if (problem === undefined) return;
      if (world.nowMs - startMs > settleMs) this.anomalies.push(problem);
      else await sleep(world, RETRY_MS + (world.nowMs - startMs) / 4);
    }
  }

  #insist(request: Request): Promise<void> {
    return this.#settle(async () =>
      (await this.#call(request, 0)).response ? undefined : `the last ${request.method} keeps failing`,
    );
  }

  async #call(one: Request, caller: number): Promise<Call> {
    const { world, trace } = this.#options;
    const generator = this.#generator;
    const { method, request } = one;
    const [start, startMs, stalenessMs] = [++this.#ticks, world.nowMs, this.#drawStalenessMs(one)];
    const isBounded = stalenessMs > 0;
    const floor = isBounded ? this.#floorAt(startMs - stalenessMs) : generator.revision;
    const metadata = isBounded ? { [MAX_STALENESS_MS]: `${stalenessMs}` } : {};
    trace?.(`#${start} caller ${caller} ${method} ${show(request, 5_000)}`);
    const isIdempotent = generator.uses('idempotent') && isKv(one) && writesOf(operationOf(one)).length > 0;
    const owes = isBounded || isSerializable(one) ? this.#options.target.owesOwnWrites?.() : undefined;
    let hadNoEffect = false;
    const onError = (error: Error): void => {
      hadNoEffect = this.#options.target.hadNoEffect?.(error) === true;
    };
    const outcome = await (isIdempotent
      ? this.#retried(one, caller, start)
      : this.#attempt(one, metadata, caller, onError));
    trace?.(`#${start} returns ${show(outcome, 5_000)}`);
    const response = typeof outcome === 'object' ? outcome : undefined;
    const refusal = typeof outcome === 'string' ? outcome : undefined;
    const end = outcome === undefined ? Number.POSITIVE_INFINITY : ++this.#ticks;
    // A member serves a read with bounded staleness without asking the sequencer.
    const lacksSequencer = isBounded || (response && this.#options.target.lacksSequencer?.(response));
    const endMs = world.nowMs;
    const owesOwnWrites = response !== undefined && owes?.(response) === true;
    const timing = { start, end, startMs, endMs, floor, lacksSequencer, owesOwnWrites, isBounded, hadNoEffect };
    const call = { method, request, response, refusal, ...timing } as Call;
    if ((isKv(one) || method === 'leaseRevoke') && !isSerializable(one) && !isBounded)
      generator.revision = Math.max(generator.revision, response?.header?.revision ?? 0);
    generator.learn(call);
    this.calls.push(call);
    return call;
  }

  #drawStalenessMs(one: Request): number {
    const { dice, profile } = this.#options;
    if (profile.stalenessMs === undefined || !isKv(one) || isSerializable(one)) return 0;
    return writesOf(operationOf(one)).length === 0 ? dice.pick(profile.stalenessMs) : 0;
  }

  /** A revision that had been returned by that time. */
  #floorAt(atMs: number): number {
    return this.calls.reduce(
      (highest, { startMs, floor }) => (startMs <= atMs ? Math.max(highest, floor) : highest),
      1,
    );
  }

  #attempt(request: Request, metadata: Metadata, caller: number, onError?: (error: Error) => void): Promise<Outcome> {
    const { target, trace } = this.#options;
    return target.call(request, metadata, caller).catch((error: Error) => {
      const refusal = REFUSAL_BY_MESSAGE.get(error.message);
      if (refusal !== undefined) return refusal;
      trace?.(`caller ${caller}: ${error}`);
      onError?.(error);
      if (!target.tolerates(error))
        this.anomalies.push(`${request.method} failed: ${error.stack}; request ${show(request.request)}`);
      return undefined;
    });
  }

  /** Sends a write with an idempotency key, often more than once. Every response must be the same. */
  async #retried(request: Request, caller: number, number: number): Promise<Outcome> {
    const { world, dice, profile } = this.#options;
    const metadata = {
      [IDEMPOTENCY_KEY]: `caller${caller}.${number}`,
      ...(dice.chance(0.7) && { [IDEMPOTENCY_SETTLED]: `${Math.max(0, number - dice.scale(1, 1_000))}` }),
    };
    const attempt = (): Promise<Outcome> => this.#attempt(request, metadata, dice.below(profile.callers));
    const giveUpMs = world.nowMs + RETRY_WINDOW_MS;
    const outcomes = await Promise.all(dice.chance(0.1) ? [attempt(), attempt()] : [attempt()]);
    while (
      outcomes.length <= RETRIES_MAX &&
      world.nowMs < giveUpMs &&
      (outcomes.at(-1) === undefined || dice.chance(0.2))
    ) {
      await sleep(world, profile.retryPauseMs ?? dice.scale(0, RETRY_MS));
      const hasSucceeded = outcomes.some((one) => typeof one === 'object');
      const outcome = await attempt();
      if (hasSucceeded && typeof outcome === 'string')
        this.anomalies.push(`the retry of the applied write #${number} failed: ${outcome}`);
      outcomes.push(outcome);
    }
    const [first, ...others] = outcomes.filter((one) => typeof one === 'object');
    for (const other of others) {
      const problem = difference(other, { ...first, header: { revision: first?.header?.revision } });
      if (problem !== undefined) this.anomalies.push(`the retry of #${number} has another response: ${problem}`);
    }
    return first ?? (outcomes.includes(undefined) ? undefined : outcomes[0]);
  }

  #useStream(slot: number): void {
    let stream = this.#streams[slot];
    if (!stream?.isOpen) {
      const { watchesPerStream: watchesMax } = this.#options.profile;
      stream = new WatchClient({
        ...this.#options,
        generator: this.#generator,
        history: this.history,
        watchesMax,
        tick: () => ++this.#ticks,
      });
      this.#streams[slot] = stream;
      this.#allStreams.push(stream);
    }
    stream.act();
  }

  #observed(event: Event): void {
    try {
      this.history.add(event);
    } catch (error) {
      this.anomalies.push((error as Error).message);
    }
  }

  #watchEverything(): void {
    if (this.#isFinished) return;
    const { world, target } = this.#options;
    this.#observer = target.watch({
      response: (response) => {
        if (response.canceled) this.anomalies.push(`the watch of all keys is cancelled: ${show(response)}`);
        for (const event of response.events) this.#observed(event);
        if (response.watchId === -1 && !response.canceled)
          this.#progress = Math.max(this.#progress, response.header?.revision ?? 0);
        return true;
      },
      ended: () => void world.after(RETRY_MS, () => this.#watchEverything()),
    });
    const createRequest = { ...WatchCreateRequest.empty(), ...EVERYTHING, startRevision: this.#observedRevision + 1 };
    this.#observer.send({ ...WatchRequest.empty(), createRequest });
  }
}
