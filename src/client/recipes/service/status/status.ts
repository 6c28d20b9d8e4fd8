// Reads how the calls of a service fare, for kvctl and the dashboard.
//
// Workers report their failures and long waits. A worker that is paused or blocked cannot, none knows more than it has in
// memory, and a lane may have no owner. So what waits is also read from the store, as are the dead letters.

import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import { laneOf } from '../../ownership/lanes.js';
import type { Layout } from '../../ownership/layout.js';
import { decodeWorker } from '../../ownership/records.js';
import { type GroupStatus, readStatus } from '../../ownership/status.js';
import { ageMsOf, folder, oneKey, type Reader, readNamed } from '../../shared/reader.js';
import { decodeFormat, gapOfFormat } from '../migration/format.js';
import { hasOldCell } from './old-cells.js';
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

export interface CellStatus extends CellFigures {
  readonly health: CellHealth;
  /** Undefined if the cell's lane has no owner. */
  readonly worker: string | undefined;
}

export interface ServiceStatus {
  /** The cells with waiting calls, recent failures or dead letters, the worst first. Their number is limited. */
  readonly cells: readonly CellStatus[];
  /** The sum of `cells`, and of those that are not named. */
  readonly total: CallFigures;
  /** Why waiting calls could not be read from the store. The workers' reports are still included. */
  readonly error: string | undefined;
  /** Set, like `error`, while keys of the service are outside its lanes. It has the progress, and no stored text. */
  readonly migration: string | undefined;
}

export interface InspectedGroup extends GroupStatus {
  /** Undefined if nothing shows that the group has a service. */
  readonly service: ServiceStatus | undefined;
}

export const unhealthyCells = ({ cells }: ServiceStatus): CellStatus[] => cells.filter(isUnhealthy);

/** Those with the most come first. */
export const cellsWithDeadLetters = ({ cells }: ServiceStatus): CellStatus[] =>
  cells.filter(({ deadLetters }) => deadLetters > 0).sort((a, b) => b.deadLetters - a.deadLetters);

function reportedCells(reports: readonly CallReport[]): Map<string, CallFigures> {
  const figures = new Map<string, CallFigures>();
  // After a move, two workers report on one cell, each with its own calls.
  for (const one of reports.flatMap(({ cells }) => cells))
    figures.set(one.cell, addFigures(figures.get(one.cell) ?? NO_CALLS, one));
  return figures;
}

/** Only the owner knows the calls of `worker.handle`, and only the store knows those that the owner has not seen. */
const withProbed = (reported: CallFigures, probed: CallFigures): CallFigures => ({
  ...reported,
  waiting: Math.max(reported.waiting, probed.waiting),
  oldestMs: older(reported.oldestMs, probed.oldestMs),
  deadLetters: probed.deadLetters,
});

/** Leaves out the resources that were just added, and are about to get an owner. A worker removes those that are no lanes. */
async function withoutNew(reader: Reader, layout: Layout, group: GroupStatus): Promise<GroupStatus> {
  const added = group.resources.filter(({ state }) => state === 'unassigned' || state === 'acquiring');
  if (added.length === 0 || added.length > RANGES_PER_READ) return group;
  if (!group.workers.some(({ state }) => state === 'active')) return group;
  const pages = await reader.read(added.map(({ id }) => oneKey(layout.resource(id))));
  const ageMs = await ageMsOf(
    reader,
    pages.flatMap(({ kvs }) => kvs),
  );
  if (ageMs === undefined || ageMs >= STALLED_MS) return group;
  const ids = new Set(added.map(({ id }) => id));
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
    format: oneKey(layout.format),
  });
  const workers = pages.workers.kvs.map(({ value }) => decodeWorker(value));
  const format = decodeFormat(pages.format.kvs[0]?.value);
  const isService = format.state !== 'missing' || workers.some(({ service }) => service !== undefined);
  if (workers.length > 0 && !isService) return { ...group, service: undefined };
  // A worker of this release stores the format before it joins.
  const isOld = format.state === 'missing' && (workers.length > 0 || (await hasOldCell(reader, layout)));
  const migration = gapOfFormat(format, isOld);

  const reports = pages.reports.kvs.map(({ value }) => decodeReport(value));
  const figures = reportedCells(reports);
  const rest = reports.map((report) => report.rest).reduce(addFigures, NO_CALLS);
  const reportedWaiting = [...figures.values()].reduce(addFigures, rest).waiting;
  const { cells: probed, waiting, deadLetters, error: probeError } = await probe(reader, layout, agesMax);
  const error = migration ?? probeError;
  for (const one of probed) figures.set(one.cell, withProbed(figures.get(one.cell) ?? NO_CALLS, one));
  if (!isService && figures.size === 0 && error === undefined) return { ...group, service: undefined };

  const owners = new Map(group.resources.map(({ id, owner }) => [id, owner?.name]));
  const cells = Array.from(figures, ([cell, one]) => ({
    ...one,
    cell,
    health: healthOf(one),
    worker: owners.get(laneOf(cell)),
  }));
  const named = cells.reduce(addFigures, NO_CALLS);
  // The store and the reports count many of the same calls, and neither names all its cells.
  const total = {
    ...addFigures(named, rest),
    waiting: Math.max(named.waiting, reportedWaiting, waiting),
    deadLetters: Math.max(named.deadLetters, deadLetters),
  };
  return {
    ...(await withoutNew(reader, layout, group)),
    service: { cells: cells.sort(worstFirst), total, error, migration },
  };
}
