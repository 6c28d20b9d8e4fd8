// One process that serves cells, calls them and writes their keys. It has a machine of its own, which can be paused or killed.

import { type CellWorker, type Client, Code, MethodError, RpcError } from '../../../../src/client/index.js';
import { sleep } from '../../../../src/runtime/sleep.js';
import type { SimNode } from '../../../runtime/sim-node.js';
import { simEnvironment } from '../../../sim/environment.js';
import { isClear, outcomeOf } from '../careless/errors.js';
import { type Loss, losingResponses } from '../careless/lost-responses.js';
import type { Scene } from '../scene.js';
import { defineService, METHOD_TIMEOUT_MS } from './method.js';
import { archiveOf, type Call, itemsOf, type Records } from './records.js';

const TIMEOUT_MS = 10_000;
/** A call may take a second beyond its deadline to learn its outcome. */
const OVERDUE_MS_MAX = 1_050;
/** Well within the five minutes for which a result is kept. */
const REPEATED_WITHIN_MS = 60_000;

export class Process {
  readonly name: string;
  readonly machine: SimNode;
  readonly sleep: (ms: number) => Promise<void>;
  worker: CellWorker | undefined;
  /** The number of calls in progress. */
  pending = 0;
  readonly #scene: Scene;
  readonly #records: Records;
  readonly #client: Client;
  readonly #service: ReturnType<typeof defineService>;

  constructor(scene: Scene, records: Records) {
    this.#scene = scene;
    this.#records = records;
    this.name = `p${scene.nextId()}`;
    this.machine = scene.cluster.machine(this.name);
    const runtime = this.machine.runtime();
    this.sleep = (ms) => sleep(runtime.timers, ms);
    const lossShare = scene.hasFaults ? scene.pick([0, 0.01, 0.05]) : 0;
    const drawLoss = (): Loss =>
      !records.isCalm && scene.chance(lossShare) ? scene.pick(['silence', 'broken']) : undefined;
    this.#client = scene.cluster.client(this.name, {
      environment: losingResponses(simEnvironment(runtime), drawLoss),
      retryWrites: scene.chance(0.5),
      pipelining: scene.chance(0.5),
      routing: scene.chance(0.5),
    });
    const keys = scene.namespace === '' ? this.#client : this.#client.namespace(scene.namespace);
    this.#service = defineService(scene, records, keys, this);
  }

  async serve(): Promise<void> {
    const scene = this.#scene;
    const options = {
      name: this.name,
      timeoutMs: METHOD_TIMEOUT_MS,
      // Few pauses outlast the default session.
      ...(scene.chance(0.5) && { session: () => this.#client.lease.session(2, { guarded: scene.chance(0.7) }) }),
      onError: (error: unknown) => {
        scene.trace?.(`${this.name} reports ${error}`);
        if (!isClear(error)) scene.report(error);
      },
    };
    do {
      await this.sleep(10);
      this.worker = await this.#service.serve(options).catch(this.#afterFault);
    } while (this.worker === undefined);
  }

  /** Hands over the cells, and joins again. */
  async rejoin(): Promise<void> {
    await this.worker?.close().catch(this.#afterFault);
    await this.serve();
  }

  readonly #afterFault = (error: unknown): undefined => {
    if (!(this.#scene.hasFaults && error instanceof RpcError)) throw error;
  };

  /** Makes a random call or write. */
  step(): Promise<unknown> {
    const [scene, { calls, cells }] = [this.#scene, this.#records];
    if (scene.chance(0.2)) return this.#write(scene.pick(cells));
    const recent = [...calls.values()].slice(-scene.pick([2, 40]));
    const repeatable = recent.filter(({ startMs }) => scene.nowMs - startMs < REPEATED_WITHIN_MS);
    const earlier = scene.chance(0.25) && repeatable.length > 0 ? scene.pick(repeatable) : undefined;
    const cell = earlier?.cell ?? scene.pick(cells);
    const isDirect = this.worker !== undefined && scene.chance(this.worker.owned.includes(cell) ? 0.7 : 0.03);
    return this.call(cell, isDirect, earlier?.id);
  }

  #write(cell: string): Promise<unknown> {
    const scene = this.#scene;
    const { items, archive } = this.#service.collections(cell);
    const [collection, prefix] = scene.chance(0.8) ? [items, itemsOf(cell)] : [archive, archiveOf(cell)];
    const [id, value] = [scene.pick(this.#records.ids), scene.chance(0.25) ? undefined : scene.nextId()];
    this.#records.outsideWrites.push({ key: prefix + id, value });
    return (value === undefined ? collection.delete(id) : collection.put(id, value)).catch(this.#afterFault);
  }

  async call(cell: string, isDirect: boolean, repeatedId?: string): Promise<Call> {
    const [scene, { calls, runs, era, isCalm }] = [this.#scene, this.#records];
    const [start, startMs] = [scene.nextId(), scene.nowMs];
    const id = repeatedId ?? `id${start}`;
    const call: Call = { cell, id, isDirect, start, end: Number.POSITIVE_INFINITY, startMs, era, outcome: 'unknown' };
    calls.set(start, call);
    const isImpatient = !isCalm && scene.chance(scene.impatience);
    const limitMs = isImpatient ? 1 + scene.random.below(scene.pick([5, 30, 500])) : TIMEOUT_MS;
    const options =
      isImpatient && scene.chance(0.5) ? { id, signal: this.#abortAfter(limitMs) } : { id, timeoutMs: limitMs };
    scene.trace?.(`${this.name} starts call ${start}: ${cell} ${id}, ${isDirect ? 'direct' : 'stored'}, ${limitMs} ms`);
    this.pending++;
    try {
      const result = isDirect
        ? this.worker?.handle(cell, 'act', start, options)
        : this.#service.at(cell).act(start, options);
      call.run = runs.get((await result) as number);
      call.outcome = 'returned';
      scene.expect(call.run !== undefined, `call ${start} has returned what no method has`);
      scene.operations++;
    } catch (error) {
      scene.trace?.(`call ${start} fails: ${error}`);
      if (error instanceof MethodError) call.run = runs.get(error.code as number);
      if (outcomeOf(error) === 'refused') call.outcome = 'no effect';
      scene.expect(this.#hasReason(call, error, isImpatient), `call ${start} has failed without a reason: ${error}`);
    }
    this.pending--;
    call.end = scene.nextId();
    scene.trace?.(`call ${start} ends: ${call.outcome}, run ${call.run?.number}`);
    const isInTime = scene.nowMs <= startMs + limitMs + OVERDUE_MS_MAX || this.machine.interruptedMs >= startMs;
    scene.expect(isInTime, `call ${start} took ${scene.nowMs - startMs} ms, with a limit of ${limitMs} ms`);
    return call;
  }

  #abortAfter(ms: number): AbortSignal {
    const abort = new AbortController();
    void this.sleep(ms).then(() => abort.abort());
    return abort.signal;
  }

  #hasReason({ run, isDirect, outcome }: Call, error: unknown, isImpatient: boolean): boolean {
    const { hasFaults } = this.#scene;
    if (!(error instanceof RpcError)) return run !== undefined;
    if (outcome === 'unknown' && !isDirect && !hasFaults) return false;
    if (error.code === Code.canceled) return isImpatient;
    if (error.code === Code.deadlineExceeded) return isImpatient || hasFaults;
    if (error.code === Code.unavailable) return isDirect || hasFaults;
    // The method has timed out, or has had too many conflicts.
    return error.code === Code.aborted;
  }
}
