// Measures the rows of the published comparison.

import { Cluster } from '../../test/support/harness/cluster.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { closeTarget, type Load, measure, type Target, warmUp } from '../measure/measure.js';
import { describeMeasurement, type Measurement, middle } from '../measure/result-table.js';
import { withinSeconds } from '../measure/time-limit.js';
import { note } from '../note.js';
import { type Failure, failureOf, isFailure } from '../operations/run-scenario.js';
import { rows as allRows, rowsNamed } from '../rows/all-rows.js';
import { productionRows } from '../rows/production.js';
import type { Row } from '../rows/row.js';
import type { RowOutcomes, RowPart } from './results.js';

type Groups = readonly (readonly Row[])[];

/** The rows of each part. The rows of a group share a cluster, in this order, which saves filling it again. */
export const GROUPS: Readonly<Record<RowPart, Groups>> = {
  small: [rowsNamed('get64,put64,cas64,watch')],
  failover: [rowsNamed('gap')],
  production: [productionRows],
  variants: ['put64', 'bigput64,compactput64', 'kubernetes'].map(rowsNamed),
};

type Outcome = Measurement | Failure;

type Limits = Load & { readonly timeout: number };

type Start = (server: Server) => Promise<Target>;

const startPlain: Start = async (server) => ({ cluster: await Cluster.start(clusterOptions(server)), ca: undefined });

/** After a failure, the next row gets a new cluster. */
async function measureGroup(
  rows: readonly Row[],
  server: Server,
  start: Start,
  limits: Limits,
  report: (row: Row, outcome: Outcome) => void,
): Promise<void> {
  let target: Target | undefined;
  const filled = new Set<Row['fill']>();
  for (const row of rows) {
    try {
      target ??= await start(server);
      await withinSeconds(limits.timeout, warmUp(row, target, limits, filled.has(row.fill)));
      filled.add(row.fill);
      report(row, await withinSeconds(limits.timeout, measure(row, target, limits)));
    } catch (error) {
      note(target?.cluster.logs(1_500) ?? (error as Error).message);
      report(row, failureOf(error));
      await closeTarget(target);
      target = undefined;
      filled.clear();
    }
  }
  await closeTarget(target);
}

/** Measures a group on a new cluster of `server`, and reports each of its rows once. */
export type GroupMeter = (
  rows: readonly Row[],
  server: Server,
  report: (row: Row, outcome: Outcome) => void,
) => Promise<void>;

export const onClusters =
  (limits: Limits, start = startPlain): GroupMeter =>
  (rows, server, report) =>
    measureGroup(rows, server, start, limits, (row, outcome) => {
      report(row, outcome);
      note(
        `${row.name} ${server.name}: ${isFailure(outcome) ? `FAILED: ${outcome.error}` : describeMeasurement(outcome)}`,
      );
    });

/**
 * Measures each group `runs` times, and returns the medians in the order of the table. The servers take turns, so that a
 * change in the machine's speed affects them alike. A disruptive row has rounds of its own, and runs once. A row counts
 * as failed if any of its runs fails.
 */
export async function measureRows(
  groups: Groups,
  servers: readonly Server[],
  runs: number,
  meter: GroupMeter,
): Promise<RowOutcomes[]> {
  const found: { readonly row: Row; readonly server: Server; readonly outcome: Outcome }[] = [];
  for (const group of groups)
    for (let run = 0; run < (group.every((row) => row.disruptive === true) ? 1 : runs); run++)
      for (const server of run % 2 === 0 ? servers : servers.toReversed())
        await meter(group, server, (row, outcome) => found.push({ row, server, outcome }));
  const combined = (row: Row, server: Server): Outcome => {
    const all = found.filter((one) => one.row === row && one.server === server).map(({ outcome }) => outcome);
    return all.find(isFailure) ?? middle(all as Measurement[]);
  };
  return [...allRows, ...productionRows]
    .filter((row) => groups.flat().includes(row))
    .map((row) => ({
      name: row.name,
      title: row.title,
      outcomes: Object.fromEntries(servers.map((server) => [server.name, combined(row, server)])),
    }));
}
