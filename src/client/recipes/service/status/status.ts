// Reads how the calls of a service fare, for kvctl and the dashboard.
//
// Workers report their failures, long waits and dead letters. A worker that is paused or blocked cannot, and a cell may have
// no owner. So what waits in some cells is also read from the store.

import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import type { Layout } from '../../ownership/layout.js';
import { decodeWorker } from '../../ownership/records.js';
import { type GroupStatus, type ResourceStatus, readStatus } from '../../ownership/status.js';
import { ageMsOf, folder, oneKey, type Reader, readNamed } from '../../shared/reader.js';
import { probe } from './probe.js';
import {
  addFigures,
  type CallFigures,
  type CallReport,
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

export interface CellStatus extends CellFigures {
  readonly health: CellHealth;
  /** Undefined if the cell has no owner. */
  readonly worker: string | undefined;
}

export interface ServiceStatus {
  /** The cells with waiting calls, recent failures or dead letters, the worst first. Their number is limited. */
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

/** Those with the most come first. */
export const cellsWithDeadLetters = ({ cells }: ServiceStatus): CellStatus[] =>
  cells.filter(({ deadLetters }) => deadLetters > 0).sort((a, b) => b.deadLetters - a.deadLetters);

/**
 * Takes turns among the owners, and among the cells without one. A blocked worker stalls all its cells, so its busiest ones
 * show that. A cell without a load has just been added, probably by a call.
 */
function cellsToProbe(resources: readonly ResourceStatus[]): string[] {
  const turns = new Map<string | undefined, number>();
  const takeTurn = (owner: string | undefined): number => {
    const turn = turns.get(owner) ?? 0;
    turns.set(owner, turn + 1);
    return turn;
  };
  return resources
    .toSorted((a, b) => (b.load ?? Number.MAX_VALUE) - (a.load ?? Number.MAX_VALUE))
    .map(({ id, owner }) => ({ id, turn: takeTurn(owner?.name) }))
    .sort((a, b) => a.turn - b.turn)
    .slice(0, PROBED_CELLS_MAX)
    .map(({ id }) => id);
}

/** How many cells have no owner to report what waits in them, and are not among those that are read from the store. */
export function unreadCells(resources: readonly ResourceStatus[]): number {
  const probed = new Set(cellsToProbe(resources));
  return resources.filter(({ id, owner }) => owner === undefined && !probed.has(id)).length;
}

function reportedCells(reports: readonly CallReport[]): Map<string, CallFigures> {
  const figures = new Map<string, CallFigures>();
  for (const one of reports.flatMap(({ cells }) => cells)) {
    // After a move, two workers report on one cell. Each has its own calls, but both have the same dead letters.
    const other = figures.get(one.cell) ?? NO_CALLS;
    figures.set(one.cell, { ...addFigures(other, one), deadLetters: Math.max(other.deadLetters, one.deadLetters) });
  }
  return figures;
}

/** Only the owner knows the calls of `worker.handle`, and only the store knows those that the owner has not seen. */
const withProbed = (reported: CallFigures, probed: CallFigures): CallFigures => ({
  ...reported,
  waiting: Math.max(reported.waiting, probed.waiting),
  oldestMs: older(reported.oldestMs, probed.oldestMs),
  deadLetters: Math.max(reported.deadLetters, probed.deadLetters),
});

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

/**
 * Reads the status of a group, and of its service if it has one. The service adds a limited number of requests, among them
 * one for the age of each of `agesMax` cells.
 */
export async function inspectGroup(reader: Reader, layout: Layout, agesMax?: number): Promise<InspectedGroup> {
  const group = await readStatus(reader, layout);
  const pages = await readNamed(reader, {
    workers: folder(layout.workers, {}),
    reports: folder(layout.callReports, {}),
  });
  const workers = pages.workers.kvs.map(({ value }) => decodeWorker(value));
  const isService = workers.some(({ service }) => service !== undefined);
  if (workers.length > 0 && !isService) return { ...group, service: undefined };

  const reports = pages.reports.kvs.map(({ value }) => decodeReport(value));
  const reported = reportedCells(reports);
  const { cells: probed, error } = await probe(reader, layout, cellsToProbe(group.resources), agesMax);
  const figures = new Map(reported);
  for (const one of probed) figures.set(one.cell, withProbed(reported.get(one.cell) ?? NO_CALLS, one));
  if (!isService && figures.size === 0 && error === undefined) return { ...group, service: undefined };

  const owners = new Map(group.resources.filter(({ id }) => figures.has(id)).map(({ id, owner }) => [id, owner?.name]));
  const cells = Array.from(figures, ([cell, one]) => ({
    ...one,
    cell,
    health: healthOf(one),
    worker: owners.get(cell),
  }));
  const rest = reports.map((report) => report.rest).reduce(addFigures, NO_CALLS);
  // The probe finds dead letters that the reports have only in their sums.
  const unnamed = cells.filter(({ cell, worker }) => worker !== undefined && !reported.has(cell));
  const deadLetters = Math.max(0, rest.deadLetters - unnamed.reduce(addFigures, NO_CALLS).deadLetters);
  const total = cells.reduce(addFigures, { ...rest, deadLetters });
  return { ...(await withoutWaking(reader, layout, group)), service: { cells: cells.sort(worstFirst), total, error } };
}
