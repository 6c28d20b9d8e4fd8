// A child process that runs one seed at a time, and is ended if a seed gets stuck.

import { type ChildProcess, fork } from 'node:child_process';
import { SHORT_RUN_OPTION } from '../../cli/kvd/v8-flags.js';
import { whyStuck, workedMs } from './stuck.js';

/** Enlarges the young generation, because simulation produces much short-lived garbage. */
const YOUNG = '--max-semi-space-size=64';
/** Interval between checks for a stuck seed. */
const CHECK_EVERY_MS = 1_000;

/** After `stuck` or `exit` (a signal or an exit code), the process is gone, and `cpuMs` is that of the last check. */
export type Outcome<Response> =
  | { readonly response: Response }
  | { readonly stuck: string; readonly cpuMs: number; readonly elapsedMs: number }
  | { readonly exit: string; readonly cpuMs: number };

export class SeedProcess<Request extends object, Response> {
  readonly #child: ChildProcess;
  #exit: string | undefined;
  readonly #exited: Promise<void>;
  #onExit: (exit: string) => void = () => {};

  constructor(program: URL) {
    this.#child = fork(program, [], { execArgv: [SHORT_RUN_OPTION, ...process.execArgv, YOUNG] });
    this.#exited = new Promise((resolve) => {
      const end = (exit: string): void => {
        this.#exit = exit;
        this.#onExit(exit);
        resolve();
      };
      this.#child.on('exit', (code, signal) => end(String(signal ?? code)));
      this.#child.on('error', (error) => end(error.message));
    });
  }

  run(request: Request, cpuMsMax?: number): Promise<Outcome<Response>> {
    if (this.#exit !== undefined) return Promise.resolve({ exit: this.#exit, cpuMs: 0 });
    return new Promise((resolve) => {
      const settle = (outcome: Outcome<Response>): void => {
        clearInterval(timer);
        this.#child.removeAllListeners('message');
        resolve(outcome);
      };
      const pid = this.#child.pid as number;
      const [beginMs, workedBefore] = [performance.now(), workedMs(pid) ?? 0];
      let [cpuMs, idleMs] = [0, 0];
      const timer = setInterval(() => {
        const total = workedMs(pid);
        const worked = total === undefined ? undefined : total - workedBefore;
        idleMs = worked !== undefined && worked > cpuMs ? 0 : idleMs + CHECK_EVERY_MS;
        cpuMs = worked ?? idleMs;
        const stuck = whyStuck(worked, idleMs, cpuMsMax);
        if (stuck === undefined) return;
        settle({ stuck, cpuMs, elapsedMs: performance.now() - beginMs });
        void this.kill();
      }, CHECK_EVERY_MS);
      this.#onExit = (exit) => settle({ exit, cpuMs });
      this.#child.on('message', (response) => settle({ response: response as Response }));
      // A send fails only if the process is ending, which its exit reports.
      this.#child.send(request, () => {});
    });
  }

  /** Lets the process exit normally, so that coverage tools and profilers can write their output. */
  dismiss(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect();
    return this.#exited;
  }

  kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    return this.#exited;
  }
}
