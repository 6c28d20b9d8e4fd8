// The sends and timers of one run of a method. They are writes of that method, so they commit with it or not at all.

import { serviceErrors } from '../../../../errors/service.js';
import { check, refusal, trailingOptions } from '../../../base/arguments.js';
import { keyOfName, nameOfText } from '../../../base/bytes.js';
import { uniqueId } from '../../../base/random.js';
import { storedKey } from '../../../connection/namespace.js';
import { type AttemptInternals, checkAttempt, internalsOf } from '../../../stm/internals.js';
import type { StmAttempt } from '../../../stm/stm.js';
import type { GroupAccess } from '../../ownership/context.js';
import { callId, cellName } from '../caller/request.js';
import type { Send, Timers } from '../definition.js';
import { address, type Route } from '../deploy/routes.js';
import { type CellKeys, keysOf } from '../stored/keys.js';
import { decodeSend, encodeNewSend, type TimedWrite } from '../stored/sends.js';
import { stampOf } from '../stored/stamps.js';
import { type FirstTick, firstTickOf, isRhythmOf, nextTickMs, type TimerTime } from '../stored/timer-times.js';
import { assume } from './cached-reads.js';
import type { Run, RunningCell } from './run.js';

const TIMERS_MAX = 100_000;

/** The property of a method's `tx` that has its `Outgoing`. The ES module and the CommonJS build share it. */
const SEND_TO = Symbol.for('hexkeep.sendTo');

type Sending = StmAttempt & { [SEND_TO]?: Outgoing };

/** Returns the function that sends to a cell of `access` as part of the method whose transaction is `tx`. Throws TypeError for any other. */
export function senderIn(
  tx: Sending,
  { connection, layout }: GroupAccess,
  cell: string,
): (route: Route, input: unknown) => void {
  checkAttempt(tx, connection);
  const [outgoing, own] = [tx[SEND_TO], internalsOf(tx).connection];
  if (outgoing === undefined || own === undefined)
    throw new TypeError('sendIn takes the tx of a method: elsewhere, use send with an id');
  if (Buffer.compare(storedKey(own, layout.group), storedKey(connection, layout.group)) !== 0)
    throw new TypeError('a method can send only to a service in its own namespace');
  return (route, input) => outgoing.sendTo(keysOf(layout, cell), route, input);
}

export class Outgoing {
  readonly #cell: RunningCell;
  readonly #run: Run;
  readonly #attempt: AttemptInternals;

  constructor(cell: RunningCell, run: Run) {
    this.#cell = cell;
    this.#run = run;
    this.#attempt = internalsOf(run.tx);
    (run.tx as Sending)[SEND_TO] = this;
  }

  readonly send: Send = (cell: string, method: unknown, input?: unknown, ...rest: unknown[]): void => {
    trailingOptions(rest, {});
    check('cell', cell, cellName);
    this.sendTo(keysOf(this.#cell.lane.serving.layout, cell), this.#routeOf(method), input);
  };

  readonly timers: Timers = {
    set: (name: string, when: TimerTime, method: unknown, input?: unknown, ...rest: unknown[]): void => {
      trailingOptions(rest, {});
      this.#setTimer(name, when, method, input);
    },
    cancel: (name) => this.#cancelTimer(name),
    has: (name) => this.#hasTimer(name),
  };

  readonly deleteCell = (...rest: unknown[]): void => {
    if (rest.length > 0) throw new TypeError("deleteCell takes no argument: it deletes the method's own cell");
    // It throws if the method has returned.
    this.#attempt.misuse.onWrite(nameOfText(this.#cell.memory.keys.state));
    this.#run.deletesCell = true;
  };

  sendTo({ sends }: CellKeys, route: Route, input: unknown): void {
    const { serving, watch } = this.#cell.lane;
    const { method, ...request } = address(route, input);
    const value = encodeNewSend({ ...request, ...this.#run.trace });
    // Sends that keep an old revision would pass all others of a backlog, and the calls that wait for those.
    const revision = Math.max(watch.revision, watch.committedRevision);
    const stamp = stampOf(revision, serving.nextOrder(), uniqueId(serving.connection.environment));
    this.#write(nameOfText(`${sends}${stamp}/${method}`), value);
  }

  #write(name: string, value: Uint8Array | undefined): void {
    this.#attempt.write(name, { key: keyOfName(name), value, lease: 0n });
  }

  #routeOf(method: unknown): Route {
    const route = this.#cell.lane.serving.methodNames.get(method);
    if (route !== undefined) return route;
    throw refusal('method', method, {
      takes: 'one of the methods of the service, such as this.expire (for another service, use its sendIn)',
    });
  }

  /** The `nameOf` the timer's key. */
  #keyOf(timer: string): string {
    check('name', timer, callId);
    return this.#cell.schedule.timers + nameOfText(timer);
  }

  #exists(key: string): boolean {
    const written = this.#attempt.writes.visible(key);
    return (written === undefined ? this.#cell.schedule.get(key) : written.value) !== undefined;
  }

  /** A timer only links to the run's span. As its child, one that sets itself again would make a trace without an end. */
  #setTimer(timer: string, when: TimerTime, method: unknown, input: unknown): void {
    const { lane, memory, schedule } = this.#cell;
    const key = this.#keyOf(timer);
    const isNew = !this.#exists(key);
    if (isNew && schedule.timerCount + this.#run.addedTimers >= TIMERS_MAX)
      throw serviceErrors.tooManyTimers(memory.keys.cell, TIMERS_MAX);
    const { dueMs, repeat } = this.#firstTickOf(key, when);
    const { method: name, aliases, input: stored } = address(this.#routeOf(method), input);
    const [link, order] = [this.#run.trace['traceparent'], lane.serving.nextOrder()];
    const value = encodeNewSend({ method: name, aliases, input: stored, dueMs, order, repeat, link });
    const write: TimedWrite = { key: keyOfName(key), value, lease: 0n, dueMs };
    this.#attempt.write(key, write);
    this.#run.addedTimers += Number(isNew);
    this.#deleteDeadLetter(timer, isNew);
  }

  /** A timer that is set to its own rhythm again keeps its next tick, which would otherwise be lost, repeated or postponed for ever. */
  #firstTickOf(key: string, when: TimerTime): FirstTick {
    const { now } = this.#run;
    const first = firstTickOf(when, now);
    const stored = first.repeat && assume(this.#attempt, key, this.#cell.schedule.get(key), false);
    const { repeat, dueMs = now } = stored === undefined ? {} : decodeSend('timer', stored);
    if (repeat === undefined || !isRhythmOf(when, repeat)) return first;
    return { repeat, dueMs: (this.#isRunning(key) ? nextTickMs(repeat, now) : dueMs) ?? first.dueMs };
  }

  /** Whether this run is that of the timer, which it has neither set nor cancelled. */
  #isRunning(key: string): boolean {
    const { source } = this.#run.call;
    return source.kind === 'timer' && source.name === key && !this.#attempt.writes.latest.has(key);
  }

  #cancelTimer(timer: string): void {
    const key = this.#keyOf(timer);
    const exists = this.#exists(key);
    // It is deleted even if memory lacks it, because an operator or an unanswered commit may have set it.
    this.#write(key, undefined);
    this.#run.addedTimers -= Number(exists);
    this.#deleteDeadLetter(timer, !exists);
  }

  /** Memory has no dead letters. A name cannot have both one and a timer, but an unanswered commit may have turned the timer into one. */
  #deleteDeadLetter(timer: string, hasNoTimer: boolean): void {
    const { lane, memory } = this.#cell;
    if (hasNoTimer || lane.unsureCells.has(memory.keys.cell))
      this.#write(nameOfText(`${memory.keys.dead}timers/${timer}`), undefined);
  }

  #hasTimer(timer: string): boolean {
    const key = this.#keyOf(timer);
    if (this.#isRunning(key)) return decodeSend('timer', this.#run.call.json).repeat !== undefined;
    return assume(this.#attempt, key, this.#cell.schedule.get(key)) !== undefined;
  }
}
