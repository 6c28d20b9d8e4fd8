// Metrics of the state hash comparisons between replicas.

import type { CheckCounters } from '../divergence/checker.js';
import type { Sources } from './sources.js';

export function addDivergenceMetrics(sources: Sources, checks: CheckCounters): void {
  sources.counters('hexkeep_hash_checks_total', 'Comparisons of state hashes that this member ran.', 'result', () =>
    Object.entries(checks.results),
  );
  sources.counter(
    'hexkeep_hash_seconds_total',
    'Time that this member spent hashing its state, without pauses.',
    () => checks.hashingMs / 1_000,
  );
}
