// The metrics of `recipe export`. A figure that is unknown has no series.

import type { GroupStatus, ResourceState, WorkerState } from '../../../../src/client/index.js';
import { faultsOf, isUnhealthy } from '../../../../src/client/recipes/service/status/report.js';
import {
  type CellStatus,
  cellsWithDeadLetters,
  type ServiceStatus,
} from '../../../../src/client/recipes/service/status/status.js';
import { imbalanceOf } from '../../../../src/client/recipes/status/balance.js';
import type { LabelName } from '../../../../src/observability/metrics/labels.js';
import type { Series, Sources } from '../../../../src/observability/sources.js';
import type { Survey } from './survey.js';

const RESOURCE_STATES: readonly ResourceState[] = [
  'owned',
  'acquiring',
  'failing',
  'blocked',
  'reserved',
  'unassigned',
];
const WORKER_STATES: readonly WorkerState[] = ['active', 'joining', 'draining', 'failing'];

/** Only the worst unhealthy cells have series of their own. In a healthy service, each scrape would name other cells. */
const CELLS_MAX = 10;

type Figures = Iterable<readonly [label: string, value: number | undefined]>;

const seconds = (ms: number | undefined): number | undefined => (ms === undefined ? undefined : ms / 1_000);

const countsOf = (items: readonly { readonly state: string }[], states: readonly string[]): Figures =>
  states.map((state) => [state, items.filter((item) => item.state === state).length]);

/** Several workers may have one name, but not one series. */
function sumsByName({ workers }: GroupStatus, field: 'resources' | 'load'): Figures {
  const sums = new Map<string, number>();
  for (const { name, [field]: value } of workers)
    if (value !== undefined) sums.set(name, (sums.get(name) ?? 0) + value);
  return sums;
}

const servicesOf = ({ groups }: Survey): Map<string, ServiceStatus> =>
  new Map([...groups].flatMap(([name, { service }]) => (service === undefined ? [] : [[name, service]])));

const byCell =
  (read: (cell: CellStatus) => number | undefined) =>
  ({ cells }: ServiceStatus): Figures =>
    cells
      .filter(isUnhealthy)
      .slice(0, CELLS_MAX)
      .map((one) => [one.cell, read(one)]);

export function addRecipeMetrics(sources: Sources, latest: () => Survey): void {
  const gaugesOf = <Status>(recipes: () => ReadonlyMap<string, Status>) => {
    const add = (name: string, help: string, labels: LabelName[], read: (status: Status) => Figures): void =>
      sources.add({ name, help, type: 'gauge', labels: ['name', ...labels] }, function* (): Generator<Series> {
        for (const [recipe, status] of recipes())
          for (const [label, value] of read(status))
            if (value !== undefined) yield [[recipe, ...labels.map(() => label)], value];
      });
    return {
      one: (name: string, help: string, read: (status: Status) => number | undefined): void =>
        add(name, help, [], (status) => [['', read(status)]]),
      by: (label: LabelName, name: string, help: string, read: (status: Status) => Figures): void =>
        add(name, help, [label], read),
    };
  };

  const groups = gaugesOf(() => latest().groups);
  groups.by(
    'state',
    'hexkeep_ownership_resources',
    'Resources of a group, or lanes of a service: `owned`, or the reason why not.',
    (group) => countsOf(group.resources, RESOURCE_STATES),
  );
  groups.by('state', 'hexkeep_ownership_workers', 'Workers of a group.', (group) =>
    countsOf(group.workers, WORKER_STATES),
  );
  groups.by('worker', 'hexkeep_ownership_worker_resources', 'Resources of a worker.', (group) =>
    sumsByName(group, 'resources'),
  );
  groups.by('worker', 'hexkeep_ownership_worker_load', 'The load that a worker reports.', (group) =>
    sumsByName(group, 'load'),
  );
  groups.one(
    'hexkeep_ownership_imbalance_ratio',
    'The highest load of an active worker divided by its fair share.',
    imbalanceOf,
  );

  const services = gaugesOf(() => servicesOf(latest()));
  services.by('state', 'hexkeep_service_unhealthy_cells', 'Cells that are `stalled` or `failing`.', ({ cells }) =>
    ['stalled', 'failing'].map((state) => [state, cells.filter(({ health }) => health === state).length]),
  );
  services.one(
    'hexkeep_service_waiting_calls',
    'Calls that wait or run, with the sends and timers that are due.',
    ({ total }) => total.waiting,
  );
  services.one('hexkeep_service_oldest_call_seconds', 'How long the oldest call has waited.', ({ total }) =>
    seconds(total.oldestMs),
  );
  services.by(
    'kind',
    'hexkeep_service_recent_failures',
    'Calls of the last minute that ended with a `timeout`, `conflict`, `crash` or `refusal`, a failed `retry` of a send or a timer, or another error of their `method`.',
    ({ total }) => Object.entries(total.failures),
  );
  services.by(
    'cell',
    'hexkeep_service_cell_waiting_calls',
    'Calls of a cell that wait or run.',
    byCell(({ waiting }) => waiting),
  );
  services.by(
    'cell',
    'hexkeep_service_cell_oldest_call_seconds',
    "How long a cell's oldest call has waited.",
    byCell(({ oldestMs }) => seconds(oldestMs)),
  );
  services.by(
    'cell',
    'hexkeep_service_cell_recent_failures',
    "A cell's failed calls of the last minute, without those of the kind `method`.",
    byCell(faultsOf),
  );
  services.one(
    'hexkeep_service_dead_letters',
    'Sends and timers that have no attempts left.',
    ({ total }) => total.deadLetters,
  );
  services.by(
    'cell',
    'hexkeep_service_cell_dead_letters',
    'The dead letters of the ten cells that have the most.',
    (service) =>
      cellsWithDeadLetters(service)
        .slice(0, CELLS_MAX)
        .map(({ cell, deadLetters }) => [cell, deadLetters]),
  );

  const queues = gaugesOf(() => latest().queues);
  queues.by(
    'state',
    'hexkeep_queue_jobs',
    'Jobs that are `ready`, `delayed`, `active` or `dead`.',
    ({ ready, delayed, active, dead }) => Object.entries({ ready, delayed, active, dead }),
  );
  queues.one('hexkeep_queue_age_seconds', 'How long the oldest ready or due job has waited.', ({ ageMs }) =>
    seconds(ageMs),
  );
  queues.one('hexkeep_queue_idle_workers', 'Workers that wait for a job.', ({ idleWorkers }) => idleWorkers);

  const outboxes = gaugesOf(() => latest().outboxes);
  outboxes.one('hexkeep_outbox_messages', 'Messages that are not acknowledged.', ({ messages }) => messages);
  outboxes.one('hexkeep_outbox_lag_seconds', 'The age of the oldest message.', ({ lagMs }) => seconds(lagMs));
  outboxes.one('hexkeep_outbox_consumers', 'The consumer and its standbys.', ({ consumers }) => consumers);

  const sagas = gaugesOf(() => latest().sagas);
  sagas.by(
    'state',
    'hexkeep_sagas',
    'Sagas that are `in_progress`, `stuck` or `finished`.',
    ({ inProgress, stuck, finished }) => Object.entries({ in_progress: inProgress, stuck, finished }),
  );
  sagas.one(
    'hexkeep_saga_age_seconds',
    'How long the oldest saga that could run has waited for a worker.',
    ({ ageMs }) => seconds(ageMs),
  );
}
