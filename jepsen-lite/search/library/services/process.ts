// One process that serves cells, calls them, and reads and writes their keys. It has a machine of its own, which can be paused or killed.

import {
  type CellWorker,
  type Client,
  Code,
  type FinishedCall,
  MethodError,
  RpcError,
} from '../../../../src/client/index.js';
import { isOutOfSpace } from '../../../../src/client/recipes/shared/full-store.js';
import { errors } from '../../../../src/errors.js';
import { sleep } from '../../../../src/runtime/sleep.js';
import type { SimNode } from '../../../runtime/sim-node.js';
import { simEnvironment, withLateTimers } from '../../../sim/environment.js';
import { isClear, outcomeOf } from '../careless/errors.js';
import { type Loss, losingResponses } from '../careless/lost-responses.js';
import type { Scene } from '../scene.js';
import { inputOf } from './inputs.js';
import { archiveOf, itemsOf, ownerKeyOf } from './keys.js';
import { defineService, METHOD_TIMEOUT_MS } from './method.js';
import { Reader } from './reader.js';
import { type Call, CRASHES_OWNER, hasSameId, type Records, type Task } from './records.js';

const TIMEOUT_MS = 10_000;
const LATE_MS = 5;
/** A call may take a second beyond its deadline to learn its outcome. */
const OVERDUE_MS_MAX = 1_050;
/** Well within the five minutes for which a result is kept. */
const REPEATED_WITHIN_MS = 60_000;

/** `retryable` and the codes of refusals deny an effect, unless the message says that the outcome is unknown. */
const deniesEffect = (error: unknown): boolean =>
  error instanceof RpcError && error.code === Code.resourceExhausted && !error.retryable
    ? !error.message.includes('is unknown')
    : outcomeOf(error) === 'refused';

export interface CallPlan {
  readonly isDirect?: boolean;
  readonly isSend?: boolean;
  /** The ID of an earlier call. */
  readonly id?: string | undefined;
  /** Default: random steps. */
  readonly task?: Task;
  /** When the caller gives up, by a timeout or a signal. Default: drawn. */
  readonly limitMs?: number;
}

export class Process {
  readonly name: string;
  readonly machine: SimNode;
  readonly sleep: (ms: number) => Promise<void>;
  readonly reader: Reader;
  readonly service: ReturnType<typeof defineService>;
  worker: CellWorker | undefined;
  /** The number of calls in progress. */
  pending = 0;
  /** Resolves when it has been killed or has crashed. Its calls then never end. */
  readonly ended: Promise<undefined>;
  #onEnd = (): void => {};
  #hasEnded = false;
  readonly #scene: Scene;
  readonly #records: Records;
  readonly #client: Client;
  readonly #startedMs: number;
  #hasReadFormat = false;

  constructor(scene: Scene, records: Records) {
    this.#scene = scene;
    this.#records = records;
    this.#startedMs = scene.nowMs;
    this.name = `p${scene.nextId()}`;
    this.machine = scene.cluster.machine(this.name);
    this.ended = new Promise((resolve) => (this.#onEnd = () => resolve(undefined)));
    const runtime = this.machine.runtime();
    this.sleep = (ms) => sleep(runtime.timers, ms);
    const lossShare = scene.hasFaults ? scene.pick([0, 0.01, 0.05]) : 0;
    const drawLoss = (): Loss =>
      !records.isCalm && scene.chance(lossShare) ? scene.pick(['silence', 'broken']) : undefined;
    this.#client = scene.cluster.client(this.name, {
      environment: losingResponses(withLateTimers(simEnvironment(runtime), records.isBusy ? LATE_MS : 0), drawLoss),
      retryWrites: scene.chance(0.5),
      pipelining: scene.chance(0.5),
      routing: scene.chance(0.5),
      ...(scene.hasUsers && { credentials: () => scene.credentials }),
    });
    const keys = scene.namespace === '' ? this.#client : this.#client.namespace(scene.namespace);
    this.service = defineService(scene, records, keys, this);
    this.reader = new Reader(scene, records, this.service, this.name);
  }

  crash(powerFails = false): void {
    this.#scene.trace?.(`${this.name} ends`);
    this.#hasEnded = true;
    this.machine.crash(powerFails);
    this.#onEnd();
  }

  /** Resolves when the process has joined the group, or has ended. */
  serve(): Promise<void> {
    return Promise.race([this.#serve(), this.ended]);
  }

  async #serve(): Promise<void> {
    const [scene, { memoryBytes }] = [this.#scene, this.#records];
    const options = {
      name: this.name,
      timeoutMs: METHOD_TIMEOUT_MS,
      ...(memoryBytes !== undefined && { memoryBytes }),
      // Few pauses outlast the default session.
      ...(scene.chance(0.5) && { session: () => this.#client.lease.session(2, { guarded: scene.chance(0.7) }) }),
      onError: (error: unknown) => {
        scene.trace?.(`${this.name} reports ${error}`);
        if (!isClear(error)) scene.report(error);
      },
      onCall: (finished: FinishedCall) => {
        if (this.#hasEnded) return;
        scene.trace?.(`${this.name} has finished ${finished.id} after ${finished.runs} runs: ${finished.error}`);
        this.#records.reports.push({ ...finished, worker: this.name, at: scene.nextId(), atMs: scene.nowMs });
      },
    };
    do {
      await this.sleep(10);
      this.worker = await this.service.serve(options).catch(this.#afterFault);
    } while (this.worker === undefined);
  }

  /** Whether it owns the lane of `cell`, as far as the history has got. */
  owns(cell: string): boolean {
    return this.worker !== undefined && this.#records.owners.get(ownerKeyOf(cell)) === this.name;
  }

  /** Hands over the lanes, and joins again. */
  async rejoin(): Promise<void> {
    // Its first worker is still starting, and a second one would take its place here without closing it.
    if (this.worker === undefined) return;
    await Promise.race([this.worker.close().catch(this.#afterFault), this.ended]);
    await this.serve();
  }

  readonly #afterFault = (error: unknown): undefined => {
    if (this.#records.mayBeFull && isOutOfSpace(error)) return;
    if (!(this.#scene.hasFaults && error instanceof RpcError)) throw error;
  };

  /** Makes a random call, send, read or write. */
  async step(): Promise<unknown> {
    const [scene, { calls, cells }] = [this.#scene, this.#records];
    if (scene.chance(0.18)) return this.#writeAtRandom(scene.pick(cells));
    if (scene.chance(0.12)) return this.reader.step();
    const recent = [...calls.values()].filter(({ parent }) => parent === undefined).slice(-scene.pick([2, 40]));
    const repeatable = recent.filter(
      ({ startMs, task }) => scene.nowMs - startMs < REPEATED_WITHIN_MS && task.kind !== 'crash',
    );
    const earlier = scene.chance(0.25) && repeatable.length > 0 ? scene.pick(repeatable) : undefined;
    const cell = earlier?.cell ?? scene.pick(cells);
    const isSend = scene.chance(0.18);
    const task: Task = scene.chance(0.02) ? { kind: 'refused', times: isSend ? 2 : 1_000 } : { kind: 'random' };
    if (isSend) return this.call(cell, { isSend, id: earlier?.id, task });
    const isDirect = this.worker !== undefined && scene.chance(this.owns(cell) ? 0.7 : 0.03);
    const { outcome } = await this.call(cell, { isDirect, id: earlier?.id, task });
    // A copy is most likely to be behind just after a call.
    return outcome === 'returned' && scene.chance(0.15) && this.reader.query(cell);
  }

  #writeAtRandom(cell: string): Promise<unknown> {
    const scene = this.#scene;
    return this.write(cell, scene.pick(this.#records.ids), scene.chance(0.8) ? 'items' : 'archive', scene.chance(0.25));
  }

  /** Writes a value of a cell without a call. */
  write(cell: string, id: string, name: 'items' | 'archive' = 'items', deletes = false): Promise<unknown> {
    const collection = this.service.collections(cell)[name];
    const value = deletes ? undefined : this.#scene.nextId();
    this.#records.outsideWrites.push({ key: (name === 'items' ? itemsOf : archiveOf)(cell) + id, value });
    return (value === undefined ? collection.delete(id) : collection.put(id, value)).catch(this.#afterFault);
  }

  #begin(cell: string, { isDirect = false, isSend = false, id, task = { kind: 'random' }, limitMs }: CallPlan): Call {
    const scene = this.#scene;
    const hasId = isDirect || scene.chance(isSend ? 0.5 : 0.8);
    return this.#records.begin({
      kind: isSend ? 'send' : 'call',
      cell,
      id: id ?? (hasId ? `id${scene.nextId()}` : undefined),
      process: this.name,
      isDirect,
      task,
      limitMs: limitMs ?? this.#drawLimitMs(),
    });
  }

  #drawLimitMs(): number {
    const scene = this.#scene;
    const isImpatient = !this.#records.isCalm && scene.chance(scene.impatience);
    return isImpatient ? 1 + scene.random.below(scene.pick([5, 30, 500])) : TIMEOUT_MS;
  }

  /** Resolves when the call or the process has ended. */
  async call(cell: string, plan: CallPlan = {}): Promise<Call> {
    const call = this.#begin(cell, plan);
    await Promise.race([this.#send(call), this.ended]);
    return call;
  }

  async #send(call: Call): Promise<void> {
    const [scene, { runs }] = [this.#scene, this.#records];
    const { kind, cell, id, isDirect, start, startMs, limitMs } = call;
    const isImpatient = limitMs < TIMEOUT_MS;
    const limit = isImpatient && scene.chance(0.5) ? { signal: this.#abortAfter(limitMs) } : { timeoutMs: limitMs };
    scene.trace?.(
      `${this.name} starts ${kind} ${start}: ${cell} ${id}, ${isDirect ? 'direct' : 'stored'}, ${limitMs} ms`,
    );
    this.pending++;
    try {
      const target = kind === 'send' ? this.service.send(cell) : this.service.at(cell);
      const result = isDirect
        ? this.worker?.handle(cell, 'act', inputOf(start), { ...limit, id: id as string })
        : target.act(inputOf(start), { ...limit, ...(id !== undefined && { id }) });
      call.run = runs.get((await result) as number);
      call.outcome = 'returned';
      this.#hasReadFormat ||= !isDirect;
      scene.expect(kind === 'send' || call.run !== undefined, `call ${start} has returned what no method has`);
      scene.operations++;
    } catch (error) {
      scene.trace?.(`call ${start} fails: ${error}`);
      call.error = error;
      if (error instanceof MethodError) call.run = runs.get(error.code as number);
      if (deniesEffect(error)) call.outcome = 'no effect';
      scene.expect(this.#hasReason(call, error, isImpatient), `call ${start} has failed without a reason: ${error}`);
    }
    this.pending--;
    call.end = scene.nextId();
    call.endMs = scene.nowMs;
    scene.trace?.(`call ${start} ends: ${call.outcome}, run ${call.run?.number}`);
    const isInTime = scene.nowMs <= startMs + limitMs + OVERDUE_MS_MAX || this.machine.interruptedMs >= startMs;
    scene.expect(isInTime, `call ${start} took ${scene.nowMs - startMs} ms, with a limit of ${limitMs} ms`);
  }

  #abortAfter(ms: number): AbortSignal {
    const abort = new AbortController();
    void this.sleep(ms).then(() => abort.abort());
    return abort.signal;
  }

  #hasReason(call: Call, error: unknown, isImpatient: boolean): boolean {
    const { kind, run, isDirect, outcome } = call;
    const { hasFaults } = this.#scene;
    if (error instanceof MethodError && error.code === CRASHES_OWNER) return hasFaults;
    if (!(error instanceof RpcError)) return run !== undefined;
    // A client that has never logged in does not wait for other credentials.
    if (errors.authFailed.is(error)) return this.#startedMs <= this.#scene.passwordChangedMs;
    if (error.code === Code.resourceExhausted) return this.#records.mayBeFull;
    if (error.code === Code.notFound || error.code === Code.invalidArgument)
      return this.#records.calls.values().some((other) => other.task.kind === 'refused' && hasSameId(other, call));
    // Only a stored call can be withdrawn. A chosen ID cannot be looked up until the process has read the service's format.
    const mayLackFormat = call.id !== undefined && isImpatient && !this.#hasReadFormat;
    if (outcome === 'unknown' && kind === 'call' && !isDirect && !hasFaults && !mayLackFormat) return false;
    if (error.code === Code.canceled) return isImpatient;
    if (error.code === Code.deadlineExceeded) return isImpatient || hasFaults;
    if (error.code === Code.unavailable) return isDirect || hasFaults;
    // The method has timed out, or has had too many conflicts.
    return error.code === Code.aborted;
  }
}
