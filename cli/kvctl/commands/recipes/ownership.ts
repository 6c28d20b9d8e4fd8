// `kvctl ownership`.

import type { GroupStatus, ResourceStatus, WorkerStatus } from '../../../../src/client/index.js';
import { isLane, laneFor } from '../../../../src/client/recipes/ownership/lanes.js';
import { pause } from '../../../../src/timer.js';
import { refuse } from '../../exit.js';
import type { ReportList, ReportRecord } from '../../output/report.js';
import { fail, inspect, limited, onRecipe, print, requireGroup, type Target, warnOf } from './command.js';
import { cellRecord, figure, gapOf, groupRecord, serviceRecords } from './records.js';

const POLL_MS = 500;

const workerRecord = (worker: WorkerStatus): ReportRecord => [
  ['worker', worker.name],
  ['state', worker.state],
  ['resources', worker.resources],
  ['load', figure(worker.load)],
  ['weight', worker.weight],
  ['cap', figure(worker.resourcesMax)],
  ['zone', worker.zone],
  ['address', worker.address],
  ['lease', worker.lease],
];

const resourceRecord = ({ id, state, owner, worker, load, error = '' }: ResourceStatus): ReportRecord => [
  ['resource', id],
  ['state', state],
  ['worker', owner?.name ?? worker ?? ''],
  ['token', figure(owner?.token)],
  ['load', figure(load)],
  ['error', error],
];

/** Lanes with the same state, worker and error share one row of the table. */
function summaryOf(unowned: readonly ResourceStatus[]): ReportRecord[] {
  const rows = Map.groupBy(unowned, ({ id, state, worker, error }) =>
    isLane(id) ? JSON.stringify([state, worker, error]) : `/${id}`,
  );
  return Array.from(rows.values(), (alike) => {
    const first = alike[0] as ResourceStatus;
    return resourceRecord(alike.length === 1 ? first : { ...first, id: `${alike.length} lanes` });
  });
}

const workerList = (workers: readonly WorkerStatus[]): ReportList => ({
  title: 'workers',
  records: workers.map(workerRecord),
});

const isUnowned = ({ state }: ResourceStatus): boolean => state !== 'owned';
const named = ({ workers }: GroupStatus, worker: string): WorkerStatus[] =>
  workers.filter(({ name }) => name === worker);

async function read(target: Target): Promise<GroupStatus> {
  await requireGroup(target);
  return target.client.ownership.group(target.name).status();
}

export const status = onRecipe(async (target) => {
  const { context, name } = target;
  await requireGroup(target);
  const group = await inspect(await context.connection(), name);
  // The table counts the lanes instead of listing them, so the limit would only make that number wrong.
  const { lanes = [], others = [] } = Object.groupBy(group.resources.filter(isUnowned), ({ id }) =>
    isLane(id) ? 'lanes' : 'others',
  );
  const unowned = [...lanes, ...(await limited(context, others))];
  const cells = (await limited(context, group.service?.cells ?? [])).map(cellRecord);
  await print(
    context,
    '',
    { title: 'groups', records: [groupRecord(name, group)] },
    workerList(group.workers),
    { title: 'unowned', records: unowned.map(resourceRecord), summary: summaryOf(unowned) },
    { title: 'services', records: serviceRecords(name, group) },
    { title: 'cells', records: cells },
  );
  if ((group.service?.total.deadLetters ?? 0) > 0)
    warnOf('some sends or timers have no attempts left; "kvctl service dead" lists them with their errors');
  const gap = gapOf(group);
  if (gap !== undefined) fail(`some waiting calls may be missing: ${gap}`);
});

/** The status of each of the cells `ids` is that of its lane. */
function cellsAmong(lanes: readonly ResourceStatus[], ids: readonly string[]): ResourceStatus[] {
  return [...new Set(ids)].flatMap((id) => {
    const lane = lanes.find((one) => one.id === laneFor(id));
    return lane === undefined ? [] : { ...lane, id };
  });
}

export const owners = onRecipe(async (target) => {
  const { context, name, rest } = target;
  const { resources: all } = await read(target);
  const namesCells = rest.length > 0 && all.some(({ id }) => isLane(id));
  const resources = namesCells ? cellsAmong(all, rest) : all;
  const { unowned } = context.options<{ unowned: boolean }>();
  const missing = rest.filter((given) => !resources.some(({ id }) => id === given));
  if (missing.length > 0)
    fail(`the group ${JSON.stringify(name)} does not have these resources: ${missing.join(', ')}`);
  const selected = resources.filter(
    (one) => (rest.length === 0 || rest.includes(one.id)) && (!unowned || isUnowned(one)),
  );
  const shown = await limited(
    context,
    selected.sort((a, b) => (b.load ?? 0) - (a.load ?? 0)),
  );
  const records = shown.map(
    (one): ReportRecord => (namesCells ? [...resourceRecord(one), ['lane', laneFor(one.id)]] : resourceRecord(one)),
  );
  await print(context, 'No such resources.', { title: 'resources', records });
});

function workerOf({ rest }: Target): string {
  return rest.length === 1 ? (rest[0] as string) : refuse("give two arguments: the group and the worker's name");
}

export const drain = onRecipe(async (target) => {
  const { context, client, name } = target;
  const worker = workerOf(target);
  const { wait: waitMs } = context.options<{ wait: number }>();
  let group = await read(target);
  if (named(group, worker).length === 0)
    fail(`the group ${JSON.stringify(name)} has no worker ${JSON.stringify(worker)}`);
  await client.ownership.group(name).drain(worker);
  const left = (): number => named(group, worker).reduce((sum, { resources }) => sum + resources, 0);
  for (const endMs = performance.now() + waitMs; ; await pause(POLL_MS)) {
    group = await read(target);
    if (left() === 0 || performance.now() >= endMs) break;
  }
  await print(context, 'The worker has left.', workerList(named(group, worker)));
  if (waitMs > 0 && left() > 0)
    fail(
      `the worker is draining, but its resources have not all moved: check that other workers are active and below their caps`,
    );
});

export const undrain = onRecipe(async (target) => {
  const worker = workerOf(target);
  if (!(await read(target)).drained.includes(worker)) fail(`the worker ${JSON.stringify(worker)} is not drained`);
  const group = target.client.ownership.group(target.name);
  await group.undrain(worker);
  await print(target.context, 'No worker has this name now.', workerList(named(await group.status(), worker)));
});
