// Adds the findings about recipes, whose keys the members do not interpret.

import { type Finding, Severity } from '../../../../../proto/gen/diagnostics.js';
import { readerOf } from '../../../../../src/client/recipes/shared/connection-reader.js';
import { DOCTOR_READS_MAX, diagnoseRecipes } from '../../../../../src/client/recipes/status/findings.js';
import { findRecipes } from '../../../../../src/client/recipes/status/search.js';
import type { Diagnosis } from './consult.js';

const TIMEOUT_MS = 5_000;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export async function withRecipes(diagnosis: Diagnosis): Promise<Diagnosis> {
  const { response, connection } = diagnosis;
  const lacksLeader = response.findings.some(({ check }) => check === 'quorum-lost' || check === 'no-leader');
  if (connection === undefined || lacksLeader) return diagnosis;
  const reader = readerOf(connection, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  const search = findRecipes(reader, new Uint8Array(), [ALL_KEYS], { readsMax: DOCTOR_READS_MAX });
  const { findings, checks } = await diagnoseRecipes(reader, search);
  const added = findings.map(
    ({ recipe, ...finding }): Finding => ({
      ...finding,
      severity: Severity[finding.severity],
      members: [],
      memberIds: [],
    }),
  );
  return {
    ...diagnosis,
    response: {
      ...response,
      findings: [...response.findings, ...added].sort((a, b) => b.severity - a.severity),
      checks: [...response.checks, ...checks],
    },
  };
}
