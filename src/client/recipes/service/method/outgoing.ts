// The sends and timers that the methods of one commit make. They are writes of those methods, so they commit with them or not at all.

import { serviceErrors } from '../../../../errors/service.js';
import { check, refusal, trailingOptions } from '../../../base/arguments.js';
import { nameOf, toBytes } from '../../../base/bytes.js';
import type { CallMetadata } from '../../../base/environment.js';
import { uniqueId } from '../../../base/random.js';
import { storedKey } from '../../../connection/namespace.js';
import { checkAttempt, internalsOf } from '../../../stm/internals.js';
import { assume } from './cached-reads.js';
import type { StmAttempt } from '../../../stm/stm.js';
import { type GroupAccess, resourceId } from '../../ownership/context.js';
import { Layout } from '../../ownership/layout.js';
import { delay } from '../../shared/delays.js';
import type { Call } from '../cell/call.js';
import type { Send, Timers } from '../definition.js';
import type { Memory } from '../reads/memory.js';
import { keysOf, objectOf } from '../stored/results.js';
import { callId } from '../caller/request.js';
import type { Serving } from '../worker/serving.js';
import { encodeNewSend, type SendRecord } from '../stored/sends.js';
import { resourceOf, type Target } from '../sends/waking.js';

const TIMERS_MAX = 100_000;

/** One run of a method. */
export interface Run {
  readonly call: Call;
  readonly tx: StmAttempt;
  /** The method's clock. */
  readonly now: number;
  /** The trace context of the run. */
  readonly trace: CallMetadata;
}

/** What one run has done, beside its writes. */
export interface RunOutput {
  readonly send: Send;
  readonly timers: Timers;
  /** Call it when the run's writes have joined the commit. */
  keep(): void;
}

/** Returns the function that sends to a cell of `access` as part of the method whose transaction is `tx`. Throws TypeError for any other. */
export function senderIn(
  tx: StmAttempt,
  { connection, layout }: GroupAccess,
  cell: string,
): (method: string, input: unknown) => void {
  checkAttempt(tx, connection);
  const { sendToCell, connection: own } = internalsOf(tx);
  if (sendToCell === undefined || own === undefined)
    throw new TypeError('sendIn takes the tx of a method: elsewhere, use send with an id');
  if (Buffer.compare(storedKey(own, layout.group), storedKey(connection, layout.group)) !== 0)
    throw new TypeError('a method can send only to a service in its own namespace');
  return (method, input) => sendToCell(layout.name, cell, method, input);
}

export class Outgoing {
  readonly #serving: Serving;
  readonly #memory: Memory;
  /** The cells that get a send or a timer from the commit, by their `resourceOf`. */
  readonly #targets = new Map<string, Target>();
  /** By how many timers the kept runs have enlarged the cell. */
  #addedTimers = 0;
  #nextOrder = 0;

  constructor(serving: Serving, memory: Memory) {
    this.#serving = serving;
    this.#memory = memory;
  }

  open(run: Run): RunOutput {
    const { layout } = this.#serving;
    const targets: Target[] = [];
    let addedTimers = 0;
    const sendTo = (target: Target, method: string, input: unknown): void => {
      this.#send(run, target, method, input);
      targets.push(target);
    };
    internalsOf(run.tx).sendToCell = (group, cell, method, input) =>
      sendTo({ layout: new Layout(group), cell }, method, input);
    const send = (cell: string, method: unknown, input?: unknown, ...rest: unknown[]): void => {
      trailingOptions(rest, {});
      check('cell', cell, resourceId);
      sendTo({ layout, cell }, this.#nameOf(method), input);
    };
    const set = (name: string, delayMs: number, method: unknown, input?: unknown, ...rest: unknown[]): void => {
      trailingOptions(rest, {});
      const key = this.#timerKey(name);
      const isNew = this.#timerAt(run, key, false) === undefined;
      const { keys, timers } = this.#memory;
      if (isNew && timers.size + this.#addedTimers + addedTimers >= TIMERS_MAX)
        throw serviceErrors.tooManyTimers(keys.cell, TIMERS_MAX);
      this.#setTimer(run, key, delayMs, method, input);
      addedTimers += Number(isNew);
      targets.push({ layout, cell: keys.cell });
    };
    const cancel = (name: string): void => {
      const key = this.#timerKey(name);
      addedTimers -= Number(this.#timerAt(run, key, false) !== undefined);
      // It is deleted even if memory lacks it, because an unanswered commit may have set it.
      run.tx.delete(key);
    };
    const keep = (): void => {
      for (const target of targets) this.#targets.set(resourceOf(target), target);
      this.#addedTimers += addedTimers;
    };
    return { send, timers: { set, cancel, has: (name) => this.#isPending(run, this.#timerKey(name)) }, keep };
  }

  /**
   * The cells that the commit must add to the group: see idle.ts. Its own is not among them if it compares one of that cell's sends or
   * timers, which keeps it in the cell's partition. `attempt` is that of the commit, with all its `calls`.
   */
  cellsToWake(attempt: StmAttempt, calls: readonly Call[]): Target[] {
    const { keys, timers } = this.#memory;
    const own = resourceOf({ layout: this.#serving.layout, cell: keys.cell });
    if (calls.some(({ send }) => send !== undefined)) this.#targets.delete(own);
    const [timer] = timers;
    if (timer !== undefined && this.#targets.delete(own)) internalsOf(attempt).reads.set(...timer);
    return [...this.#targets.values()];
  }

  /** Whether `name` is the key of a timer that memory lacks. Its deletion frees nothing, and causes no event. */
  isMissingTimer(name: string): boolean {
    const { keys, timers } = this.#memory;
    return !timers.has(name) && name.startsWith(nameOf(Buffer.from(keys.timers)));
  }

  #nameOf(method: unknown): string {
    const name = this.#serving.methodNames.get(method);
    if (name !== undefined) return name;
    throw refusal('method', method, {
      takes: 'one of the methods of the service, such as this.expire (for another service, use its sendIn)',
    });
  }

  #send({ tx, trace }: Run, { layout, cell }: Target, method: string, input: unknown): void {
    const { connection } = this.#serving;
    const order = this.#nextOrder++;
    const key = `${keysOf(layout, cell).sends}${method}/${uniqueId(connection.environment)}`;
    tx.put(key, encodeNewSend({ input, order, ...trace }), { keepLease: false });
  }

  #timerKey(name: string): Uint8Array {
    check('name', name, callId);
    return toBytes(this.#memory.keys.timers + name, 'name');
  }

  #timerAt({ tx }: Run, key: Uint8Array, isCompared: boolean): Uint8Array | undefined {
    const name = nameOf(key);
    return assume(tx, name, this.#memory.timers.get(name), isCompared);
  }

  /** A timer has no trace context, because one that sets itself again would make a trace without an end. */
  #setTimer({ tx, now }: Run, key: Uint8Array, delayMs: number, method: unknown, input: unknown): void {
    check('delayMs', delayMs, delay);
    const record = { method: this.#nameOf(method), input, dueMs: Math.ceil(now + delayMs), order: this.#nextOrder++ };
    tx.put(key, encodeNewSend(record), { keepLease: false });
  }

  #isPending(run: Run, key: Uint8Array): boolean {
    const name = nameOf(key);
    const { send } = run.call;
    const isRunning = send !== undefined && nameOf(send.kv.key) === name;
    if (isRunning && !internalsOf(run.tx).writes.latest.has(name)) return false;
    const value = this.#timerAt(run, key, true);
    return value !== undefined && objectOf<SendRecord>(value)?.failed !== true;
  }
}
