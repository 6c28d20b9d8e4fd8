// `backup list` and `backup verify`.

import { missingText } from '../../../src/backup/changes/missing.js';
import type { Catalog, Gap, Point } from '../../../src/backup/repository/catalog.js';
import { type Missing, missingIn } from '../../../src/backup/repository/missing-markers.js';
import { fullId } from '../../../src/backup/repository/names.js';
import type { Repository } from '../../../src/backup/repository/repository.js';
import { chooseHistory, GAP_CAUSES } from '../../../src/backup/repository/restore-point.js';
import { verifyHistory } from '../../../src/backup/repository/verify.js';
import { escapeControlCharacters } from '../../../src/terminal-text.js';
import { asBackupExit, type BackupSourceFlags, openRepository } from '../backup-target.js';
import type { Run } from '../command-spec.js';
import type { Context } from '../context.js';
import { Exit, ExitError } from '../exit.js';
import { printsJson } from '../plain-output.js';
import { formatTime } from '../point-in-time.js';
import { withProgress } from '../progress.js';
import { fromUtf8, write } from '../text.js';

/** These commands write nothing, so a signal may simply end the process. */
const { signal: NEVER } = new AbortController();

const pointText = ({ revision, timeMs }: Point): string => `${formatTime(timeMs)} (revision ${revision})`;
const pointJson = ({ revision, timeMs }: Point) => ({ revision, time: formatTime(timeMs) });
const gapText = ({ from, to, cause }: Gap): string => `${pointText(from)} to ${pointText(to)}: ${GAP_CAUSES[cause]}`;
const sizeText = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`;
const bytesOf = (objects: readonly { readonly bytes: number }[]): number => objects.reduce((n, o) => n + o.bytes, 0);
const writeLines = (lines: readonly string[]): void =>
  write(fromUtf8(lines.map((line) => `${escapeControlCharacters(line)}\n`).join('')));

/** Joins the ranges that overlap. */
function restorable({ ranges }: Catalog): { from: Point; to: Point }[] {
  const spans: { from: Point; to: Point }[] = [];
  for (const { full, end } of ranges) {
    const last = spans.at(-1);
    const overlaps = last !== undefined && full.revision <= last.to.revision && full.timeMs <= last.to.timeMs;
    if (!overlaps) spans.push({ from: full, to: end });
    else if (end.timeMs >= last.to.timeMs) last.to = end;
  }
  return spans;
}

type Incomplete = Missing & { readonly until: Point | undefined };

/** For each full snapshot, what is lacking from there to the next one. Without `until`, the end of the backup lacks it. */
const incomplete = ({ ranges, markers }: Catalog): Incomplete[] =>
  ranges.flatMap(({ full }, i) => {
    const until = ranges[i + 1]?.full;
    return missingIn(full, (until?.seq ?? Number.POSITIVE_INFINITY) - 1, markers).map((one) => ({ ...one, until }));
  });

const incompleteText = ({ until, ...one }: Incomplete): string =>
  `lacks ${missingText(one)}, which was unreachable${until === undefined ? '' : `; until ${pointText(until)}`}`;

const inspecting =
  (work: (repository: Repository, catalogs: Catalog[], isJson: boolean) => Promise<void>): Run =>
  async (context: Context, [location = '']) => {
    const isJson = printsJson(context);
    const { history } = context.options<BackupSourceFlags>();
    try {
      const repository = await openRepository(context, location);
      const all = await repository.catalogs(NEVER);
      const isAll = history === '' && all.length > 0;
      await work(repository, isAll ? all : [chooseHistory(repository.store.location, all, history)], isJson);
    } catch (error) {
      throw asBackupExit(error);
    }
  };

const catalogJson = (catalog: Catalog) => ({
  history: catalog.history,
  ...(catalog.hasDiverged && { diverged: true }),
  restorable: restorable(catalog).map(({ from, to }) => ({ from: pointJson(from), to: pointJson(to) })),
  gaps: catalog.gaps.map(({ from, to, cause }) => ({ from: pointJson(from), to: pointJson(to), cause })),
  ...(incomplete(catalog).length > 0 && {
    incomplete: incomplete(catalog).map(({ until, ...one }) => ({ ...one, until: until && pointJson(until) })),
  }),
  snapshots: catalog.ranges.map(({ full }) => ({ id: fullId(full), ...pointJson(full), bytes: full.bytes })),
  log: { objects: catalog.logObjects.length, bytes: bytesOf(catalog.logObjects) },
});

const catalogLines = (catalog: Catalog): string[] => [
  `History ${catalog.history}`,
  ...(catalog.hasDiverged ? ['  ended       the cluster was rolled back or rejoined, and a new history began'] : []),
  ...(catalog.ranges.length === 0 ? ['  restorable  nothing: no full snapshot has been completed'] : []),
  ...restorable(catalog).map(({ from, to }) => `  restorable  ${pointText(from)} to ${pointText(to)}`),
  ...incomplete(catalog).map((one) => `  INCOMPLETE  ${incompleteText(one)}`),
  ...catalog.gaps.map((gap) => `  GAP         ${gapText(gap)}`),
  ...catalog.ranges.map(({ full }) => `  snapshot    ${pointText(full)}, ${sizeText(full.bytes)}, ID ${fullId(full)}`),
  `  change log  ${catalog.logObjects.length} objects, ${sizeText(bytesOf(catalog.logObjects))}`,
];

export const list = inspecting(async (_, catalogs, isJson) => {
  writeLines(isJson ? [JSON.stringify({ histories: catalogs.map(catalogJson) })] : catalogs.flatMap(catalogLines));
});

export const verify = inspecting(async (repository, catalogs, isJson) => {
  const objects = catalogs.flatMap(({ ranges, log }) => [...ranges.map((r) => r.full), ...log.map((s) => s.object)]);
  const bytes = bytesOf(objects);
  const problems: string[] = [];
  await withProgress('Verifying', 'bytes', async ({ update }) => {
    let done = 0;
    const onRead = (size: number): void => {
      done += size;
      update(done, bytes);
    };
    for (const catalog of catalogs) {
      const { history, ranges, gaps } = catalog;
      if (ranges.length === 0) problems.push(`${history} has no full snapshot, so nothing can be restored`);
      problems.push(...gaps.map((gap) => `${history} has a gap from ${gapText(gap)}`));
      for (const one of incomplete(catalog))
        if (one.until === undefined) problems.push(`${history} ${incompleteText(one)}`);
      problems.push(...(await verifyHistory(repository, catalog, onRead, NEVER)));
    }
  });
  if (isJson) writeLines([JSON.stringify({ objects: objects.length, bytes, problems })]);
  else if (problems.length > 0) writeLines(problems);
  else writeLines([`The backup is intact: ${objects.length} objects, ${sizeText(bytes)}`]);
  if (problems.length === 0) return;
  throw new ExitError(Exit.error, `the backup has ${problems.length} problem${problems.length === 1 ? '' : 's'}`);
});
