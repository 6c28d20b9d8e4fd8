// The steps with which one run of a method makes sends, and sets and cancels timers.

import type { Scene } from '../scene.js';
import type { Context } from './collections.js';
import type { Input } from './inputs.js';
import type { Outgoing, Records, Run } from './records.js';

/** No seed lasts long enough for such a timer. Node.js cannot wait so long in one step. */
export const DISTANT_MS = 2 ** 33;
/** With so few names, many timers are replaced or cancelled at about their time. */
export const TIMER_NAMES = ['t1', 't/2'];
const DELAYS_MS = [0, 0, 3, 10, 30, 100, 1_500, DISTANT_MS];
/** A chain of sends and timers ends after so many. */
const DEPTH_MAX = 2;
const RANDOM = { kind: 'random' } as const;

type Act = (context: Context, input: Input) => Promise<number>;

const depthOf = ({ call }: Run): number => (call.parent === undefined ? 0 : 1 + depthOf(call.parent));

export class Sending {
  readonly #scene: Scene;
  readonly #records: Records;
  readonly #context: Context;
  readonly #run: Run;
  readonly #act: Act;

  constructor(scene: Scene, records: Records, context: Context, run: Run, act: Act) {
    this.#scene = scene;
    this.#records = records;
    this.#context = context;
    this.#run = run;
    this.#act = act;
  }

  takeRandomStep(): void {
    const [scene, { timers }, { steps }] = [this.#scene, this.#context, this.#run];
    const name = scene.pick(TIMER_NAMES);
    const kind = scene.pick(
      depthOf(this.#run) < DEPTH_MAX ? ['send', 'set', 'set', 'cancel', 'has'] : ['cancel', 'has'],
    );
    if (kind === 'send') {
      const cell = scene.pick(this.#records.cells);
      for (let count = scene.pick([1, 1, 2, 3]); count > 0; count--) this.add({ cell, task: RANDOM });
    } else if (kind === 'set') {
      const delayMs = scene.pick(DELAYS_MS);
      // Two timers that are due together share a commit, in which the first may cancel or replace the second.
      for (const one of scene.chance(0.3) ? TIMER_NAMES : [name]) this.add({ name: one, delayMs, task: RANDOM });
    } else if (kind === 'cancel') this.cancel(name);
    else steps.push({ kind: 'has', name, isSet: timers.has(name) });
  }

  cancel(name: string): void {
    this.#context.timers.cancel(name);
    this.#run.steps.push({ kind: 'cancel', name });
  }

  add(outgoing: Outgoing): void {
    const [context, parent, { task }] = [this.#context, this.#run, outgoing];
    if ('cell' in outgoing) {
      const { start } = this.#records.begin({ kind: 'send', cell: outgoing.cell, task, parent });
      const { cell, paddingBytes } = outgoing;
      context.send(cell, this.#act, paddingBytes ? [start, '.'.repeat(paddingBytes)] : start);
      parent.steps.push({ kind: 'send', value: start });
      return;
    }
    const { name, delayMs } = outgoing;
    const dueMs = parent.startMs + delayMs;
    const { start } = this.#records.begin({ kind: 'timer', cell: context.cell, task, parent, name, dueMs });
    context.timers.set(name, delayMs, this.#act, start);
    parent.steps.push({ kind: 'send', value: start });
  }
}
