// Keeps a call that crashes its process from crashing one owner of its cell after another.
//
// An owner counts an attempt in the store before it runs a call that it has inherited. The first such attempt runs with the
// other calls, because most owners end for other reasons. After that the call is a suspect: it runs alone in its cell, and a
// process runs one suspect at a time. If that owner ends too, the call fails.
//
// The counts never decide whether a call has taken effect. Only its result does.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { waitForShared } from '../../../base/cancellation.js';
import type { ClientEnvironment } from '../../../base/environment.js';
import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import { Serial } from '../../../base/serial.js';
import { hadNoEffect, isTransient } from '../../../base/timing.js';
import type { CallOptions } from '../../../connection/options.js';
import { op, Txn, when } from '../../../kv/txn.js';
import type { OwnedResource } from '../../ownership/owned.js';
import type { Call } from './call.js';
import { type CellKeys, objectOf, RESULT_SECONDS } from '../stored/results.js';
import { resultLease, type Serving } from '../worker/serving.js';

/** A call fails when this many owners have ended during their counted attempts. */
const ATTEMPTS_MAX = 2;
/** A router repeats a direct call as soon as the cell has a new owner. Those that arrive this early count as inherited. */
const DIRECT_CALLS_INHERITED_MS = 3_000;
/** How long an owner may wait to take back a count. */
const CORRECTION_MS = 1_000;
/** An owner forgets the counts after this long, so that an ID can be used again once its method is fixed. */
const REMEMBERED_MS = RESULT_SECONDS * 1_000;

/**
 * - `admitted`: it may run with other calls.
 * - `inherited`: it needs `count` first.
 * - `suspect`: it needs `runAlone`.
 * - `crashing`: it must fail without a run.
 */
export type Standing = 'admitted' | 'inherited' | 'suspect' | 'crashing';

/** The clients of a process share one environment. */
const suspectsByProcess = new WeakMap<ClientEnvironment, Serial>();

/**
 * `METHOD/ID`. A caller may have withdrawn a crashing call, and repeated it, before the next owner starts. The name of a timer is
 * used again and again, so each version of a timer or a send has a count of its own.
 */
const entryOf = ({ name, send }: Call): string =>
  send === undefined ? name.toString() : `/${send.kv.modRevision}/${name.toString()}`;

export class CrashGuard {
  readonly #serving: Serving;
  readonly #keys: CellKeys;
  readonly #resource: OwnedResource;
  readonly #waiting: ReadonlySet<Call>;
  readonly #beganMs: number;
  /** The attempts of earlier owners, by `entryOf`, without the calls that have since been completed. */
  readonly #earlier: Map<string, number>;
  /** The calls whose attempt by this owner is counted. */
  readonly #counted = new WeakSet<Call>();
  /** The store may have the count of a call that has ended without success, or that has not run at all. */
  #hasStaleCount = false;
  /** That of the attempts key, as last seen. Each write compares it, so a delayed write cannot undo a newer one. */
  #revision: number;

  /** `stored` is the cell's attempts key. `waiting` must stay up to date. */
  constructor(
    serving: Serving,
    keys: CellKeys,
    resource: OwnedResource,
    stored: KeyValue | undefined,
    waiting: ReadonlySet<Call>,
  ) {
    this.#serving = serving;
    this.#keys = keys;
    this.#resource = resource;
    this.#waiting = waiting;
    this.#beganMs = serving.connection.environment.nowMs();
    this.#revision = stored?.modRevision ?? 0;
    const counts = Object.entries((stored && objectOf<Record<string, number>>(stored.value)) ?? {});
    this.#earlier = new Map(counts.filter(([, attempts]) => Number.isSafeInteger(attempts)));
  }

  get #ageMs(): number {
    return this.#serving.connection.environment.nowMs() - this.#beganMs;
  }

  #attemptsOf(call: Call): number {
    return this.#earlier.size === 0 ? 0 : (this.#earlier.get(entryOf(call)) ?? 0);
  }

  #isInherited({ origin, arrivedMs }: Call): boolean {
    if (origin.kind === 'stored') return origin.createRevision < this.#resource.token;
    if (origin.kind === 'sent') return origin.send.kv.modRevision < this.#resource.token;
    return arrivedMs < this.#beganMs + DIRECT_CALLS_INHERITED_MS;
  }

  standingOf(call: Call): Standing {
    if (this.#earlier.size > 0 && this.#ageMs >= REMEMBERED_MS) this.#earlier.clear();
    if (this.#counted.has(call)) return 'admitted';
    const attempts = this.#attemptsOf(call);
    if (attempts >= ATTEMPTS_MAX) return 'crashing';
    if (attempts > 0) return 'suspect';
    return this.#isInherited(call) ? 'inherited' : 'admitted';
  }

  /** Counts the first attempts of the inherited ones among `calls`, for as many as fit in a commit. */
  count(calls: Iterable<Call>): Promise<void> {
    const inherited: Call[] = [];
    for (const call of calls) {
      if (this.standingOf(call) === 'inherited') inherited.push(call);
      if (inherited.length === WRITES_PER_TXN_MAX) break;
    }
    return this.#count(inherited);
  }

  /** Counts the attempt of a suspect, and calls `commit`, while the process runs no other suspect. */
  async runAlone<T>(suspect: Call, commit: () => Promise<T>): Promise<T> {
    const { environment } = this.#serving.connection;
    const suspects = suspectsByProcess.get(environment) ?? new Serial(environment);
    suspectsByProcess.set(environment, suspects);
    return suspects.run({ signal: this.#resource.signal }, async () => {
      await this.#count([suspect]);
      return commit();
    });
  }

  /** The process has survived the suspect, so a later owner must not hold this attempt against its ID. It never rejects. */
  async acquit(suspect: Call): Promise<void> {
    this.#earlier.delete(entryOf(suspect));
    await this.#store((call) => this.#counted.has(call), { timeoutMs: CORRECTION_MS }).catch(() => {});
  }

  onEnded(call: Call): void {
    const hasSucceeded = call.answer !== undefined && call.answer.error === undefined;
    this.#hasStaleCount ||= !hasSucceeded && this.#counted.has(call);
  }

  /** Takes back the attempts of this owner, which has not crashed. It never rejects. */
  async release(): Promise<void> {
    const isAnyCounted = this.#hasStaleCount || [...this.#waiting].some((call) => this.#counted.has(call));
    if (isAnyCounted) await this.#store(() => false, { timeoutMs: CORRECTION_MS }).catch(() => {});
  }

  async #count(calls: readonly Call[]): Promise<void> {
    const added = new Set(calls);
    try {
      await this.#store((call) => added.has(call) || this.#counted.has(call), { signal: this.#resource.signal });
    } catch (error) {
      this.#hasStaleCount ||= !hadNoEffect(error);
      // A store that refuses the counts must not stop calls that it would accept.
      const mayPass = this.#resource.signal.aborted || isTransient(error) || this.#serving.expiry.recoversFrom(error);
      if (mayPass) throw error;
    }
    for (const call of calls) this.#counted.add(call);
  }

  async #store(isCounted: (call: Call) => boolean, options: CallOptions): Promise<void> {
    const { connection } = this.#serving;
    // The calls that do not wait may still be repeated. Those with the most attempts matter most.
    const absent = [...this.#earlier].sort(([, a], [, b]) => b - a).slice(0, WRITES_PER_TXN_MAX);
    const counts = new Map(absent);
    for (const call of this.#waiting) {
      const attempts = this.#attemptsOf(call) + Number(isCounted(call));
      if (attempts > 0 && attempts > (counts.get(entryOf(call)) ?? 0)) counts.set(entryOf(call), attempts);
    }
    const lease = await waitForShared(
      connection.environment,
      resultLease(this.#serving),
      options,
      'no lease was granted',
    );
    await this.#write(JSON.stringify(Object.fromEntries(counts)), lease, options);
  }

  async #write(counts: string, lease: bigint, options: CallOptions): Promise<void> {
    const { attempts: key, cell } = this.#keys;
    const expected = this.#revision;
    const { succeeded, responses } = await Txn.setReserve(this.#serving.kv.txn(), SpaceReserve.FULL_RESERVE)
      .if(this.#resource.guard(), when.modRevision(key, '=', expected))
      .do(op.put(key, counts, { lease }), op.get(key, { keysOnly: true }))
      .else(op.get(key, { keysOnly: true }))
      .commit(options);
    this.#revision = responses.at(-1)?.responseRange?.kvs[0]?.modRevision ?? 0;
    if (succeeded) return;
    // A worker that has not yet learned of its loss would run the calls without a count.
    if (this.#revision === expected) throw serviceErrors.notOwner(cell);
    // The key has expired, or an unanswered write was applied.
    await this.#write(counts, lease, options);
  }
}
