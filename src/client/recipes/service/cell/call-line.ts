// The waiting calls of one cell, without its sends and timers: first come, first served.
//
// In an overloaded cell the oldest calls are about to be withdrawn, and each that is makes its whole commit fail. The owner
// knows no deadlines, because a caller may also cancel with a signal. It learns the age at which callers give up, and passes
// over the calls of about that age. A call whose caller is more patient outgrows that age, and then comes first again.

import type { Call, Ended } from './call.js';

export const WAITING_CALLS_MAX = 10_000;
/** The overload has ended when no caller has given up for this long, plus the margin. */
const RECOVERY_MS = 1_000;
/** A call needs this many times the duration of a commit, plus a constant, to be sure of its result. */
const MARGIN_COMMITS = 2;
const MARGIN_MS_MIN = 20;
/** One quick commit shortens the estimate only to this fraction. */
const COMMIT_MS_DECAY = 0.9;

/** The latest call that was withdrawn when it was its turn. A single one is not an overload. */
interface Withdrawal {
  readonly atMs: number;
  readonly ageMs: number;
  readonly isRepeated: boolean;
}

const passedOver = new WeakSet<Call>();

export class CallLine {
  /** The oldest first. */
  readonly #calls = new Set<Call>();
  /** The calls that arrived when `#calls` was full. They only wait for their error. */
  #excess: Set<Call> | undefined;
  /** By the `nameOf` their keys. Invariant: each is in `#calls` or in `#excess`. */
  readonly #stored = new Map<string, Call>();
  #withdrawal: Withdrawal | undefined;
  #commitMs = 0;
  /** Commits take turns, so that neither a flood of errors nor a full line starves the other. */
  #isExcessFirst = true;

  get size(): number {
    return this.#calls.size + (this.#excess?.size ?? 0);
  }

  get isFull(): boolean {
    return this.size >= WAITING_CALLS_MAX;
  }

  /** The calls that wait for a run, the oldest first. */
  get calls(): ReadonlySet<Call> {
    return this.#calls;
  }

  get all(): Call[] {
    return [...this.#calls, ...(this.#excess ?? [])];
  }

  isExcess(call: Call): boolean {
    return this.#excess?.has(call) === true;
  }

  /** The call whose key has this `nameOf`. */
  stored(name: string): Call | undefined {
    return this.#stored.get(name);
  }

  add(call: Call): void {
    if (call.source.kind !== 'direct') this.#stored.set(call.source.name, call);
    if (this.#calls.size < WAITING_CALLS_MAX) this.#calls.add(call);
    else this.#excess = (this.#excess ?? new Set<Call>()).add(call);
  }

  /** Returns false for a call that has already been removed. */
  remove(call: Call): boolean {
    if (!this.#calls.delete(call) && this.#excess?.delete(call) !== true) return false;
    if (call.source.kind !== 'direct') this.#stored.delete(call.source.name);
    return true;
  }

  /** No commit may be in flight, because it may still answer the call. */
  onEnded({ call, atMs, isAbandoned }: Ended): void {
    const isWithdrawn = isAbandoned || (call.answer === undefined && !call.isInDoubt);
    if (!isWithdrawn || call.kind !== 'call' || (call.runs === 0 && !passedOver.has(call))) return;
    this.#withdrawal = { atMs, ageMs: atMs - call.arrival.atMs, isRepeated: this.#isRecent(atMs) };
  }

  /** Records how long the methods and the request of a commit have taken. */
  onCommit(durationMs: number): void {
    this.#commitMs = Math.max(durationMs, this.#commitMs * COMMIT_MS_DECAY);
    this.#isExcessFirst = !this.#isExcessFirst;
  }

  get #marginMs(): number {
    return MARGIN_COMMITS * this.#commitMs + MARGIN_MS_MIN;
  }

  #isRecent(nowMs: number): boolean {
    return this.#withdrawal !== undefined && nowMs - this.#withdrawal.atMs < RECOVERY_MS + this.#marginMs;
  }

  /** The calls for a commit that starts at `nowMs`. It yields at least one if any waits, and also those that arrive meanwhile. */
  *inOrder(nowMs: number): Generator<Call, undefined> {
    if (this.#isExcessFirst || this.#calls.size === 0) yield* this.#excess ?? [];
    const withdrawal = this.#withdrawal;
    const isOverloaded = withdrawal?.isRepeated === true && this.#isRecent(nowMs);
    const endangered: Call[] = [];
    let hasYielded = false;
    for (const call of this.#calls) {
      if (isOverloaded && Math.abs(nowMs - call.arrival.atMs - withdrawal.ageMs) < this.#marginMs) {
        passedOver.add(call);
        endangered.push(call);
      } else {
        hasYielded = true;
        yield call;
      }
    }
    // The youngest have the most time left.
    if (!hasYielded) yield* endangered.reverse().filter((call) => this.#calls.has(call));
  }
}
