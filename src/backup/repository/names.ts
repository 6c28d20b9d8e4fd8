// The names of a backup's objects. A listing alone tells what can be restored (docs/design/backup.md).
//
//   v1-CLUSTER-INCARNATION/full/TIME-REVISION-RUN-SEQ.db
//   v1-CLUSTER-INCARNATION/log/RUN-START-PARENT-FIRST-LAST-AFTER-REVISION-FROM-TO.log
//   v1-CLUSTER-INCARNATION/diverged/EPOCH

import type { StoredObject } from '../../runtime/object-store.js';

/** The version of the folder layout and of the names. */
export const LAYOUT = 1;

/** One uninterrupted stream of batches from one writer. No two writers share a run, so they never share a name. */
export interface Run {
  /** `EPOCH.RANDOM`. The epoch is above that of every run that the writer saw when it began. */
  readonly id: string;
  /** The sequence number of its first batch. The batches before that are those of `parent`. */
  readonly start: number;
  readonly parent: string;
}

export const NO_RUN = '0.0';

export interface LogObjectName {
  readonly run: Run;
  /** The sequence numbers of its first and last batch. */
  readonly first: number;
  readonly last: number;
  /** It holds the revisions in (`after`, `revision`]. */
  readonly after: number;
  readonly revision: number;
  /** The times of its first and last batch. */
  readonly fromMs: number;
  readonly toMs: number;
}

export interface FullName {
  readonly timeMs: number;
  readonly revision: number;
  /** The snapshot was requested after the batches of `runId` below `seq` were received, so it includes them. */
  readonly runId: string;
  readonly seq: number;
}

export type LogObject = LogObjectName & StoredObject;
export type Full = FullName & StoredObject;

const RUN = String.raw`(\d{1,15}\.[0-9a-f]{1,16})`;
const N = String.raw`(\d{1,16})`;
const LOG_OBJECT = new RegExp(`^[^/]+/log/${[RUN, N, RUN, N, N, N, N, N, N].join('-')}\\.log$`);
const FULL = new RegExp(`^[^/]+/full/${[N, N, RUN, N].join('-')}\\.db$`);
const DIVERGED = /^[^/]+\/diverged\/(\d{1,15})$/;
const HISTORY = /^v(\d+)-[0-9a-f]+-[0-9a-f]+(?=\/)/;

/** A history is the life of one incarnation of one cluster. Each has its own folder, so two never mix. */
export const historyName = (clusterId: bigint, incarnation = 0n): string =>
  `v${LAYOUT}-${clusterId.toString(16)}-${incarnation.toString(16)}`;

/**
 * The history that an incarnation starts after it has gone back `count` times. The count extends the incarnation beyond
 * its 16 digits, so that releases without timelines list and restore it like any other history.
 */
export const timelineName = (clusterId: bigint, incarnation: bigint | undefined, count: number): string =>
  count === 0
    ? historyName(clusterId, incarnation)
    : `v${LAYOUT}-${clusterId.toString(16)}-${(incarnation ?? 0n).toString(16).padStart(16, '0')}${count.toString(16).padStart(4, '0')}`;

/** The `count` of a history of this incarnation; undefined for any other. */
export function timelineOf(history: string, clusterId: bigint, incarnation: bigint | undefined): number | undefined {
  if (history === historyName(clusterId, incarnation)) return 0;
  const count = Number.parseInt(history.split('-')[2]?.slice(16) ?? '', 16);
  return count > 0 && history === timelineName(clusterId, incarnation, count) ? count : undefined;
}

/** An empty object which records that the cluster has left the timeline of the runs up to `epoch`. */
export const divergedKey = (history: string, epoch: number): string => `${history}/diverged/${epoch}`;

export function parseDiverged({ key }: StoredObject): number | undefined {
  const match = DIVERGED.exec(key);
  return match === null ? undefined : Number(match[1]);
}

export function historyOf(key: string): { readonly name: string; readonly layout: number } | undefined {
  const match = HISTORY.exec(key);
  return match === null ? undefined : { name: match[0], layout: Number(match[1]) };
}

export const epochOf = (runId: string): number => Number.parseInt(runId, 10);

/** A total order of runs, in which a run follows all that its writer saw when it began. */
export const compareRuns = (a: string, b: string): number => epochOf(a) - epochOf(b) || Number(a > b) - Number(a < b);

export const logObjectKey = (
  history: string,
  { run, first, last, after, revision, fromMs, toMs }: LogObjectName,
): string =>
  `${history}/log/${[run.id, run.start, run.parent, first, last, after, revision, fromMs, toMs].join('-')}.log`;

/** The name by which users refer to a full snapshot. */
export const fullId = ({ timeMs, revision }: FullName): string => `${timeMs}-${revision}`;

export const fullKey = (history: string, full: FullName): string =>
  `${history}/full/${fullId(full)}-${full.runId}-${full.seq}.db`;

export function parseLogObject(object: StoredObject): LogObject | undefined {
  const match = LOG_OBJECT.exec(object.key);
  if (match === null) return undefined;
  const at = (group: number): number => Number(match[group]);
  const run = { id: match[1] as string, start: at(2), parent: match[3] as string };
  return { ...object, run, first: at(4), last: at(5), after: at(6), revision: at(7), fromMs: at(8), toMs: at(9) };
}

export function parseFull(object: StoredObject): Full | undefined {
  const match = FULL.exec(object.key);
  if (match === null) return undefined;
  const at = (group: number): number => Number(match[group]);
  return { ...object, timeMs: at(1), revision: at(2), runId: match[3] as string, seq: at(4) };
}
