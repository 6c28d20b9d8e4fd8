// Lets a process run one suspect at a time. A suspect is a job, a saga, a call, a send or a timer that may have crashed an
// earlier process. If two ran together, the next crash would be charged to both.
//
// Each recipe decides what a suspect is, and stores its own counts: see queue/suspects.ts and service/cell/crash-guard.ts.

import { waitForShared } from '../../base/cancellation.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { Serial } from '../../base/serial.js';
import { pause } from '../../base/timing.js';

/** A suspect that has run this long no longer holds back a job. It may be waiting for that job. */
const HOLDS_JOBS_MS_MAX = 300_000;
/** A job that has run this long no longer holds back a call. The call's cell waits with it, and the job may be its caller. */
const HOLDS_CALLS_MS_MAX = 2_000;
/** A job's own transaction may end it, so only the store can tell that it has ended. */
const RECHECK_MS = 100;
const DEFERRAL_MS_MIN = 250;
const DEFERRAL_MS_MAX = 10_000;

interface Suspect {
  readonly sinceMs: number;
  /** It never rejects. */
  readonly isRunning: () => Promise<boolean | undefined>;
}

/** The clients of a process share one environment. */
const gates = new WeakMap<ClientEnvironment, SuspectGate>();

export class SuspectGate {
  readonly #environment: ClientEnvironment;
  readonly #calls: Serial;
  /** The suspect that was admitted last. A call gives this place back when it ends, because the job before it may still run. */
  #latest: Suspect | undefined;

  static of(environment: ClientEnvironment): SuspectGate {
    return gates.getOrInsertComputed(environment, () => new SuspectGate(environment));
  }

  private constructor(environment: ClientEnvironment) {
    this.#environment = environment;
    this.#calls = new Serial(environment);
  }

  /** Runs a call of a cell in its turn, because no other process can run it. If `signal` ends the wait, `action` does not run. */
  runCall<T>(signal: AbortSignal, action: () => Promise<T>): Promise<T> {
    return this.#calls.run({ signal }, async () => {
      const job = this.#latest;
      const call: Suspect = { sinceMs: this.#environment.nowMs(), isRunning: async () => this.#latest === call };
      this.#latest = call;
      try {
        if (job !== undefined) await this.#waitFor(job, signal);
        return await action();
      } finally {
        if (this.#latest === call) this.#latest = job;
      }
    });
  }

  async #waitFor(job: Suspect, signal: AbortSignal): Promise<void> {
    const environment = this.#environment;
    const leftMs = (): number => job.sinceMs + HOLDS_CALLS_MS_MAX - environment.nowMs();
    while (leftMs() > 0) {
      const answer = waitForShared(environment, job.isRunning(), { signal, timeoutMs: leftMs() }, 'no answer');
      if (!(await answer.catch(() => false))) break;
      await pause(environment, RECHECK_MS, signal);
    }
    signal.throwIfAborted();
  }

  /**
   * Claims a job with `claim`, unless the process is running another suspect. Then it leaves the job to other processes: it
   * calls `defer` with a delay, which grows with the other's running time, and resolves to undefined.
   */
  async admitJob<Claim extends { isHeld(): Promise<boolean> }>(
    claim: () => Promise<Claim | undefined>,
    defer: (delayMs: number) => Promise<unknown>,
  ): Promise<Claim | undefined> {
    const environment = this.#environment;
    for (let other = this.#latest; other !== undefined; other = this.#latest) {
      const runningMs = environment.nowMs() - other.sinceMs;
      if (runningMs < HOLDS_JOBS_MS_MAX && (await other.isRunning())) {
        await defer(Math.min(DEFERRAL_MS_MAX, DEFERRAL_MS_MIN + runningMs) * (1 + environment.random()));
        return undefined;
      }
      // Another worker of the process may have begun a suspect meanwhile.
      if (this.#latest === other) break;
    }
    const claimed = claim();
    const isRunning = () => claimed.then((it) => it?.isHeld()).catch(() => false);
    this.#latest = { sinceMs: environment.nowMs(), isRunning };
    return claimed;
  }
}
