// All benchmark workloads, in the order of their rows in the results table.

import { InvalidArgumentError } from 'commander';
import { clientRows } from './client-library.js';
import { dependentRows } from './dependent-requests.js';
import { gapRow } from './failover.js';
import { kubernetesRow } from './kubernetes.js';
import { simpleRows } from './put-and-get.js';
import type { Row } from './row.js';
import { takeoverRows } from './takeover.js';
import { watchRow } from './watch-latency.js';

export const rows: readonly Row[] = [
  ...simpleRows,
  ...dependentRows,
  kubernetesRow,
  ...clientRows,
  watchRow,
  gapRow,
  ...takeoverRows,
];

/**
 * Looks up rows by comma-separated names. Throws InvalidArgumentError, listing the valid names, for an unknown name.
 */
export function rowsNamed(names: string): readonly Row[] {
  return names.split(',').map((name) => {
    const row = rows.find((r) => r.name === name);
    if (row === undefined)
      throw new InvalidArgumentError(`there is no row "${name}": choose from ${rows.map((r) => r.name).join(', ')}.`);
    return row;
  });
}
