// The open-file limit of this process.

import { readFileSync } from 'node:fs';

/** The fraction of the limit that client connections leave for the tables and block files of the state. */
export const STORE_SHARE = 1 / 5;

let known: number | undefined;

/** Returns Infinity if there is no limit. */
export function openFilesMax(): number {
  known ??= fromProc() ?? reported();
  return known;
}

function fromProc(): number | undefined {
  try {
    const soft = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
    return soft === undefined ? undefined : Number(soft);
  } catch {
    return undefined;
  }
}

/** This works on every system, but Node.js builds a whole diagnostic report for it. */
function reported(): number {
  const { report } = process as { report?: { getReport(): object; excludeNetwork?: boolean } };
  if (report === undefined) return Number.POSITIVE_INFINITY;
  // Without `excludeNetwork` the report does a reverse DNS lookup for every open socket.
  const { excludeNetwork = false } = report;
  report.excludeNetwork = true;
  const { userLimits } = report.getReport() as { userLimits?: { open_files?: { soft?: number | string } } };
  report.excludeNetwork = excludeNetwork;
  const soft = userLimits?.open_files?.soft;
  return typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY;
}
