// Reads how the calls of a service fare, for kvctl and the dashboard.
//
// Workers report their failures and long waits. A worker that is paused or blocked cannot, and a cell may have no owner, so
// the waiting calls of some cells are also read from the store.

import { getOrAdd } from '../../../collections.js';
import { WRITES_PER_TXN_MAX } from '../../base/limits.js';
import type { Layout } from '../ownership/layout.js';
import { decodeWorker } from '../ownership/records.js';
import { type GroupStatus, type ResourceStatus, readStatus } from '../ownership/status.js';
import { AGE_KEYS, ageMsOf, folder, oneKey, type Page, type Reader, readNamed } from '../shared/reader.js';
import {
  addFigures,
  type CallFigures,
  type CellFigures,
  type CellHealth,
  decodeReport,
  healthOf,
  isUnhealthy,
  NO_CALLS,
  older,
  STALLED_MS,
  worstFirst,
} from './report.js';

const RANGES_PER_READ = WRITES_PER_TXN_MAX;
/** The waiting calls of this many cells are read from the store. */
export const PROBED_CELLS_MAX = 256;
/** The age of a cell's oldest call takes a request of its own. */
const AGES_MAX = 20;
/** A call that has waited less than this is shown without an age, and so are all that came later. */
const AGE_MS_MIN = 1_000;

export interface CellStatus extends CellFigures {
  readonly health: CellHealth;
  /** Undefined if the cell has no owner. */
  readonly worker: string | undefined;
}

export interface ServiceStatus {
  /** The cells with waiting calls or recent failures, the worst first. Their number is limited. */
  readonly cells: readonly CellStatus[];
  /** The sum of `cells`, and of those for which the workers' reports had no space. */
  readonly total: CallFigures;
  /** Why waiting calls could not be read from the store. The workers' reports are still included. */
  readonly error: string | undefined;
}

export interface InspectedGroup extends GroupStatus {
  /** Undefined if nothing shows that the group has a service. */
  readonly service: ServiceStatus | undefined;
}

export const unhealthyCells = ({ cells }: ServiceStatus): CellStatus[] => cells.filter(isUnhealthy);

/**
 * Takes turns among the owners, and among the cells without one. A blocked worker stalls all its cells, so its busiest ones
 * show that. A cell without a load has just been added, probably by a call.
 */
function cellsToProbe(resources: readonly ResourceStatus[]): string[] {
  const turns = new Map<string | undefined, { next: number }>();
  return resources
    .toSorted((a, b) => (b.load ?? Number.MAX_VALUE) - (a.load ?? Number.MAX_VALUE))
    .map(({ id, owner }) => ({ id, turn: getOrAdd(turns, owner?.name, () => ({ next: 0 })).next++ }))
    .sort((a, b) => a.turn - b.turn)
    .slice(0, PROBED_CELLS_MAX)
    .map(({ id }) => id);
}

/** The cells among `ids` that have stored calls. */
async function probe(reader: Reader, layout: Layout, ids: readonly string[]): Promise<CellFigures[]> {
  const pages: Page[] = [];
  const ranges = ids.map((id) => folder(layout.calls(id), { keysOnly: true, limit: AGE_KEYS }));
  for (let at = 0; at < ranges.length; at += RANGES_PER_READ)
    pages.push(...(await reader.read(ranges.slice(at, at + RANGES_PER_READ))));
  const firstRevision = ({ kvs }: Page): number => Math.min(...kvs.map(({ modRevision }) => modRevision));
  const oldestFirst = pages
    .map((page, i) => ({ cell: ids[i] as string, page }))
    .filter(({ page }) => page.kvs.length > 0)
    .sort((a, b) => firstRevision(a.page) - firstRevision(b.page));
  const found: CellFigures[] = [];
  let areYoung = false;
  for (const { cell, page } of oldestFirst) {
    const ageMs: number | undefined =
      areYoung || found.length >= AGES_MAX ? undefined : await ageMsOf(reader, page.kvs);
    areYoung ||= ageMs !== undefined && ageMs < AGE_MS_MIN;
    found.push({ ...NO_CALLS, cell, waiting: page.count, oldestMs: areYoung ? 0 : ageMs });
  }
  return found;
}

/** Leaves out the cells that calls have just added. A busy service nearly always has some that have no owner yet. */
async function withoutWaking(reader: Reader, layout: Layout, group: GroupStatus): Promise<GroupStatus> {
  const waking = group.resources.filter(({ state }) => state === 'unassigned' || state === 'acquiring');
  if (waking.length === 0 || waking.length > RANGES_PER_READ) return group;
  if (!group.workers.some(({ state }) => state === 'active')) return group;
  const pages = await reader.read(waking.map(({ id }) => oneKey(layout.resource(id))));
  const ageMs = await ageMsOf(
    reader,
    pages.flatMap(({ kvs }) => kvs),
  );
  if (ageMs === undefined || ageMs >= STALLED_MS) return group;
  const ids = new Set(waking.map(({ id }) => id));
  const resources = group.resources.filter(({ id }) => !ids.has(id));
  return { ...group, resources, unowned: group.unowned.filter((id) => !ids.has(id)) };
}

/** Reads the status of a group, and of its service if it has one. The service adds a limited number of requests. */
export async function inspectGroup(reader: Reader, layout: Layout): Promise<InspectedGroup> {
  const group = await readStatus(reader, layout);
  const pages = await readNamed(reader, {
    workers: folder(layout.workers, {}),
    reports: folder(layout.callReports, {}),
  });
  const workers = pages.workers.kvs.map(({ value }) => decodeWorker(value));
  const isService = workers.some(({ service }) => service !== undefined);
  // The service workers of release 0.5.0 publish only that they prepare. [compat:peer]
  if (workers.length > 0 && !workers.some(({ prepares }) => prepares)) return { ...group, service: undefined };

  const reports = pages.reports.kvs.map(({ value }) => decodeReport(value));
  const figures = new Map<string, CallFigures>();
  // After a move, two workers report on one cell.
  for (const one of reports.flatMap(({ cells }) => cells))
    figures.set(one.cell, addFigures(figures.get(one.cell) ?? NO_CALLS, one));
  let error: string | undefined;
  try {
    for (const { cell, waiting, oldestMs } of await probe(reader, layout, cellsToProbe(group.resources))) {
      // Only the owner knows the calls of `worker.handle`, and only the store knows those that the owner has not seen.
      const known = figures.get(cell) ?? NO_CALLS;
      const waits = { waiting: Math.max(known.waiting, waiting), oldestMs: older(known.oldestMs, oldestMs) };
      figures.set(cell, { ...known, ...waits });
    }
  } catch (failure) {
    error = (failure as Error).message;
  }
  if (!isService && figures.size === 0) return { ...group, service: undefined };

  const owners = new Map(group.resources.filter(({ id }) => figures.has(id)).map(({ id, owner }) => [id, owner?.name]));
  const cells = Array.from(figures, ([cell, one]) => ({
    ...one,
    cell,
    health: healthOf(one),
    worker: owners.get(cell),
  }));
  const total = [...cells, ...reports.map(({ rest }) => rest)].reduce(addFigures, NO_CALLS);
  return { ...(await withoutWaking(reader, layout, group)), service: { cells: cells.sort(worstFirst), total, error } };
}
