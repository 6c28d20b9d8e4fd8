// How many files this process may have open.

let known: number | undefined;

/** Infinity where there is no limit. Node is asked once: it makes a whole report for that. */
export function openFilesMax(): number {
  known ??= reported();
  return known;
}

function reported(): number {
  const { report } = process as { report?: { getReport(): object; excludeNetwork?: boolean } };
  if (report === undefined) return Number.POSITIVE_INFINITY;
  // It would look up the names of all peers.
  const { excludeNetwork = false } = report;
  report.excludeNetwork = true;
  const { userLimits } = report.getReport() as { userLimits?: { open_files?: { soft?: number | string } } };
  report.excludeNetwork = excludeNetwork;
  const soft = userLimits?.open_files?.soft;
  return typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY;
}
