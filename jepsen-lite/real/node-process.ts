// One kvd process of a fault test. It reports unexpected exits, and a graceful stop that fails.

import { readFileSync } from 'node:fs';
import { type Exit, type Launch, MemberProcess } from '../../cli/kvctl/commands/local/cluster/member-process.js';
import { onExit } from './leftovers.js';
import { within } from './wait.js';

/** Its output goes to a file. */
type NodeLaunch = Launch & { readonly output: string };

/** Time limit for a graceful stop, which transfers leadership and drains requests. */
const STOP_MS = 15_000;
const LAST_LINES = 12;

const describe = (exit: Exit): string => (typeof exit === 'number' ? `exit code ${exit}` : exit);

export class NodeProcess extends MemberProcess {
  readonly #name: string;
  readonly #launch: NodeLaunch;
  readonly #onEnded: (how: string) => void;
  #isWanted = false;

  /** `onEnded` is called when the process exits unexpectedly. */
  constructor(name: string, launch: NodeLaunch, onEnded: (how: string) => void) {
    super();
    this.#name = name;
    this.#launch = launch;
    this.#onEnded = onEnded;
  }

  /** Idempotent. Does not wait until the server is ready. */
  start(): void {
    if (this.isRunning) return;
    const child = this.launch(this.#launch);
    this.#isWanted = true;
    const forget = onExit(() => child.kill('SIGKILL'));
    void this.exited.then((exit) => {
      forget();
      if (this.#isWanted) this.#onEnded(describe(exit));
    });
  }

  override kill(): Promise<void> {
    this.#isWanted = false;
    return super.kill();
  }

  /** Sends SIGTERM. Rejects unless the process exits with code 0 in time; it is dead afterwards in either case. */
  async stop(): Promise<void> {
    if (!this.isRunning) return;
    this.#isWanted = false;
    this.resume();
    this.signal('SIGTERM');
    try {
      const exit = await within(`${this.#name} stops after SIGTERM`, STOP_MS, this.exited);
      if (exit !== 0) throw new Error(`${this.#name} ended with ${describe(exit)} after SIGTERM:\n${this.lastLines()}`);
    } finally {
      await this.kill();
    }
  }

  /** The last lines of the process's log. */
  lastLines(): string {
    try {
      return readFileSync(this.#launch.output, 'utf8').trimEnd().split('\n').slice(-LAST_LINES).join('\n');
    } catch {
      return 'it wrote no log';
    }
  }
}
