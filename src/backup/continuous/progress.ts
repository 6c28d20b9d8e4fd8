// Tells from two listings whether a writer is active. It uses no times, because a clock may have stepped.

import type { LogObject } from '../repository/names.js';

/** The last sequence number of each run. Neither merging nor retention raises one. */
export type Progress = ReadonlyMap<string, number>;

export function progressOf(logObjects: readonly LogObject[]): Progress {
  const progress = new Map<string, number>();
  for (const { run, last } of logObjects) progress.set(run.id, Math.max(last, progress.get(run.id) ?? 0));
  return progress;
}

export const hasGrown = (before: Progress, now: Progress): boolean =>
  [...now].some(([run, last]) => last > (before.get(run) ?? -1));
