// Adds the findings about recipes to those of the members.

import { DOCTOR_READS_MAX, diagnoseRecipes, type RecipeDiagnosis } from '../../src/client/recipes/status/findings.js';
import { pauseMsAfter } from '../model/pacing.js';
import type { Access } from './access.js';
import type { DoctorResponse, Finding } from './diagnostics.js';
import { measureCost } from './gateway.js';
import { reader, searchRecipes } from './recipes.js';
import { status } from './status.js';

const EVERY_MS = 30_000;
const RANKS = { CRITICAL: 0, WARNING: 1, NOTE: 2 };
const rankOf = ({ severity = 'NOTE' }: Finding): number => RANKS[severity];

/** The checks run beside their view and at their own pace, so that a large store does not delay the rest of it. */
export class RecipeChecks {
  readonly #access: Access;
  #latest: RecipeDiagnosis | undefined;
  #dueMs = 0;
  #onDone = (): void => {};

  constructor(access: Access) {
    this.#access = access;
  }

  get isPending(): boolean {
    return this.#latest === undefined && status().hasLeader;
  }

  /** Starts the checks if they are due. Only the latest `onDone` is called, because earlier ones would draw old data. */
  refresh(onDone: () => void): void {
    this.#onDone = onDone;
    if (performance.now() < this.#dueMs || !status().hasLeader) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    const cost = measureCost();
    void diagnoseRecipes(reader, searchRecipes(this.#access, '', DOCTOR_READS_MAX)).then((diagnosis) => {
      this.#latest = diagnosis;
      this.#dueMs = performance.now() + Math.max(EVERY_MS, pauseMsAfter(cost()));
      this.#onDone();
    });
  }

  addTo({ findings = [], checks = [], ...rest }: DoctorResponse): DoctorResponse {
    return {
      ...rest,
      findings: [...findings, ...(this.#latest?.findings ?? [])].sort((a, b) => rankOf(a) - rankOf(b)),
      checks: [...checks, ...(this.#latest?.checks ?? [])],
    };
  }
}
