// Both ends of the channel between the benchmark of the city and one of its processes.

import { type ChildProcess, fork } from 'node:child_process';
import { track } from '../../../test/support/harness/cleanup.js';
import type { Plan } from './plan.js';
import { emptyTally, type Tally } from './tally.js';

/** What a process has observed since its previous answer. */
export interface Observations {
  readonly tally: Tally;
  /** The IDs of the rides that their riders saw finish, and of those that were billed. */
  readonly finished: string[];
  readonly billed: string[];
}

export interface Answer extends Observations {
  readonly busyDrivers: number;
}

/** `stop` ends the load, and is answered when no call is in flight. */
export type Command = 'start' | 'observe' | 'stop';

export interface Role {
  start?(): void;
  stop?(): Promise<void>;
  busyDrivers?(): number;
}

const noObservations = (): Observations => ({ tally: emptyTally(), finished: [], billed: [] });

/** A process's own end. Its arguments are the plan and its number among those of its role. */
export class Parent {
  readonly plan = JSON.parse(process.argv[2] ?? '') as Plan;
  readonly index = Number(process.argv[3]);
  observed = noObservations();

  /** Reports that the process is ready, and answers commands from then on. */
  serve(role: Role = {}): void {
    const answer = (): void => {
      process.send?.({ ...this.observed, busyDrivers: role.busyDrivers?.() ?? 0 } satisfies Answer);
      this.observed = noObservations();
    };
    process.on('message', async (command: Command) => {
      if (command !== 'observe') await role[command]?.();
      answer();
    });
    process.on('disconnect', () => process.exit(0));
    answer();
  }
}

/** The benchmark's end. */
export class Child implements Disposable {
  readonly name: string;
  readonly #process: ChildProcess;

  constructor(role: 'worker' | 'gateway' | 'billing', index: number, plan: Plan) {
    this.name = `${role} ${index + 1}`;
    this.#process = fork(new URL(`${role}.js`, import.meta.url), [JSON.stringify(plan), String(index)]);
    track(this.#process);
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** Without a command, it waits for the first answer of a new process. Rejects if the process ends. */
  ask(command?: Command): Promise<Answer> {
    const child = this.#process;
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error(`${this.name} has ended`));
      if (!child.connected) return onExit();
      child.once('exit', onExit).once('message', (answer: Answer) => {
        child.off('exit', onExit);
        resolve(answer);
      });
      if (command !== undefined) child.send(command);
    });
  }

  [Symbol.dispose](): void {
    this.#process.kill('SIGKILL');
  }
}
