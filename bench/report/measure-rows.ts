// Measures the rows of the published comparison.

import { Cluster } from '../../test/harness/cluster.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { type Load, measure, warmUp } from '../measure/measure.js';
import { describeMeasurement, type Measurement } from '../measure/result-table.js';
import { withinSeconds } from '../measure/time-limit.js';
import { note } from '../note.js';
import { type Failure, failureOf } from '../operations/run-scenario.js';
import { rows as allRows, rowsNamed } from '../rows/all-rows.js';
import type { Row } from '../rows/row.js';
import type { RowOutcomes } from './results.js';

/**
 * The rows of a group share a cluster, which saves filling it again. A row that writes much history comes last or
 * before a row without a target, because the faster product would leave more history to the next row.
 */
export const GROUPS: readonly (readonly Row[])[] = [
  'get64,get1000,get1,put1,watch',
  'put64,cas64',
  'put1000,hotput64',
  'newput64,lock64,keepalive64',
  'bigget64,bigput64',
  'kubernetes',
  'gap',
].map(rowsNamed);

type Limits = Load & { readonly timeout: number };

/** After a failure, the next row gets a new cluster. */
async function measureGroup(
  rows: readonly Row[],
  server: Server,
  limits: Limits,
  report: (row: Row, outcome: Measurement | Failure) => void,
): Promise<void> {
  let cluster: Cluster | undefined;
  const filled = new Set<Row['fill']>();
  for (const row of rows) {
    try {
      cluster ??= await Cluster.start(clusterOptions(server));
      const target = { cluster, ca: undefined };
      await withinSeconds(limits.timeout, warmUp(row, target, limits, filled.has(row.fill)));
      filled.add(row.fill);
      report(row, await withinSeconds(limits.timeout, measure(row, target, limits)));
    } catch (error) {
      note(cluster?.logs(1_500) ?? (error as Error).message);
      report(row, failureOf(error));
      await cluster?.close();
      cluster = undefined;
      filled.clear();
    }
  }
  await cluster?.close();
}

/** Measures the published rows, or each of `only` on its own cluster. Returns them in the order of the table. */
export async function measureRows(
  only: readonly Row[] | undefined,
  servers: readonly Server[],
  limits: Limits,
): Promise<RowOutcomes[]> {
  const found = new Map<Row, RowOutcomes['outcomes']>();
  for (const group of only?.map((row) => [row]) ?? GROUPS)
    for (const server of servers)
      await measureGroup(group, server, limits, (row, outcome) => {
        found.set(row, { ...found.get(row), [server.name]: outcome });
        const text = 'error' in outcome ? `FAILED: ${outcome.error}` : describeMeasurement(outcome);
        note(`${row.name} ${server.name}: ${text}`);
      });
  return allRows.flatMap((row) => {
    const outcomes = found.get(row);
    return outcomes === undefined ? [] : [{ name: row.name, title: row.title, outcomes }];
  });
}
