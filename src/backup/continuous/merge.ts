// Merges the small log objects, first by minute and later by hour, so that listings stay short.

import type { Catalog, Slice } from '../repository/catalog.js';
import { isStepBack } from '../repository/log-times.js';
import type { Repository } from '../repository/repository.js';
import { readLog } from '../repository/restore-point.js';
import { backupLimits } from './settings.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** Returns groups of adjacent slices, each to become one log object. `isUsable` excludes damaged log objects. */
export function mergeGroups({ log }: Catalog, isUsable: (key: string) => boolean): Slice[][] {
  const endMs = log.at(-1)?.object.toMs ?? 0;
  /** The hour or else the minute of a time, if it is over. */
  const periodOf = (ms: number): string | undefined => {
    const length = [HOUR_MS, MINUTE_MS].find((each) => Math.floor(ms / each) !== Math.floor(endMs / each));
    return length === undefined ? undefined : `${length}/${Math.floor(ms / length)}`;
  };
  const groups: { readonly id: string; readonly slices: Slice[]; bytes: number }[] = [];
  for (const slice of log) {
    const { object, from, to } = slice;
    const period = periodOf(object.toMs);
    if (period === undefined || from !== object.first || to !== object.last || !isUsable(object.key)) continue;
    const id = `${object.run.id} ${period}`;
    const group = groups.at(-1);
    const last = group?.slices.at(-1);
    // The names must still show where a clock was set back.
    const isAdjacent = group?.id === id && last?.to === from - 1 && !isStepBack(last.object.toMs, object.fromMs);
    if (isAdjacent && group.bytes + object.bytes <= backupLimits.mergedBytesMax) {
      group.slices.push(slice);
      group.bytes += object.bytes;
    } else groups.push({ id, slices: [slice], bytes: object.bytes });
  }
  return groups.map(({ slices }) => slices).filter(({ length }) => length > 1);
}

/** Writes the merged log object. The small ones are removed by a later pass, so that no listing misses both. */
export function merge(
  repository: Repository,
  history: string,
  group: readonly Slice[],
  signal: AbortSignal,
): Promise<void> {
  const { last, revision, toMs } = (group.at(-1) as Slice).object;
  const name = { ...(group[0] as Slice).object, last, revision, toMs };
  return repository.writeLogObject(history, name, readLog(repository, history, group, signal), signal);
}
