// Runs one scenario on one product and records the outcome of each step.

import type { Kind, Member } from '../support/harness/member.js';
import { Deployment } from './deployment.js';
import { divergences, lostWrites } from './safety.js';
import { type Pace, Workload } from './workload.js';

/** A write rate that keeps writes in flight during every step, yet lets a dozen clusters share two cores. */
const LIGHT: Pace = { writers: 1, pauseMs: 150 };

export interface Scenario {
  readonly name: string;
  /** Default: a few writes a second. */
  readonly pace?: Pace;
  run(procedure: Procedure): Promise<void>;
}

export interface Outcome {
  /** Names of the steps that succeeded, in order. */
  readonly steps: readonly string[];
  /** The name and error of the step that failed; undefined if all steps succeeded. */
  readonly failure: string | undefined;
  /** Lost writes and divergent members. */
  readonly violations: readonly string[];
  /** Observed behaviour in cases where more than one behaviour is correct. */
  readonly notes: readonly string[];
  readonly acknowledged: number;
  readonly seconds: number;
  /** The members' logs, if anything went wrong. */
  readonly logs: string;
}

export class Procedure<Load extends Workload = Workload> {
  readonly cluster: Deployment;
  readonly workload: Load;
  readonly steps: string[] = [];
  readonly violations: string[] = [];
  readonly notes: string[] = [];

  constructor(cluster: Deployment, workload: Load) {
    this.cluster = cluster;
    this.workload = workload;
  }

  /**
   * Runs `action`. The step succeeds if each member in `serving` (default: every running member) then accepts a write,
   * is healthy and serves a read. The reads are checked for lost writes and divergence.
   */
  async step(name: string, action: () => Promise<unknown>, serving?: readonly Member[]): Promise<void> {
    try {
      await action();
      const members = serving ?? this.cluster.running;
      const views = await Promise.all(members.map((member) => this.workload.awaitService(member)));
      this.violations.push(...[...lostWrites(views), ...divergences(views)].map((text) => `${name}: ${text}`));
      this.steps.push(name);
    } catch (error) {
      throw new Error(`${name}: ${(error as Error).message}`, { cause: error });
    }
  }
}

/** `kvd`: the build of Hexkeep that the cluster starts with. Leaves no process and no file behind. */
export async function runScenario(scenario: Scenario, kind: Kind, kvd?: string): Promise<Outcome> {
  const beginMs = performance.now();
  const cluster = new Deployment(kind, kvd);
  const procedure = new Procedure(cluster, new Workload(cluster));
  const { workload, steps, violations, notes } = procedure;
  workload.start(scenario.pace ?? LIGHT);
  const failure = await scenario.run(procedure).then(
    () => undefined,
    (error: Error) => error.message,
  );
  await workload.stop();
  const logs = failure !== undefined || violations.length > 0 ? cluster.logs() : '';
  await cluster.close();
  const seconds = Math.round((performance.now() - beginMs) / 1_000);
  return { steps, failure, violations, notes, acknowledged: workload.acknowledged.size, seconds, logs };
}
