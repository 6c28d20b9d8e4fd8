// Keeps a call that crashes its process from crashing one owner of its cell after another.
//
// An owner counts an attempt in the store before it runs a call that it has inherited. The first such attempt runs with a few
// other calls, because most owners end for other reasons. After that the call is a suspect: it runs alone in its cell, and must
// pass shared/suspect-gate.ts. If that owner ends too, the call fails.
//
// The counts never decide whether a call has taken effect. Only its result does.

import { SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { waitForShared } from '../../../base/cancellation.js';
import type { ClientEnvironment } from '../../../base/environment.js';
import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import { hadNoEffect, isTransient } from '../../../base/timing.js';
import type { CallOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import { SuspectGate } from '../../shared/suspect-gate.js';
import type { Entry } from '../stored/entry.js';
import type { CellKeys } from '../stored/keys.js';
import { objectOf, RESULT_SECONDS } from '../stored/results.js';
import { type LaneAccess, resultLease } from '../worker/serving.js';
import type { Call } from './call.js';

/** A call fails when this many owners have ended during their counted attempts. */
const ATTEMPTS_MAX = 2;
/** The previous owner has run at most one batch of the cell's calls without committing it. */
const INHERITED_CALLS_MAX = WRITES_PER_TXN_MAX;
/** Those are counted in steps that double up to this, because each counted call is a suspect after another crash. */
const STEP_CALLS_MAX = 4;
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

/**
 * `METHOD/ID`. A caller may have withdrawn a crashing call, and repeated it, before the next owner starts. The name of a timer is
 * used again and again, so each version of a timer or a send has a count of its own.
 */
const entryOf = ({ kind, name, source }: Call): string =>
  kind === 'call' || source.kind === 'direct' ? name : `/${source.entry.modRevision}/${name}`;

export class CrashGuard {
  readonly #lane: LaneAccess;
  readonly #keys: CellKeys;
  /** The attempts of earlier owners, by `entryOf`, without the calls that have since been completed. */
  readonly #earlier: Map<string, number>;
  /** The calls whose attempt by this owner is counted, by `entryOf`. */
  #counted: readonly string[] = [];
  #inherited = 0;
  /** The store may have the count of a call that has ended without success, or that has not run at all. */
  #hasStaleCount = false;
  /** That of the attempts key, as last seen. Each write compares it, so a delayed write cannot undo a newer one. */
  #revision: number;

  /** `stored` is the cell's attempts key. */
  constructor(lane: LaneAccess, keys: CellKeys, stored: Entry | undefined) {
    this.#lane = lane;
    this.#keys = keys;
    this.#revision = stored?.modRevision ?? 0;
    const counts = Object.entries((stored && objectOf<Record<string, number>>(stored.value)) ?? {});
    this.#earlier = new Map(counts.filter(([, attempts]) => Number.isSafeInteger(attempts)));
  }

  get #environment(): ClientEnvironment {
    return this.#lane.serving.connection.environment;
  }

  #isInherited({ source, arrival, dueMs = 0 }: Call): boolean {
    const { resource, began } = this.#lane;
    if (source.kind === 'direct') return arrival.atMs < began.atMs + DIRECT_CALLS_INHERITED_MS;
    return arrival.revision < resource.token && dueMs <= began.wallMs;
  }

  standingOf(call: Call): Standing {
    if (this.#counted.length > 0 && this.#counted.includes(entryOf(call))) return 'admitted';
    if (this.#earlier.size > 0) {
      if (this.#environment.nowMs() - this.#lane.began.atMs >= REMEMBERED_MS) this.#earlier.clear();
      const attempts = this.#earlier.get(entryOf(call)) ?? 0;
      if (attempts > 0) return attempts >= ATTEMPTS_MAX ? 'crashing' : 'suspect';
    }
    return this.#inherited < INHERITED_CALLS_MAX && this.#isInherited(call) ? 'inherited' : 'admitted';
  }

  /** Counts the first attempts of the inherited ones at the beginning of `calls`. */
  async count(calls: Iterable<Call>): Promise<void> {
    const step = Math.min(STEP_CALLS_MAX, this.#inherited + 1);
    const inherited: Call[] = [];
    for (const call of calls) {
      if (inherited.length === step || this.standingOf(call) !== 'inherited') break;
      inherited.push(call);
    }
    await this.#count(inherited);
    this.#inherited += inherited.length;
  }

  /** Counts the attempt of a suspect, and calls `commit`, while the process runs no other suspect. */
  runAlone<T>(suspect: Call, commit: () => Promise<T>): Promise<T> {
    const run = async (): Promise<T> => {
      await this.#count([suspect]);
      return commit();
    };
    const { watch, places } = this.#lane;
    // The suspects may have all places of the lane.
    const takePlaceBack = places.lend();
    return SuspectGate.of(this.#environment).runCall(watch.signal, run).finally(takePlaceBack);
  }

  /** The process has survived the suspect, so a later owner must not hold this attempt against its ID. It never rejects. */
  async acquit(suspect: Call): Promise<void> {
    this.#earlier.delete(entryOf(suspect));
    await this.#store(this.#counted, { timeoutMs: CORRECTION_MS }).catch(() => {});
  }

  onEnded(call: Call): void {
    if (this.#counted.length === 0 || !this.#counted.includes(entryOf(call))) return;
    this.#counted = this.#counted.filter((entry) => entry !== entryOf(call));
    this.#hasStaleCount ||= call.answer === undefined || call.answer.error !== undefined;
  }

  get hasCounts(): boolean {
    return this.#hasStaleCount || this.#counted.length > 0;
  }

  /** Takes back the attempts of this owner, which has not crashed. It never rejects. */
  async release(): Promise<void> {
    this.#counted = [];
    this.#hasStaleCount = false;
    await this.#store([], { timeoutMs: CORRECTION_MS }).catch(() => {});
  }

  async #count(calls: readonly Call[]): Promise<void> {
    const { serving, watch } = this.#lane;
    const counted = calls.map(entryOf);
    try {
      await this.#store(counted, { signal: watch.signal });
    } catch (error) {
      this.#hasStaleCount ||= !hadNoEffect(error);
      // A store that refuses the counts must not stop calls that it would accept.
      if (watch.signal.aborted || isTransient(error) || serving.expiry.recoversFrom(error)) throw error;
    }
    this.#counted = counted;
  }

  async #store(counted: readonly string[], options: CallOptions): Promise<void> {
    // The calls that do not wait may still be repeated. Those with the most attempts matter most.
    const counts = new Map([...this.#earlier].sort(([, a], [, b]) => b - a).slice(0, WRITES_PER_TXN_MAX));
    for (const entry of counted) counts.set(entry, (this.#earlier.get(entry) ?? 0) + 1);
    const lease = await waitForShared(
      this.#environment,
      resultLease(this.#lane.serving),
      options,
      'no lease was granted',
    );
    await this.#write(JSON.stringify(Object.fromEntries(counts)), lease, options);
  }

  async #write(counts: string, lease: bigint, options: CallOptions): Promise<void> {
    const { attempts: key, cell, lane } = this.#keys;
    const expected = this.#revision;
    const txn = {
      compare: [...this.#lane.guards, when.modRevision(key, '=', expected)],
      success: [op.put(key, counts, { lease }), op.get(key, { keysOnly: true })],
      failure: [op.get(key, { keysOnly: true })],
      reserve: SpaceReserve.FULL_RESERVE,
    };
    const { succeeded, responses } = await this.#lane.serving.commits.sendWithin(lane, txn, options);
    this.#revision = responses.at(-1)?.responseRange?.kvs[0]?.modRevision ?? 0;
    if (succeeded) return;
    // A worker that has not yet learned of its loss would run the calls without a count.
    if (this.#revision === expected) throw serviceErrors.notOwner(cell);
    // The key has expired, or an unanswered write was applied.
    await this.#write(counts, lease, options);
  }
}
