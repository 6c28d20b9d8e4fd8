import type { Connection } from '../../src/client/connection/connection.js';
import type { Client, ConnectionOptions } from '../../src/client/index.js';
import type { Runtime } from '../../src/runtime/ports.js';
import type { Verdict } from '../checkers/types.js';
import type { Recorder } from '../history/recorder.js';
import type { History } from '../history/types.js';
import type { FaultKind } from '../nemesis/types.js';

/** The time limit for `finish`. It exceeds every workload's own deadlines, so that a workload reports what is missing. */
export const FINISH_MS = 150_000;

export interface Random {
  /** Uniform in [0, 1). */
  float(): number;
  /** A uniform integer in [0, bound). */
  below(bound: number): number;
}

/** The simulated or real environment of a workload. It must be the workload's only source of time and randomness. */
export interface World {
  readonly random: Random;
  /** Monotonic milliseconds on the observer's clock, which no fault affects. */
  nowMs(): number;
  sleep(ms: number): Promise<void>;
  readonly recorder: Recorder;
  /** The cluster's number of partitions. */
  readonly partitions: number;
  /**
   * Creates a client that runs on `machine`. Client faults (network cuts, clock drift, freezes) apply per machine. The
   * runner closes the client.
   */
  client(machine: string, options?: Partial<ConnectionOptions>): Client;
  /** Like `client`, for requests and streams that the client library does not expose. */
  connection(machine: string, options?: Partial<ConnectionOptions>): Connection;
  /** The kinds of faults that this run may inject. Checks skip guarantees that do not hold under them. */
  readonly faults: ReadonlySet<FaultKind>;
  /** Sleeps as a process on `machine` would: longer if the machine is frozen. */
  machineSleep(machine: string, ms: number): Promise<void>;
  /** What a program other than a client needs to run on `machine`. Only the simulator provides it. */
  host?(machine: string): { readonly runtime: Runtime; readonly connection: ConnectionOptions };
}

/** A sequence of logical clients (processes). An operation with an unknown outcome ends the current process. */
export interface Worker {
  /** The worker's 0-based index. */
  readonly number: number;
  /** The process number for the next operation. */
  readonly process: number;
  /** Switches to a new process after an operation with an unknown outcome. */
  retire(): void;
}

/** One run of a workload. */
export interface WorkloadRun {
  readonly workers: number;
  /** Runs before any fault is injected. */
  prepare(): Promise<void>;
  /** Performs and records one operation of a worker. Never rejects because of a response from the cluster. */
  step(worker: Worker): Promise<void>;
  /** Runs after the cluster has healed: does the final reads and closes open resources. Must end within `FINISH_MS`. */
  finish(): Promise<void>;
  /** Checks the history that this workload recorded. */
  check(history: History): Verdict[];
}

export interface Workload {
  readonly name: string;
  /** One sentence on what the workload does and what must hold. */
  readonly what: string;
  create(world: World): WorkloadRun;
}
