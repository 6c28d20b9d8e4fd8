// Generates valid histories of concurrent clients. Each operation is applied at a single point between its invocation
// and its response, so the history is linearizable by construction.

import { Recorder } from '../../history/recorder.js';
import type { History, Json } from '../../history/types.js';
import type { SimRandom } from '../../runtime/random.js';

export interface Call {
  readonly f: string;
  readonly input: Json;
}

/** A call's result. A failed call must not have changed anything. */
export interface Answer {
  readonly type: 'ok' | 'fail';
  readonly output: Json;
}

export interface Plan {
  readonly operations: number;
  /** Maximum number of concurrent operations, not counting those with an unknown outcome. */
  readonly clients: number;
  /** Generates the next call. */
  readonly next: () => Call;
  /** Applies a call to the model immediately. */
  readonly apply: (call: Call) => Answer;
  /** Fractions of calls that fail, and that have an unknown outcome. */
  readonly failed?: number;
  readonly unknown?: number;
}

interface Open {
  readonly process: number;
  readonly call: Call;
  answer: Answer | undefined;
}

/**
 * Generates a history from the plan. A call with an unknown outcome takes effect before its `info` event, later, or
 * never. Each event's time is its index in milliseconds. A few operations may still be open at the end.
 */
export function concurrent(random: SimRandom, plan: Plan): History {
  return new Concurrent(random, plan).run();
}

class Concurrent {
  readonly #random: SimRandom;
  readonly #plan: Plan;
  readonly #recorder: Recorder;
  readonly #clients: (Open | undefined)[];
  readonly #processes: number[];
  readonly #late: Call[] = [];
  #invoked = 0;

  constructor(random: SimRandom, plan: Plan) {
    let timeNs = 0;
    this.#random = random;
    this.#plan = plan;
    this.#recorder = new Recorder(() => 1_000_000 * timeNs++);
    this.#clients = Array.from({ length: plan.clients }, () => undefined);
    this.#processes = Array.from({ length: plan.clients }, (_, i) => i);
  }

  run(): History {
    while (this.#invoked < this.#plan.operations) {
      this.#advance(this.#random.below(this.#plan.clients));
      if (this.#late.length > 0 && this.#random.float() < 0.05) this.#applyLate();
    }
    for (let client = 0; client < this.#plan.clients; client++) {
      if (this.#clients[client] !== undefined && this.#random.float() < 0.8) this.#end(client);
    }
    return this.#recorder.events;
  }

  /** Takes the client's next step: invoke, apply or complete. */
  #advance(client: number): void {
    const open = this.#clients[client];
    if (open === undefined) this.#invoke(client);
    else if (open.answer === undefined) this.#execute(client, open);
    else this.#end(client);
  }

  #invoke(client: number): void {
    const call = this.#plan.next();
    const process = this.#processes[client] as number;
    this.#invoked++;
    this.#clients[client] = { process, call, answer: undefined };
    this.#recorder.add('invoke', process, call.f, call.input);
  }

  #execute(client: number, open: Open): void {
    const { failed = 0, unknown = 0 } = this.#plan;
    const chance = this.#random.float();
    if (chance < failed) open.answer = { type: 'fail', output: open.call.input };
    else if (chance < failed + unknown) this.#giveUp(client, open);
    else open.answer = this.#plan.apply(open.call);
  }

  #giveUp(client: number, open: Open): void {
    if (this.#random.float() < 0.4) this.#plan.apply(open.call);
    else this.#late.push(open.call);
    this.#recorder.add('info', open.process, open.call.f, open.call.input, 'timed out');
    this.#processes[client] = Math.max(...this.#processes) + 1;
    this.#clients[client] = undefined;
  }

  #applyLate(): void {
    const [call] = this.#late.splice(this.#random.below(this.#late.length), 1);
    if (call !== undefined) this.#plan.apply(call);
  }

  #end(client: number): void {
    const { process, call, answer } = this.#clients[client] as Open;
    const { type, output } = answer ?? this.#plan.apply(call);
    this.#recorder.add(type, process, call.f, output);
    this.#clients[client] = undefined;
  }
}
