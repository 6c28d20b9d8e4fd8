// One acquisition of a cell: it follows the cell's keys, and commits the waiting calls until the cell moves.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { serviceErrors } from '../../../errors/service.js';
import { Code, clientErrors, isQuotaFull, type RpcError } from '../../../errors.js';
import { nameOf } from '../../base/bytes.js';
import { waitForShared, whenAborted } from '../../base/cancellation.js';
import { WRITES_PER_TXN_MAX } from '../../base/limits.js';
import { backoffMs, hadNoEffect, isTransient, pause } from '../../base/timing.js';
import { op } from '../../kv/txn.js';
import { type CacheChange, NearCache } from '../../watch/near-cache.js';
import type { OwnedResource, UpcomingResource } from '../ownership/owned.js';
import { backOff } from '../shared/back-off.js';
import { Batch, type Call, keyOf, type Serving } from './batch.js';
import { Memory } from './memory.js';
import { type CellKeys, encodeError, isFailure, keysOf, RESULT_SECONDS, type Request } from './protocol.js';

const BACKLOG_CALLS_MAX = 10_000;
/** A call fails after this many commits of its own. The first refusal may be due to the lease of its result. */
const CONFLICTS_MAX = 20;
const REFUSALS_MAX = 2;
const CONFLICT_PAUSE_MS_MAX = 50;
/** The lease of a commit's results ends within this time, and the commit cannot be applied without it. */
const DOUBT_MS = 2 * RESULT_SECONDS * 1_000;

export class Cell {
  readonly #serving: Serving;
  readonly #cache: NearCache;
  /** Invariant: with `#changes` applied, it has the keys of `#cache`. */
  readonly #memory: Memory;
  readonly #changes: (readonly CacheChange[])[] = [];
  readonly #stored = new WeakMap<KeyValue, Call>();
  /** The calls of `handle`, each with the function that rejects it. */
  readonly #direct = new Map<Call, (error: RpcError) => void>();
  #isDirectFirst = false;
  /**
   * Set from a commit that has met an expired call until no call waits. The oldest calls are then about to expire, and each
   * that does makes its whole commit conflict.
   */
  #isNewestFirst = false;
  #callsMax = WRITES_PER_TXN_MAX;
  /** Failed commits since the last successful one. */
  #failures = 0;
  /** Until then, a commit with an unknown outcome may still be applied. */
  #doubtUntilMs = Number.NEGATIVE_INFINITY;
  #onChange = (): void => this.#refresh();

  private constructor(serving: Serving, keys: CellKeys, cache: NearCache) {
    this.#serving = serving;
    this.#cache = cache;
    this.#memory = new Memory(keys, cache.values(), cache.revision);
    cache.onChange((changes) => {
      this.#changes.push(changes);
      this.#onChange();
    });
    whenAborted(cache.signal, () => this.#onChange());
  }

  static async load(serving: Serving, { id, signal }: UpcomingResource): Promise<Cell> {
    const { connection, kv, watches, layout, report: onError } = serving;
    const keys = keysOf(layout, id);
    return new Cell(serving, keys, await NearCache.open(connection, kv, watches, keys.owner, { signal, onError }));
  }

  /** Runs a call that has not come through the store, and resolves to its stored result. */
  async handle(request: Request): Promise<Uint8Array> {
    const { cell } = this.#memory.keys;
    if (this.#direct.size >= BACKLOG_CALLS_MAX) throw serviceErrors.backlogFull(cell, BACKLOG_CALLS_MAX);
    let call!: Call;
    const result = new Promise<Uint8Array>((resolve, reject) => {
      call = { name: Buffer.from(request.name), json: request.json, resolve };
      this.#direct.set(call, reject);
    });
    this.#onChange();
    try {
      return await waitForShared(this.#serving.connection.environment, result, request, 'the call has timed out');
    } catch (error) {
      this.#direct.delete(call);
      const { code } = error as RpcError;
      throw call.hasRun ? serviceErrors.outcomeUnknown(code, cell, request.id) : serviceErrors.notRun(code, cell);
    }
  }

  async serve(resource: OwnedResource): Promise<void> {
    this.#onChange = () => {};
    try {
      // The event of the owner key follows all writes of earlier owners.
      await this.#cache.delivered(resource.token);
      while (!this.#cache.signal.aborted) {
        this.#refresh();
        if (this.#memory.calls.size + this.#direct.size > 0) await this.#commit(resource);
        else await new Promise<void>((resolve) => (this.#onChange = resolve));
      }
    } finally {
      for (const reject of this.#direct.values()) reject(serviceErrors.notOwner(resource.id));
    }
  }

  #refresh(): void {
    this.#memory.apply(this.#changes.splice(0).flat(), this.#cache.revision);
    if (this.#memory.calls.size === 0) this.#isNewestFirst = false;
  }

  /**
   * The two kinds of call take turns at coming first, so that neither starves the other. A turn ends when a commit succeeds, or
   * fails with a single call. If every failure ended it, the other kind's successes would undo the narrowing.
   */
  *#waiting(): Generator<Call> {
    const { keys, calls } = this.#memory;
    if (this.#isDirectFirst) yield* this.#direct.keys();
    let excess = calls.size - BACKLOG_CALLS_MAX;
    for (const kv of this.#isNewestFirst ? [...calls.values()].reverse() : calls.values()) {
      const call = this.#stored.get(kv) ?? { name: kv.key.subarray(Buffer.byteLength(keys.calls)), json: kv.value };
      this.#stored.set(kv, call);
      if (excess-- > 0) call.failure = serviceErrors.backlogFull(keys.cell, BACKLOG_CALLS_MAX);
      yield call;
    }
    if (!this.#isDirectFirst) yield* this.#direct.keys();
  }

  async #commit(resource: OwnedResource): Promise<void> {
    const batch = new Batch(this.#serving, this.#memory, resource);
    let revision: number | undefined;
    try {
      revision = await batch.commit(this.#waiting(), this.#callsMax);
      if (revision === undefined) return await this.#afterConflict(batch.calls);
    } catch (error) {
      // Without narrowing, each next commit could take in a new call whose part fails.
      if (batch.hasFailedPart) return this.#narrow(batch.calls);
      return this.#afterError(batch.calls, error, resource);
    }
    for (const [i, call] of batch.calls.entries()) {
      this.#direct.delete(call);
      call.resolve?.(batch.results[i] as Uint8Array);
    }
    resource.countLoad(batch.calls.length);
    this.#failures = 0;
    this.#callsMax = Math.min(WRITES_PER_TXN_MAX, this.#callsMax * 2);
    this.#isDirectFirst = !this.#isDirectFirst;
    await this.#cache.delivered(revision);
  }

  /** The cause may be a commit of these calls whose outcome was unknown, so their results are read too. */
  async #afterConflict(calls: readonly Call[]): Promise<void> {
    const [{ kv, connection }, { signal }] = [this.#serving, this.#cache];
    const { environment } = connection;
    if (this.#failures++ > 0) {
      this.#isolate(calls, CONFLICTS_MAX, clientErrors.tooManyConflicts(CONFLICTS_MAX));
      await pause(environment, backoffMs(environment, this.#failures - 2, 1, CONFLICT_PAUSE_MS_MAX), signal);
    }
    const reads = calls.map((call) => op.get(keyOf(this.#memory.keys.results, call)));
    const { responses, header } = await kv
      .txn()
      .do(...reads)
      .commit({ signal });
    for (const [i, call] of calls.entries()) call.earlier = responses[i]?.responseRange?.kvs[0];
    await this.#cache.caughtUp(header?.revision ?? 0);
    const isGone = (call: Call): boolean => this.#cache.get(keyOf(this.#memory.keys.calls, call)) === undefined;
    this.#isNewestFirst ||= calls.some((call) => call.resolve === undefined && isGone(call));
  }

  /** Whatever the outcome was, the next commit succeeds only for calls that still have no result. */
  async #afterError(calls: readonly Call[], error: unknown, resource: OwnedResource): Promise<void> {
    const { expiry, report, connection } = this.#serving;
    if (resource.signal.aborted && (error === resource.signal.reason || (error as RpcError)?.code === Code.canceled))
      return;
    expiry.recoversFrom(error);
    if (!hadNoEffect(error)) this.#doubtUntilMs = connection.environment.nowMs() + DOUBT_MS;
    if (isQuotaFull(error) && (await this.#refusesDirectCall(calls, error))) return;
    // If not even an error can be stored, no call is the cause.
    const isGeneral =
      resource.signal.aborted || isTransient(error) || calls.every(({ failure }) => failure !== undefined);
    if (!isGeneral) return this.#isolate(calls, REFUSALS_MAX, error ?? 'the commit has failed');
    for (const call of calls) [call.failure, call.ranMs] = [undefined, 0];
    report(error);
    await backOff(connection, this.#failures++, resource.signal);
  }

  /** Ends a lone direct call without storing `refusal`, because such results would use up the reserve of the quota. */
  async #refusesDirectCall([call, ...others]: readonly Call[], refusal: unknown): Promise<boolean> {
    const [{ kv, connection }, { keys, calls }] = [this.#serving, this.#memory];
    if (call?.resolve === undefined || others.length > 0) return false;
    // Only a stored error stops a late commit, or a stored call with the same ID.
    if (connection.environment.nowMs() < this.#doubtUntilMs || calls.has(nameOf(keyOf(keys.calls, call)))) return false;
    try {
      call.earlier = await kv.get(keyOf(keys.results, call), { signal: this.#cache.signal });
    } catch {
      return false;
    }
    this.#narrow([call]);
    // The next commit confirms the result of a call that is repeated after its success.
    if (call.earlier !== undefined && !isFailure(call.earlier.value)) return true;
    this.#direct.delete(call);
    call.resolve(encodeError(refusal));
    return true;
  }

  /** Halves the next commit, until the call that makes it fail is alone. The other kind of call then comes first. */
  #narrow(calls: readonly Call[]): void {
    this.#callsMax = Math.ceil(calls.length / 2);
    if (calls.length === 1) this.#isDirectFirst = calls[0]?.resolve === undefined;
  }

  /** Narrows the next commit. A call that has failed alone `failuresMax` times gets `error` as its result. */
  #isolate(calls: readonly Call[], failuresMax: number, error: unknown): void {
    this.#narrow(calls);
    const [call] = calls;
    if (call === undefined || calls.length > 1) return;
    call.failedAlone = (call.failedAlone ?? 0) + 1;
    if (call.failedAlone >= failuresMax) call.failure ??= error;
  }
}
