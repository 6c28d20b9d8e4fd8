// A call, a send or a timer in the owner of its cell. Its request never changes, and only this file changes its state.

import { invariant, type RpcError } from '../../../../errors.js';
import type { Read } from '../../../stm/read-set.js';
import { SingleWriter } from '../../../stm/writes-beside.js';
import type { Charge } from '../commit/next-step.js';
import type { Entry } from '../stored/entry.js';

/** What `onCall` gets for each call that has ended in this worker. */
export interface FinishedCall {
  /** Each attempt of a send or a timer is reported. */
  readonly kind: 'call' | 'send' | 'timer';
  readonly cell: string;
  readonly method: string;
  /** For a timer, its name. */
  readonly id: string;
  /** From its arrival in this worker, or from when the worker found it due, until its first run, or until its end if it never ran. */
  readonly waitMs: number;
  /** How often the method ran. It runs again after a failed commit, or if it did not fit in one. */
  readonly runs: number;
  /** The duration of all runs. */
  readonly runMs: number;
  /** The key or prefix whose change caused the last conflict of a commit with this call. */
  readonly conflictingKey: string | undefined;
  /** Undefined after a success. Otherwise it is what the method threw, with its stack, or an RpcError. */
  readonly error: unknown;
}

/** A key that holds a request. */
export interface StoredSource {
  /** A send is a `retry` after its first failure. */
  readonly kind: 'call' | 'send' | 'retry' | 'timer';
  /** The `nameOf` the key. */
  readonly name: string;
  readonly entry: Entry;
}

/** A call of `CellWorker.handle`. */
export interface DirectSource {
  readonly kind: 'direct';
  readonly json: Uint8Array;
  readonly resolve: (result: Uint8Array) => void;
  readonly reject: (error: RpcError) => void;
}

export interface Arrival {
  readonly atMs: number;
  /** Calls and sends run in the order of this revision. */
  readonly revision: number;
  /** The timers that were due at this time of day run first. None does for a call that has waited for an owner. */
  readonly wallMs: number;
}

export interface CallRequest {
  readonly source: StoredSource | DirectSource;
  readonly method: string;
  readonly id: string;
  readonly arrival: Arrival;
  /** Set for a timer or a retry. */
  readonly dueMs?: number;
  /** The failed attempts that a timer or a retry has had. */
  readonly earlierFailures?: number;
}

/** The result of a call, and the error that it encodes. */
export interface Answer {
  readonly result: Uint8Array;
  readonly error?: unknown;
  /** The error has left a send or a timer without attempts. */
  readonly isDeadLetter?: boolean;
}

/** What the store held for the call's ID when it was last read. The commit verifies it. */
export interface Earlier {
  readonly result?: Read | undefined;
  /** That of a waiting send with the ID. */
  readonly marker?: Read | undefined;
  /** See `aliasResultsOf`. */
  readonly aliasResults?: readonly (Read | undefined)[];
}

type State =
  /** No commit of it has taken effect, or can. */
  | { readonly name: 'waiting' }
  /** It is part of a batch. If that has no effect, the call returns to `before`. */
  | { readonly name: 'inCommit'; readonly before: State }
  /** It waits again after a commit whose outcome is unknown. */
  | { readonly name: 'inDoubt' }
  /** Its end is committed. */
  | { readonly name: 'answered'; readonly answer: Answer };

const WAITING: State = { name: 'waiting' };
const IN_DOUBT: State = { name: 'inDoubt' };
const NOTHING_EARLIER: Earlier = {};
const NO_CHARGES: Readonly<Record<Charge, number>> = { conflict: 0, refusal: 0 };
const KINDS = { call: 'call', direct: 'call', send: 'send', retry: 'send', timer: 'timer' } as const;

export class Call {
  readonly source: StoredSource | DirectSource;
  readonly kind: FinishedCall['kind'];
  readonly method: string;
  readonly id: string;
  readonly arrival: Arrival;
  readonly dueMs: number | undefined;
  readonly earlierFailures: number;
  /** Admits the direct writes of the tasks that outlast a run of its method. */
  readonly laterWrites = new SingleWriter();
  /** The name that this worker's definition gives its method, which differs from `method` after a renaming. */
  presentMethod: string;
  #state = WAITING;
  #refusal: unknown;
  #earlier = NOTHING_EARLIER;
  #charges = NO_CHARGES;
  #conflictingKey: string | undefined;
  #firstRunMs: number | undefined;
  #runs = 0;
  #runMs = 0;

  constructor({ source, method, id, arrival, dueMs, earlierFailures = 0 }: CallRequest) {
    this.source = source;
    this.kind = KINDS[source.kind];
    this.method = method;
    this.presentMethod = method;
    this.id = id;
    this.arrival = arrival;
    this.dueMs = dueMs;
    this.earlierFailures = earlierFailures;
  }

  /** `METHOD/ID` */
  get name(): string {
    return `${this.method}/${this.id}`;
  }

  /** See `Entry.json`. */
  get json(): Uint8Array | string {
    return this.source.kind === 'direct' ? this.source.json : this.source.entry.json;
  }

  /** Undefined until its end is committed. */
  get answer(): Answer | undefined {
    return this.#state.name === 'answered' ? this.#state.answer : undefined;
  }

  get isInDoubt(): boolean {
    return (this.#state.name === 'inCommit' ? this.#state.before : this.#state) === IN_DOUBT;
  }

  /** If it is set, the method does not run again, and this becomes the call's error. */
  get refusal(): unknown {
    return this.#refusal;
  }

  get earlier(): Earlier {
    return this.#earlier;
  }

  /** The commits that had only this call, and have failed. */
  get charges(): Readonly<Record<Charge, number>> {
    return this.#charges;
  }

  get conflictingKey(): string | undefined {
    return this.#conflictingKey;
  }

  get runs(): number {
    return this.#runs;
  }

  /** The duration of its runs, during which other calls had to wait. */
  get runMs(): number {
    return this.#runMs;
  }

  enterCommit(): void {
    const { name } = this.#state;
    invariant(name === 'waiting' || name === 'inDoubt', `service: a call that is ${name} has joined a commit`);
    this.#state = { name: 'inCommit', before: this.#state };
  }

  /** Its batch has had no effect, or has left it to the next one. */
  leaveCommit(): void {
    if (this.#state.name === 'inCommit') this.#state = this.#state.before;
  }

  /** A commit that ends it may have been applied, or may still be. */
  doubt(): void {
    if (this.#state.name !== 'answered') this.#state = IN_DOUBT;
  }

  /** A commit has ended it. The first answer counts, because a direct call also ends a stored one with its ID. */
  complete(answer: Answer): void {
    if (this.#state.name !== 'answered') this.#state = { name: 'answered', answer };
  }

  refuse(error: unknown): void {
    this.#refusal ??= error;
  }

  /** The store has failed, so the call gets another chance. */
  pardon(): void {
    this.#refusal = undefined;
    this.#runMs = 0;
  }

  /** Returns the number of such charges so far. */
  charge(kind: Charge): number {
    this.#charges = { ...this.#charges, [kind]: this.#charges[kind] + 1 };
    return this.#charges[kind];
  }

  learn(earlier: Earlier, conflictingKey?: string): void {
    this.#earlier = earlier;
    this.#conflictingKey = conflictingKey ?? this.#conflictingKey;
  }

  /** Counts a run, and returns the function that ends it. */
  beginRun(beganMs: number): (endedMs: number) => void {
    this.#firstRunMs ??= beganMs;
    this.#runs++;
    return (endedMs) => {
      this.#runMs += endedMs - beganMs;
    };
  }

  /** Until its first run, or else until `nowMs`. */
  waitMs(nowMs: number): number {
    return (this.#firstRunMs ?? nowMs) - this.arrival.atMs;
  }

  finished(cell: string, endedMs: number, error: unknown): FinishedCall {
    const { kind, presentMethod: method, id, runs, runMs, conflictingKey } = this;
    return { kind, cell, method, id, waitMs: this.waitMs(endedMs), runs, runMs, conflictingKey, error };
  }
}

/** A call that has left its cell. */
export interface Ended {
  readonly call: Call;
  readonly atMs: number;
  /** Its caller has stopped waiting, whatever a commit in flight does with it. */
  readonly isAbandoned: boolean;
}
