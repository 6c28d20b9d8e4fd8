// A call in its owner's memory, from its arrival until it has a result or its caller has given up.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { RpcError } from '../../../../errors.js';
import { SingleWriter } from '../../../stm/writes-beside.js';
import type { StoredSend } from '../stored/sends.js';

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

/** How a call has reached the owner: through the store, as a send or a timer, or through `CellWorker.handle`. */
export type Origin =
  | { readonly kind: 'stored'; readonly createRevision: number }
  | { readonly kind: 'sent'; readonly send: StoredSend }
  | {
      readonly kind: 'direct';
      readonly resolve: (result: Uint8Array) => void;
      readonly reject: (error: RpcError) => void;
    };

/** The result of a call, and the error that it encodes. */
export interface Answer {
  readonly result: Uint8Array;
  readonly error?: unknown;
  /** The error has left a send or a timer without attempts. */
  readonly isDeadLetter?: boolean;
}

export class Call {
  /** `METHOD/ID` */
  readonly name: Buffer;
  readonly origin: Origin;
  readonly arrivedMs: number;
  json: Uint8Array;
  /** The call's result as it was last read. The commit verifies it, and also that there is none. */
  earlier: KeyValue | undefined;
  /** The method does not run again, and this becomes the result. */
  failure: unknown;
  /** Set once the result is committed. */
  answer: Answer | undefined;
  /** It was in a commit whose outcome is unknown. */
  isInDoubt = false;
  /** A full store has refused it, but an earlier commit of its ID may still be applied. Its error may use the whole reserve. */
  needsStoredError = false;

  firstRunMs: number | undefined;
  runs = 0;
  /** The duration of all its runs so far, during which other calls had to wait. */
  runMs = 0;
  conflictingKey: string | undefined;
  /** Admits the direct writes of the tasks that outlast a run of its method. */
  readonly laterWrites = new SingleWriter();
  /** The commits that had only this call, and have conflicted. */
  conflictsAlone = 0;
  /** The commits that had only this call, and were refused. */
  refusalsAlone = 0;
  /** The latest commits in a row that had only this send, and have met an outage that spared the cell's own keys. */
  outagesAlone = 0;

  constructor(name: Uint8Array, json: Uint8Array, origin: Origin, arrivedMs: number) {
    this.name = Buffer.from(name);
    this.json = json;
    this.origin = origin;
    this.arrivedMs = arrivedMs;
  }

  /** Undefined unless it is a send or a timer. */
  get send(): StoredSend | undefined {
    return this.origin.kind === 'sent' ? this.origin.send : undefined;
  }

  get method(): string {
    return this.name.toString().split('/', 1)[0] as string;
  }

  get id(): string {
    return this.name.toString().slice(this.method.length + 1);
  }

  keyUnder(prefix: string): Uint8Array {
    return Buffer.concat([Buffer.from(prefix), this.name]);
  }

  finished(cell: string, endedMs: number, error: unknown): FinishedCall {
    const { method, id, runs, runMs, conflictingKey } = this;
    const waitMs = (this.firstRunMs ?? endedMs) - this.arrivedMs;
    return { kind: this.send?.kind ?? 'call', cell, method, id, waitMs, runs, runMs, conflictingKey, error };
  }
}
