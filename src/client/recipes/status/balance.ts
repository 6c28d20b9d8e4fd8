// Summarizes the balance of an ownership group, for kvctl, its metrics and the dashboard.

import type { GroupStatus } from '../ownership/status.js';

/**
 * The highest load of a worker divided by its fair share, so 1 is a perfect balance. Without reported loads, it compares
 * numbers of resources. Undefined if no active worker has any.
 */
export function imbalanceOf({ workers }: GroupStatus): number | undefined {
  const active = workers.filter(({ state }) => state === 'active');
  const isMeasured = active.some(({ load }) => load !== undefined);
  let [total, weights, highest] = [0, 0, 0];
  for (const { load = 0, resources, weight } of active) {
    const amount = isMeasured ? load : resources;
    total += amount;
    weights += weight;
    highest = Math.max(highest, amount / weight);
  }
  return total === 0 ? undefined : (highest * weights) / total;
}
