// The agent's side of the conversation with its program: one JSON object per line in each direction
// (docs/reference/agent.md).

import type { Readable, Writable } from 'node:stream';
import { messageOf } from '../../../../src/client/base/callbacks.js';
import { whenAborted } from '../../../../src/client/base/cancellation.js';
import { startTimer } from '../../../../src/timer.js';

export type Message = Readonly<Record<string, unknown>>;

/** An owned resource or a claimed job. It is the program's for as long as `token` is the create revision of `key`. */
export interface Task extends Message {
  readonly id: string;
  readonly key: string;
  readonly token: number;
}

/** A resource between its "prepare" and its "start" or "cancel". */
interface Preparation {
  /** Tells a late "prepared" from that of the resource's next preparation. */
  readonly number: number;
  readonly settle: (error: string | undefined) => void;
  readonly stopListening: () => void;
}

/** Above the largest value that a server accepts by default, even with every character escaped. */
const LINE_CHARS_MAX = 16 * 1024 * 1024;
const REQUESTS_IN_FLIGHT_MAX = 1_000;
/** The pause between a pong and the next ping, as a fraction of the timeout. */
const PING_PAUSE = 0.1;

const nameOf = ({ id, token }: Message): string => `${token} ${id}`;

/**
 * States: responsive; silent, from when a ping has had no response for the timeout until the response comes; ended. At
 * most one ping is unanswered, so a pong proves that the program has read everything before it.
 */
export class Program {
  readonly #output: Writable;
  readonly #timeoutMs: number;
  readonly #ended = new AbortController();
  readonly #handlers = new Map<unknown, (message: Message) => void>();
  /** Each ends a task, with the error of its "done". */
  readonly #tasks = new Map<string, (error: string | undefined) => void>();
  /** By resource. Invariant: each "prepare" is followed by one "start" or one "cancel", before the resource's next one. */
  readonly #preparations = new Map<string, Preparation>();
  #preparationCount = 0;
  /** The messages of `sendLatest` that wait for the program to read, by subject. */
  readonly #unsent = new Map<string, Message>();
  readonly #waiting: (() => void)[] = [];
  #responsive = new AbortController();
  #timer: { cancel(): void } | undefined;
  /** The requests in flight. Each resolves when its result has been sent. */
  readonly #requests = new Set<Promise<void>>();
  /** What was wrong with the message that ended the conversation. */
  problem: string | undefined;

  constructor(output: Writable, timeoutMs: number) {
    this.#output = output;
    this.#timeoutMs = timeoutMs;
    this.on('pong', () => this.#ponged());
    this.on('done', (message) => {
      const { id, token, error = null } = message;
      if (typeof id !== 'string' || typeof token !== 'number' || (error !== null && typeof error !== 'string'))
        throw new Error('"done" needs the id and the token of "start", and its error must be a string');
      // The task is unknown if it was lost meanwhile.
      this.#tasks.get(nameOf(message))?.(error ?? undefined);
    });
    this.on('prepared', ({ id, preparation, error = null }) => {
      if (typeof id !== 'string' || typeof preparation !== 'number' || (error !== null && typeof error !== 'string'))
        throw new Error('"prepared" needs the id and the preparation of "prepare", and its error must be a string');
      const pending = this.#preparations.get(id);
      if (pending?.number === preparation) pending.settle(error ?? undefined);
    });
    output.on('drain', () => this.#flush());
  }

  /** Aborts when the program has closed its side, or has sent an invalid message. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /** Handles the messages of one type. An exception ends the conversation. */
  on(type: string, handle: (message: Message) => void): void {
    this.#handlers.set(type, handle);
  }

  /** Handles a type of request. The response is a "result" with the request's `request` field, and a value or an error. */
  onRequest(type: string, handle: (message: Message) => Promise<unknown>): void {
    const outcomeOf = async (message: Message): Promise<Message> => {
      try {
        if (this.#requests.size >= REQUESTS_IN_FLIGHT_MAX) throw new Error('too many requests are in flight');
        return { value: await handle(message) };
      } catch (error) {
        return { error: messageOf(error) };
      }
    };
    this.on(type, (message) => {
      const responded: Promise<void> = outcomeOf(message).then((outcome) => {
        this.#requests.delete(responded);
        // A program that has closed its output may still be reading.
        this.#write({ type: 'result', request: message['request'], ...outcome });
      });
      this.#requests.add(responded);
    });
  }

  /** Resolves when the requests that have been received so far have their results. */
  async responded(): Promise<void> {
    await Promise.all(this.#requests);
  }

  /** Starts reading and pinging. */
  listen(input: Readable): void {
    let rest = '';
    input.setEncoding('utf8').on('data', (text: string) => {
      const lines = text.split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop() as string;
      for (const line of lines) this.#receive(line);
      if (rest.length > LINE_CHARS_MAX) this.end(`a line is longer than ${LINE_CHARS_MAX} characters`);
    });
    input.once('end', () => {
      this.#receive(rest);
      this.end();
    });
    input.on('error', () => this.end());
    this.#output.on('error', () => this.end());
    this.#ping();
  }

  #receive(line: string): void {
    if (this.ended.aborted || line.trim() === '') return;
    try {
      const message: Message | null = JSON.parse(line);
      const handle = this.#handlers.get(message?.['type']);
      if (message === null || handle === undefined)
        throw new Error(`its type must be one of ${[...this.#handlers.keys()].join(', ')}`);
      handle(message);
    } catch (error) {
      this.end(`invalid message ${JSON.stringify(line.slice(0, 100))}: ${messageOf(error)}`);
    }
  }

  send(message: Message): void {
    if (!this.ended.aborted) this.#write(message);
  }

  /** Like `send`, but keeps only the latest message of each subject while the program does not read. */
  sendLatest(subject: string, message: Message): void {
    this.#unsent.set(subject, message);
    this.#flush();
  }

  #flush(): void {
    for (const [subject, message] of this.#unsent) {
      if (this.#output.writableNeedDrain) return;
      this.#unsent.delete(subject);
      this.send(message);
    }
  }

  #write(message: Message): void {
    this.#output.write(`${JSON.stringify(message)}\n`);
  }

  #ping(): void {
    this.#timer = startTimer(this.#timeoutMs, () => this.#responsive.abort());
    this.send({ type: 'ping' });
  }

  #ponged(): void {
    this.#timer?.cancel();
    this.#timer = startTimer(this.#timeoutMs * PING_PAUSE, () => this.#ping());
    if (this.#responsive.signal.aborted) this.#responsive = new AbortController();
    for (const wake of this.#waiting.splice(0)) wake();
  }

  /** Waits while the program is silent. The result aborts when it next falls silent or ends. Rejects once it has ended. */
  async responsive(): Promise<AbortSignal> {
    while (this.#responsive.signal.aborted) {
      this.ended.throwIfAborted();
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    return this.#responsive.signal;
  }

  /**
   * Sends "prepare", and "cancel" if `signal` aborts before the resource's "start". Resolves at the program's "prepared",
   * and rejects if that has an error or `signal` aborts.
   */
  prepare(id: string, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason);
      const number = ++this.#preparationCount;
      const stopListening = whenAborted(signal, () => {
        this.#preparations.delete(id);
        this.send({ type: 'cancel', id, preparation: number, reason: messageOf(signal.reason) });
        reject(signal.reason);
      });
      const settle = (error: string | undefined): void => (error === undefined ? resolve() : reject(new Error(error)));
      this.#preparations.set(id, { number, settle, stopListening });
      this.send({ type: 'prepare', id, preparation: number });
    });
  }

  /**
   * Sends "start", and "stop" when one of the signals aborts. Resolves at the program's "done", and rejects if that has an
   * error. It rejects at once when `lost` aborts, because the task's guard then fails anyway.
   */
  run(task: Task, stop: AbortSignal, lost: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (lost.aborted) return reject(lost.reason);
      if (stop.aborted) return resolve();
      let isStopped = false;
      const sendStop = ({ reason }: AbortSignal): void => {
        if (!isStopped) this.send({ type: 'stop', id: task.id, token: task.token, reason: messageOf(reason) });
        isStopped = true;
      };
      const finish = (error: unknown): void => {
        this.#tasks.delete(nameOf(task));
        for (const remove of listeners) remove();
        if (error === undefined) resolve();
        else reject(error);
      };
      const listeners = [
        whenAborted(stop, () => sendStop(stop)),
        whenAborted(lost, () => {
          sendStop(lost);
          finish(lost.reason);
        }),
      ];
      this.#tasks.set(nameOf(task), (error) => finish(error === undefined ? undefined : new Error(error)));
      this.#preparations.get(task.id)?.stopListening();
      this.#preparations.delete(task.id);
      this.send({ type: 'start', ...task });
    });
  }

  end(problem?: string): void {
    if (this.ended.aborted) return;
    this.problem = problem;
    this.#timer?.cancel();
    this.#ended.abort(new Error('the program has ended'));
    this.#responsive.abort();
    for (const wake of this.#waiting.splice(0)) wake();
  }
}
