// Runs the operations of a scenario in order, and continues after a failure.

import type { Cost } from '../measure/cost.js';
import type { Operation, Scenario } from './operation.js';

export interface Failure {
  readonly error: string;
}

export const isFailure = (outcome: object): outcome is Failure => 'error' in outcome;

/** The first line of an error. The remaining lines, such as the members' logs, are too long for a table. */
export const failureOf = (error: unknown): Failure => ({ error: (error as Error).message.split('\n', 1)[0] ?? '' });

/** A running cluster. */
export interface Runner {
  measure(operation: Operation): Promise<Cost>;
  close(): Promise<void>;
}

/**
 * Reports each of the `wanted` operations once. A failed operation may still be running in the servers, so the next one
 * gets a new cluster, on which the operations that it needs are repeated.
 */
export async function runScenario(
  scenario: Scenario,
  wanted: readonly string[],
  start: () => Promise<Runner>,
  report: (operation: Operation, outcome: Cost | Failure) => void,
): Promise<void> {
  let runner: Runner | undefined;
  /** The operations that have run on `runner`. */
  const done = new Set<Operation>();
  /** Set when an operation has failed that all later ones need. */
  let fatal: Failure | undefined;
  for (const [index, operation] of scenario.entries()) {
    if (!wanted.includes(operation.name)) continue;
    if (fatal !== undefined) {
      report(operation, fatal);
      continue;
    }
    const needed = scenario.slice(0, index).filter((earlier) => earlier.isNeeded === true && !done.has(earlier));
    for (const step of [...needed, operation]) {
      try {
        runner ??= await start();
        const cost = await runner.measure(step);
        done.add(step);
        if (step === operation) report(operation, cost);
      } catch (error) {
        const failure = failureOf(error);
        if (step.isNeeded === true) fatal = { error: `needs ${step.name}, which failed: ${failure.error}` };
        report(operation, step === operation ? failure : (fatal ?? failure));
        await runner?.close();
        runner = undefined;
        done.clear();
        break;
      }
    }
  }
  await runner?.close();
}
