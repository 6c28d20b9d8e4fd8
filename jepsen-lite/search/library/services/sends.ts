// Replays the sends and timers of one history. After each revision, the store must have exactly those that committed methods and
// processes have made, and that have not run, been replaced or been cancelled.

import assert from 'node:assert/strict';
import { INHERITING_OWNERS_MAX } from './crashes.js';
import type { EraChange } from './history-types.js';
import { type Input, startOf } from './inputs.js';
import { type KeyKind, markerOf, ownerKeyOf } from './keys.js';
import { type Call, hasSameId, type Records, type Run } from './records.js';

/** See docs/reference/services.md. */
const ATTEMPTS_MAX = 12;
const RETRY_MS_MIN = 500;
/** The sum of two times may be rounded. */
const ROUNDING_MS = 0.01;

const SEND_KINDS: readonly KeyKind[] = ['send', 'retry', 'timer', 'dead send', 'dead timer'];

/** Whether it is the change of a send, a timer or a dead letter. */
export const isSend = ({ meaning }: EraChange): boolean => meaning !== undefined && SEND_KINDS.includes(meaning.kind);

/** The stored value of a send or a timer. Its `dueMs` counts from 1970. */
export interface SendRecord {
  readonly input: Input;
  readonly dueMs?: number;
  readonly failures?: number;
  readonly error?: string;
}

export interface StoredSend {
  readonly key: string;
  readonly call: Call;
  readonly record: SendRecord;
  readonly isDead: boolean;
  /** It has the key of 0.6.0. */
  readonly isOld: boolean;
}

export function storedSendOf({ calls }: Records, { key, value, meaning }: EraChange): StoredSend {
  const record: SendRecord = JSON.parse(value as string);
  const call = calls.get(startOf(record.input));
  assert(call !== undefined && meaning !== undefined, `nobody has sent ${key}`);
  const kind = meaning.kind.endsWith('timer') ? 'timer' : 'send';
  const isInPlace = kind === call.kind && meaning.cell === call.cell && meaning.name === (call.id ?? call.name);
  assert(isInPlace, `${titleOf(call)} is stored under ${key}`);
  return { key, call, record, isDead: meaning.kind.startsWith('dead'), isOld: meaning.isOld === true };
}

interface Revision {
  readonly revision: number;
  readonly changes: readonly EraChange[];
  /** In their order. */
  readonly runs: readonly { readonly run: Run; readonly hasThrown: boolean }[];
  /** Whether the ID of a call has a result that is no error, at the end of the revision. */
  hasSucceeded(call: Call): boolean;
}

const titleOf = ({ kind, start, cell }: Call): string => `${kind} ${start} of ${cell}`;

/** Whether `earlier` must run before the send `call`, unless it fails: both are from one cell, or from a process that has awaited it. */
function isAhead(earlier: Call, call: Call): boolean {
  if (earlier.kind !== 'send' || earlier.cell !== call.cell) return false;
  if (call.parent !== undefined)
    return earlier.parent?.call.cell === call.parent.call.cell && earlier.start < call.start;
  return earlier.process === call.process && earlier.outcome === 'returned' && earlier.end < call.start;
}

function checkMove(old: StoredSend, moved: StoredSend): void {
  const stateOf = ({ isDead, record }: StoredSend) => [isDead, record.failures, isDead ? undefined : record.dueMs];
  assert.deepEqual(stateOf(moved), stateOf(old), `the migration has changed ${titleOf(old.call)}`);
}

export class SendReplay {
  /** The model: what the store must have. */
  waiting = new Set<Call>();
  readonly #records: Records;
  readonly #stored = new Map<string, StoredSend>();
  readonly #markers = new Set<string>();
  /** The latest form of each call that has ever been stored. */
  readonly #latest = new Map<Call, StoredSend>();
  /** The calls of any kind that have taken effect. */
  readonly #effective = new Set<Call>();
  /** The latest run of each call that has thrown and been committed. */
  readonly #lastFailure = new Map<Call, Run>();
  /** How many owners of its lane have ended while each call has waited. */
  readonly #endedOwners = new Map<Call, number>();

  constructor(records: Records) {
    this.#records = records;
  }

  apply({ revision, changes, runs, hasSucceeded }: Revision): void {
    for (const change of changes) this.#countEndedOwner(change);
    if (runs.length === 0 && !changes.some((change) => isSend(change) || change.meaning?.kind === 'marker')) return;
    const gaveUpBefore = new Set(this.waiting.values().filter((call) => this.#latest.get(call)?.isDead));
    const storedBefore = new Set(this.#stored.values().map(({ call }) => call));
    for (const change of changes) this.#follow(change, storedBefore);
    // A send whose ID has succeeded ends without a run.
    const isSkipped = (call: Call): boolean =>
      call.id !== undefined && hasSucceeded(call) && !runs.some(({ run }) => run.call === call);
    for (const { run, hasThrown } of runs) {
      if (run.call.kind !== 'call') this.#checkTurn(run, isSkipped);
      assert(!gaveUpBefore.has(run.call), `${titleOf(run.call)} has run after it had failed for good`);
      this.#replay(run, hasThrown, gaveUpBefore);
    }
    const stored = new Set(Array.from(this.#stored.values(), ({ call }) => call));
    assert(stored.size === this.#stored.size, `revision ${revision} has one send or timer under two keys`);
    this.#checkMarkers(revision);
    for (const call of stored)
      assert(
        this.waiting.has(call),
        `revision ${revision} has ${titleOf(call)}, which has ended, or whose method has not committed`,
      );
    for (const call of this.waiting) {
      if (stored.has(call)) continue;
      // An old caller does not see the markers, so its send may repeat a new one.
      const isRepeated = this.#latest.get(call)?.isOld && stored.values().some((other) => hasSameId(other, call));
      const isNeedless =
        isRepeated || (call.id !== undefined && hasSucceeded(call)) || this.#records.discarded.has(call);
      assert(isNeedless, `revision ${revision} has lost ${titleOf(call)}`);
      this.waiting.delete(call);
    }
  }

  #countEndedOwner({ key, value }: EraChange): void {
    for (const call of value === undefined && key.endsWith('/owner') ? this.waiting : [])
      if (key === ownerKeyOf(call.cell)) this.#endedOwners.set(call, (this.#endedOwners.get(call) ?? 0) + 1);
  }

  /** Follows one change of the store. */
  #follow(change: EraChange, storedBefore: ReadonlySet<Call>): void {
    const { key, value, revision, meaning } = change;
    if (meaning?.kind === 'marker') this.#markers[value === undefined ? 'delete' : 'add'](key);
    if (!isSend(change)) return;
    if (value === undefined) return void this.#stored.delete(key);
    const send = storedSendOf(this.#records, change);
    const { call } = send;
    const previous = this.#latest.get(call);
    if (previous !== undefined) {
      assert(storedBefore.has(call), `revision ${revision} stores ${titleOf(call)} for the second time`);
      if (previous.isOld) checkMove(previous, send);
      else this.#checkRewrite(previous, send);
    } else if (call.parent === undefined) this.waiting.add(call);
    this.#stored.set(key, send);
    this.#latest.set(call, send);
  }

  /** A send or a timer is rewritten only to count a failure. It is given up only after its attempts, or for ending its owners. */
  #checkRewrite(previous: StoredSend, { call, isDead, record: { failures = 0, error } }: StoredSend): void {
    if (previous.isDead) {
      const isRequeued = this.#records.requeued.has(call) && !isDead && failures === 0;
      return assert(isRequeued, `${titleOf(call)} was rewritten after it had failed for good`);
    }
    assert.equal(failures, (previous.record.failures ?? 0) + 1, `${titleOf(call)} miscounts its failures`);
    const isBlamed = error?.includes('keep ending') && (this.#endedOwners.get(call) ?? 0) >= INHERITING_OWNERS_MAX;
    assert(!isDead || isBlamed || failures >= ATTEMPTS_MAX, `${titleOf(call)} is not retried after: ${error}`);
  }

  /** Exactly the stored sends with a chosen ID have a marker, and no two share one. */
  #checkMarkers(revision: number): void {
    const marked = [...this.#stored.values()].filter(({ call, isOld }) => call.id !== undefined && !isOld);
    const expected = marked.map(({ call }) => markerOf(call.cell, call.id as string)).sort();
    const actual = [...this.#markers].sort();
    assert(`${actual}` === `${expected}`, `revision ${revision} has the markers [${actual}] instead of [${expected}]`);
  }

  #replay(run: Run, hasThrown: boolean, gaveUpBefore: ReadonlySet<Call>): void {
    const { call } = run;
    const waiting = new Set(this.waiting);
    waiting.delete(call);
    const timerOf = (name: string | undefined): Call | undefined =>
      [...waiting].find((one) => one.kind === 'timer' && one.cell === call.cell && one.name === name);
    for (const step of run.steps) {
      if (step.kind === 'send') {
        const sent = this.#records.calls.get(step.value) as Call;
        if (sent.kind === 'timer') waiting.delete(timerOf(sent.name) as Call);
        waiting.add(sent);
      } else if (step.kind === 'cancel') waiting.delete(timerOf(step.name) as Call);
      else if (step.kind === 'has') {
        const timer = timerOf(step.name);
        const isSet = timer !== undefined && !gaveUpBefore.has(timer);
        // This commit may give the timer up before the run, or after it.
        const isUncertain = isSet && this.#latest.get(timer)?.isDead === true;
        assert(
          isUncertain || step.isSet === isSet,
          `run ${run.number} was told that ${step.name} is set: ${step.isSet}`,
        );
      }
    }
    if (hasThrown) return void this.#lastFailure.set(call, run);
    this.waiting = waiting;
    this.#effective.add(call);
  }

  /** Checks that a send or a timer may run now. */
  #checkTurn({ call, number, startMs }: Run, isSkipped: (other: Call) => boolean): void {
    const what = `${titleOf(call)} has run as ${number}`;
    assert(this.waiting.has(call), `${what}, but it had already run, been replaced or cancelled, or never been stored`);
    const earlyMs = (call.dueMs ?? 0) - startMs;
    assert(earlyMs < ROUNDING_MS, `${what}, ${earlyMs} ms early`);
    const pauseMs = startMs - (this.#lastFailure.get(call)?.startMs ?? Number.NEGATIVE_INFINITY);
    assert(pauseMs >= RETRY_MS_MIN, `${what}, only ${pauseMs} ms after its failure`);
    if (call.kind !== 'send') return;
    const isInLine = (other: Call): boolean =>
      this.#latest.get(other)?.record.failures === undefined && !this.#records.requeued.has(other) && !isSkipped(other);
    const passed = this.waiting.values().find((other) => isAhead(other, call) && isInLine(other));
    assert(passed === undefined, `${what}, before send ${passed?.start} from the same source, which has not failed`);
  }

  /** Checks what the processes were told about their sends, at the end of the history after `era` restores. */
  checkAcknowledgements(era: number): void {
    const kept = [...this.#effective, ...this.waiting, ...this.#records.discarded];
    for (const call of this.#records.calls.values()) {
      if (call.kind !== 'send' || call.era !== era || this.#records.spansRestore(call)) continue;
      if (call.outcome === 'returned')
        assert(
          kept.some((other) => hasSameId(other, call)),
          `${titleOf(call)} was acknowledged, but has neither run nor waits`,
        );
      if (call.outcome === 'no effect')
        assert(!this.#latest.has(call), `${titleOf(call)} was stored, although it was told: ${call.error}`);
    }
  }
}
