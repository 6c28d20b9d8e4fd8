// Writes what the workers and callers of 0.6.0 leave in the store, and records it like the work of a process. [compat:data]

import { KVService, type RequestOpInit, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { op, RpcError, when } from '../../../../../src/client/index.js';
import type { Stage } from '../episodes/stage.js';
import { inputOf } from '../inputs.js';
import { GROUP } from '../keys.js';
import { type Call, COINS, RESULT_MS } from '../records.js';
import { DISTANT_MS, TIMER_NAMES } from '../sending.js';
import { newKeyOf, OLD_PROCESS, type OldKey, textOfOldKey } from './old-keys.js';

const RANDOM = { kind: 'random' } as const;
/** The values are written in so many parts, which gives them ages that the order of their keys does not tell. */
const AGES = 3;
const ADDED_BY_CALL = JSON.stringify({ weight: 1, zone: '', addedByCall: true });
const RETRYING = { failures: 1, error: 'it has failed' };
const DEAD = { failures: 12, error: 'it has failed', failed: true };

export class OldRelease {
  readonly #stage: Stage;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Gives each cell values, a result, a waiting call, sends and timers. Resolves to the waiting calls. */
  async fill(): Promise<Call[]> {
    const { scene, records, timeline } = this.#stage;
    const { id: lease } = await timeline.client.lease.grant(RESULT_MS / 1_000 + 10);
    await this.#putValues(COINS.map((id) => ({ cell: scene.pick(records.cells), prefix: 'owner/state/coins/', id })));
    const waiting: Call[] = [];
    for (const cell of records.cells) {
      const items = records.ids.map((id): OldKey => ({ cell, prefix: 'owner/state/items/', id }));
      for (const ofOneAge of Map.groupBy(items, () => scene.random.below(AGES)).values())
        await this.#putValues(ofOneAge);
      await this.#putValues([{ cell, prefix: 'stored/archive/', id: scene.pick(records.ids) }]);
      await this.#putResult(cell, lease);
      for (let count = scene.pick([0, 1, 4]); count > 0; count--)
        await this.send(cell, scene.pick([{}, {}, DEAD, { ...RETRYING, dueMs: this.#wallMsIn(300) }]));
      for (const name of TIMER_NAMES) if (scene.chance(0.6)) await this.#putTimer(cell, name);
      if (scene.chance(0.5)) waiting.push(await this.#putCall(cell, lease));
    }
    return waiting;
  }

  /** Stores a send, and adds its cell to the group. `failure` has the fields that its failed attempts have added. */
  async send(cell: string, failure: object = {}): Promise<void> {
    const { scene } = this.#stage;
    // The order of the keys must not be that of the sends.
    const name = `old${scene.random.below(10)}-${scene.nextId()}`;
    const id = scene.chance(0.4) ? name : undefined;
    const call = this.#begin({ kind: 'send', cell, id, name });
    const record = { input: inputOf(call.start), order: 0, ...(id && { keepsResult: true }), ...failure };
    const resource = `${scene.namespace}${GROUP}/.group/resources/${cell}`;
    const addition = op.txn({ compare: [when.missing(resource)], success: [op.put(resource, ADDED_BY_CALL)] });
    try {
      await this.#commit(this.#put({ cell, prefix: 'owner/sends/act/', id: name }, record), addition);
      call.outcome = 'returned';
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
    }
    this.#end(call);
  }

  #putValues(keys: readonly OldKey[]): Promise<void> {
    const { scene, records } = this.#stage;
    const puts = keys.map((old) => {
      const value = scene.nextId();
      records.outsideWrites.push({ key: newKeyOf(old) as string, value });
      return this.#put(old, value);
    });
    return this.#commit(...puts);
  }

  /** Later calls may repeat its ID. */
  async #putResult(cell: string, lease: bigint): Promise<void> {
    const { scene, records } = this.#stage;
    const id = `old${scene.nextId()}`;
    const call = this.#begin({ kind: 'call', cell, id });
    const run = {
      number: scene.nextId(),
      call,
      worker: OLD_PROCESS,
      token: 0,
      era: 0,
      startMs: scene.nowMs,
      steps: [],
    };
    records.runs.set(run.number, run);
    await this.#commit(this.#put({ cell, prefix: 'results/act/', id }, { value: run.number }, lease));
    Object.assign(call, { run, outcome: 'returned' });
    this.#end(call);
  }

  async #putCall(cell: string, lease: bigint): Promise<Call> {
    const id = `old${this.#stage.scene.nextId()}`;
    const call = this.#begin({ kind: 'call', cell, id });
    await this.#commit(this.#put({ cell, prefix: 'owner/calls/act/', id }, { input: inputOf(call.start) }, lease));
    return call;
  }

  async #putTimer(cell: string, name: string): Promise<void> {
    const { scene } = this.#stage;
    const delayMs = scene.pick([0, 500, 3_000, DISTANT_MS]);
    const { start } = this.#begin({ kind: 'timer', cell, name, dueMs: scene.nowMs + delayMs });
    const failure = scene.pick([{}, {}, {}, RETRYING, DEAD]);
    const record = { method: 'act', input: start, dueMs: this.#wallMsIn(delayMs), order: 0, ...failure };
    await this.#commit(this.#put({ cell, prefix: 'owner/timers/', id: name }, record));
  }

  #wallMsIn(delayMs: number): number {
    const { scene } = this.#stage;
    return Math.ceil(scene.cluster.world.epochMs + scene.nowMs + delayMs);
  }

  #begin(call: Pick<Call, 'kind' | 'cell'> & Partial<Call>): Call {
    return this.#stage.records.begin({ task: RANDOM, process: OLD_PROCESS, ...call });
  }

  #end(call: Call): void {
    call.end = this.#stage.scene.nextId();
    call.endMs = this.#stage.scene.nowMs;
  }

  #put(old: OldKey, value: unknown, lease?: bigint): RequestOpInit {
    const key = this.#stage.scene.namespace + textOfOldKey(old);
    return op.put(key, JSON.stringify(value), lease === undefined ? {} : { lease });
  }

  async #commit(...success: RequestOpInit[]): Promise<void> {
    await this.#stage.timeline.client.call(KVService.txn, { success, reserve: SpaceReserve.HALF_RESERVE }, 'write');
  }
}
