// The columns of each kind of recipe, for its own status command and for `recipe list`.

import type { GroupStatus, OutboxStatus, QueueStatus, SagaSummary } from '../../../../src/client/index.js';
import { type CallFigures, FAILURE_KINDS } from '../../../../src/client/recipes/service/status/report.js';
import {
  type CellStatus,
  type InspectedGroup,
  unhealthyCells,
} from '../../../../src/client/recipes/service/status/status.js';
import { imbalanceOf } from '../../../../src/client/recipes/status/balance.js';
import type { ReportRecord, ReportValue } from '../../output/report.js';

/** An unknown figure is empty. */
export const figure = (value: number | undefined): ReportValue => (value === undefined ? '' : Number(value.toFixed(2)));
export const seconds = (ms: number | undefined): ReportValue => (ms === undefined ? '' : Math.round(ms / 1_000));

export const groupRecord = (name: string, status: GroupStatus): ReportRecord => [
  ['group', name],
  ['workers', status.workers.length],
  ['resources', status.resources.length],
  ['unowned', status.unowned.length],
  ['imbalance', figure(imbalanceOf(status))],
  ['drained', status.drained.join(' ')],
];

const FAILURE_COLUMNS = {
  timeout: 'timeouts',
  conflict: 'conflicts',
  crash: 'crashes',
  refusal: 'refusals',
  retry: 'failed_retries',
  method: 'method_errors',
} as const;

const callColumns = ({ waiting, oldestMs, failures, deadLetters }: CallFigures): ReportRecord => [
  ['waiting', waiting],
  ['oldest_seconds', seconds(oldestMs)],
  ...FAILURE_KINDS.map((kind) => [FAILURE_COLUMNS[kind], failures[kind]] as const),
  ['dead_letters', deadLetters],
];

/** The totals that depend on the read of the waiting calls. The failures come from the workers' reports. */
const READ_TOTALS: ReadonlySet<string> = new Set(['unhealthy_cells', 'waiting', 'oldest_seconds', 'dead_letters']);

/** Why the totals of the group's service are unknown. Undefined if they are known, or if it has no service. */
export const gapOf = ({ service }: InspectedGroup): string | undefined => service?.error;

/** Empty for a group without a service. */
export function serviceRecords(name: string, group: InspectedGroup): ReportRecord[] {
  const { service } = group;
  if (service === undefined) return [];
  const isKnown = gapOf(group) === undefined;
  const totals: ReportRecord = [['unhealthy_cells', unhealthyCells(service).length], ...callColumns(service.total)];
  const shown = totals.map(
    ([column, value]) => [column, isKnown || !READ_TOTALS.has(column) ? value : 'unknown'] as const,
  );
  return [[['service', name], ...shown]];
}

export const cellRecord = (status: CellStatus): ReportRecord => [
  ['cell', status.cell],
  ['health', status.health],
  ['worker', status.worker ?? ''],
  ...callColumns(status),
];

export const queueRecord = (name: string, status: QueueStatus): ReportRecord => [
  ['queue', name],
  ['ready', status.ready],
  ['delayed', status.delayed],
  ['active', status.active],
  ['dead', status.dead],
  ['age_seconds', seconds(status.ageMs)],
  ['idle_workers', status.idleWorkers],
];

export const outboxRecord = (name: string, status: OutboxStatus): ReportRecord => [
  ['outbox', name],
  ['messages', status.messages],
  ['lag_seconds', seconds(status.lagMs)],
  ['consumers', status.consumers],
  ['oldest', status.oldest ?? ''],
];

export const sagaRecord = (name: string, summary: SagaSummary): ReportRecord => [
  ['saga', name],
  ['in_progress', summary.inProgress],
  ['stuck', summary.stuck],
  ['finished', summary.finished],
  ['age_seconds', seconds(summary.ageMs)],
  ['idle_workers', summary.idleWorkers],
];
