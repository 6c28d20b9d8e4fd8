// The waiting calls of one cell, and the order in which they run: first come, first served. A send or a timer joins
// them when it is due. It has no deadline, so it is neither refused nor passed over, and sends keep their order.
//
// In an overloaded cell the oldest calls are about to be withdrawn, and each that is makes its whole commit fail. The owner
// knows no deadlines, because a caller may also cancel with a signal. It learns the age at which callers give up, and passes
// over the calls of about that age. A call whose caller is more patient outgrows that age, and then comes first again.

import { nameOf } from '../../../base/bytes.js';
import type { CacheChange } from '../../../watch/near-cache.js';
import { Call } from './call.js';
import type { CellKeys } from '../stored/results.js';
import { callNameOf, decodeSend, type StoredSend } from '../stored/sends.js';
import { Schedule } from './schedule.js';

export const BACKLOG_CALLS_MAX = 10_000;
/** The overload has ended when no caller has given up for this long, plus the margin. */
const RECOVERY_MS = 1_000;
/** A call needs this many times the duration of a commit, plus a constant, to be sure of its result. */
const MARGIN_COMMITS = 2;
const MARGIN_MS_MIN = 20;
/** One quick commit shortens the estimate only to this fraction. */
const COMMIT_MS_DECAY = 0.9;

const KINDS = ['call', 'send', 'timer'] as const;

/** A call that has left the backlog. */
export interface Ended {
  readonly call: Call;
  readonly atMs: number;
  /** Its caller has stopped waiting, whatever a commit in flight does with it. */
  readonly isAbandoned: boolean;
}

/** The latest call that was withdrawn when it was its turn. A single one is not an overload. */
interface Withdrawal {
  readonly atMs: number;
  readonly ageMs: number;
  readonly isRepeated: boolean;
}

/** A stored call, send or timer that is ready to run, with the `nameOf` its key. */
interface Arrival {
  readonly name: string;
  readonly call: Call;
  readonly revision: number;
}

const callOf = (send: StoredSend, atMs: number): Call =>
  new Call(callNameOf(send), send.kv.value, { kind: 'sent', send }, atMs);

export class Backlog {
  /** Invariant: each send or timer of the cell is either here or in `#stored`. */
  readonly schedule = new Schedule();
  /** The `nameOf` each prefix. */
  readonly #prefixes: Readonly<Record<'call' | StoredSend['kind'], string>>;
  /** The oldest first. */
  readonly #calls = new Set<Call>();
  /** The sends and timers among them, which do not count against the limit. */
  readonly #sends = new Set<Call>();
  /** The calls that arrived when `#calls` was full. They only wait for their error. */
  readonly #excess = new Set<Call>();
  /** By the `nameOf` their keys. Invariant: each is in `#calls` or in `#excess`. */
  readonly #stored = new Map<string, Call>();
  readonly #passedOver = new WeakSet<Call>();
  #ended: Ended[] = [];
  #withdrawal: Withdrawal | undefined;
  #commitMs = 0;
  /** Commits take turns, so that neither a flood of errors nor a full backlog starves the other. */
  #isExcessFirst = true;

  constructor({ calls, sends, timers }: CellKeys) {
    const named = (prefix: string): string => nameOf(Buffer.from(prefix));
    this.#prefixes = { call: named(calls), send: named(sends), timer: named(timers) };
  }

  get size(): number {
    return this.#calls.size + this.#excess.size;
  }

  get isFull(): boolean {
    return this.size - this.#sends.size >= BACKLOG_CALLS_MAX;
  }

  /** The calls that wait for a run, the oldest first. */
  get calls(): ReadonlySet<Call> {
    return this.#calls;
  }

  isExcess(call: Call): boolean {
    return this.#excess.has(call);
  }

  /** The stored call with the method and ID of `call`. A commit of a direct call ends that one too. */
  storedLike({ name, send }: Call): Call | undefined {
    return send === undefined ? this.#stored.get(this.#prefixes.call + nameOf(name)) : undefined;
  }

  add(call: Call): void {
    if (call.send !== undefined) this.#sends.add(call);
    const hasSpace = call.send !== undefined || this.#calls.size - this.#sends.size < BACKLOG_CALLS_MAX;
    (hasSpace ? this.#calls : this.#excess).add(call);
  }

  /** Does nothing for a call that has already been removed. */
  remove(call: Call, atMs: number, isAbandoned = false): void {
    this.#sends.delete(call);
    if (this.#calls.delete(call) || this.#excess.delete(call)) this.#ended.push({ call, atMs, isAbandoned });
  }

  /** Follows the changes of the cell's keys that have arrived at `atMs`. */
  apply(changes: readonly CacheChange[], atMs: number): void {
    const arrived: Arrival[] = [];
    for (const [name, kv] of new Map(changes.map(({ key, kv }) => [nameOf(key), kv]))) {
      const kind = KINDS.find((one) => name.startsWith(this.#prefixes[one]) && name !== this.#prefixes[one]);
      if (kind === undefined) continue;
      const known = this.#stored.get(name);
      if (known?.origin.kind === 'stored' && known.origin.createRevision === kv?.createRevision) {
        known.json = kv.value;
        continue;
      }
      this.#stored.delete(name);
      this.schedule.delete(name);
      if (known !== undefined) this.remove(known, atMs);
      if (kv === undefined) continue;
      const prefixBytes = this.#prefixes[kind].length;
      if (kind === 'call') {
        const origin = { kind: 'stored', createRevision: kv.createRevision } as const;
        const call = new Call(kv.key.subarray(prefixBytes), kv.value, origin, atMs);
        arrived.push({ name, call, revision: kv.createRevision });
        continue;
      }
      const send = decodeSend(kind, kv, prefixBytes);
      if (!this.schedule.take(name, send)) arrived.push({ name, call: callOf(send, atMs), revision: kv.modRevision });
    }
    // A read lists keys by name, not by age.
    const orderOf = ({ call }: Arrival): number => call.send?.record.order ?? 0;
    for (const { name, call } of arrived.sort((a, b) => a.revision - b.revision || orderOf(a) - orderOf(b)))
      this.#addStored(name, call);
  }

  /** Adds the sends and timers that are due at `wallMs`. */
  addDue(wallMs: number, atMs: number): void {
    for (const { name, send } of this.schedule.takeDue(wallMs)) this.#addStored(name, callOf(send, atMs));
  }

  /** Takes a send or a timer out of the line until `wallMs`. Only this owner knows of that. */
  setAside(call: Call, wallMs: number): void {
    const { send } = call;
    if (send === undefined || !this.#calls.delete(call)) return;
    this.#sends.delete(call);
    const name = nameOf(send.kv.key);
    this.#stored.delete(name);
    this.schedule.add(name, send, wallMs);
  }

  #addStored(name: string, call: Call): void {
    this.#stored.set(name, call);
    this.add(call);
  }

  /** Returns the calls that have left since the last time. No commit may be in flight, because it may still answer them. */
  takeEnded(): Ended[] {
    const ended = this.#ended;
    this.#ended = [];
    for (const { call, atMs, isAbandoned } of ended) {
      const hadItsTurn = call.runs > 0 || this.#passedOver.has(call);
      const isWithdrawn = isAbandoned || (call.answer === undefined && !call.isInDoubt);
      if (!isWithdrawn || !hadItsTurn || call.send !== undefined) continue;
      this.#withdrawal = { atMs, ageMs: atMs - call.arrivedMs, isRepeated: this.#isRecent(atMs) };
    }
    return ended;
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
  *inOrder(nowMs: number): Generator<Call> {
    if (this.#isExcessFirst || this.#calls.size === 0) yield* this.#excess;
    const withdrawal = this.#withdrawal;
    const isOverloaded = withdrawal?.isRepeated === true && this.#isRecent(nowMs);
    const endangered: Call[] = [];
    let hasYielded = false;
    for (const call of this.#calls) {
      if (
        isOverloaded &&
        call.send === undefined &&
        Math.abs(nowMs - call.arrivedMs - withdrawal.ageMs) < this.#marginMs
      ) {
        this.#passedOver.add(call);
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
