// `backup list` and `backup verify`.

import { missingText } from '../../../../src/backup/changes/missing.js';
import type { Catalog, Gap, Point } from '../../../../src/backup/repository/catalog.js';
import { Damage } from '../../../../src/backup/repository/damage.js';
import { type Missing, missingIn } from '../../../../src/backup/repository/missing-markers.js';
import { fullId } from '../../../../src/backup/repository/names.js';
import { NeededKeys } from '../../../../src/backup/repository/needed-keys.js';
import type { Repository } from '../../../../src/backup/repository/repository.js';
import { chooseHistory, GAP_CAUSES } from '../../../../src/backup/repository/restore-point.js';
import { verifyHistory } from '../../../../src/backup/repository/verify.js';
import { realTimers } from '../../../../src/runtime/real.js';
import { sleep } from '../../../../src/runtime/sleep.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';
import { printsJson } from '../../output/plain-output.js';
import { withProgress } from '../../output/progress.js';
import type { Run } from '../../syntax/command-spec.js';
import { formatTime } from '../../syntax/point-in-time.js';
import { escapeBytes, fromUtf8, warn, write, writeError } from '../../text.js';
import { asBackupExit, type BackupSourceFlags, openRepository } from './backup-target.js';

/** These commands write nothing, so a signal may simply end the process. */
const { signal: NEVER } = new AbortController();

const SETTLE_ATTEMPTS = 5;
const SETTLE_PAUSE_MS = 1_000;

const pointText = ({ revision, timeMs }: Point): string => `${formatTime(timeMs)} (revision ${revision})`;
const pointJson = ({ revision, timeMs }: Point) => ({ revision, time: formatTime(timeMs) });
const revisionsText = ({ firstRevision: first, lastRevision: last }: Gap): string =>
  first > last ? 'the times in between' : first === last ? `revision ${first}` : `revisions ${first} to ${last}`;
const gapText = (gap: Gap): string =>
  `${pointText(gap.from)} to ${pointText(gap.to)}: ${GAP_CAUSES[gap.cause]}, so ${revisionsText(gap)} cannot be restored`;
const gapJson = (gap: Gap) => ({ ...gap, from: pointJson(gap.from), to: pointJson(gap.to) });
const sizeText = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`;
const bytesOf = (objects: readonly { readonly bytes: number }[]): number => objects.reduce((n, o) => n + o.bytes, 0);
const writeLines = (lines: readonly string[]): void =>
  write(fromUtf8(lines.map((line) => `${escapeControlCharacters(line)}\n`).join('')));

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

/** The empty name stands for plaintext. */
async function keysNeededBy(repository: Repository, catalog: Catalog): Promise<string[]> {
  const failures: Error[] = [];
  const keys = await new NeededKeys(repository, (error) => failures.push(error)).ofHistory(catalog, NEVER);
  const [first] = failures;
  if (first !== undefined)
    warn(escapeBytes(fromUtf8(`${catalog.history} may need an encryption key that is not shown: ${first.message}`)));
  return keys;
}

const keysText = (names: readonly string[]): string =>
  names.map((name) => (name === '' ? 'plaintext' : `key ${name}`)).join(', then ');

const catalogJson = (catalog: Catalog, keys: readonly string[], isLatest: boolean) => ({
  history: catalog.history,
  ...(isLatest && { latest: true }),
  ...(keys.some(Boolean) && { encryption_keys: keys.filter(Boolean), has_plaintext: keys.includes('') }),
  ...(catalog.hasDiverged && { diverged: true }),
  restorable: catalog.restorable.map(({ from, to }) => ({ from: pointJson(from), to: pointJson(to) })),
  gaps: catalog.gaps.map(gapJson),
  ...(incomplete(catalog).length > 0 && {
    incomplete: incomplete(catalog).map(({ until, ...one }) => ({ ...one, until: until && pointJson(until) })),
  }),
  snapshots: catalog.ranges.map(({ full }) => ({ id: fullId(full), ...pointJson(full), bytes: full.bytes })),
  log: { objects: catalog.logObjects.length, bytes: bytesOf(catalog.logObjects) },
});

const catalogLines = (catalog: Catalog, keys: readonly string[], isLatest: boolean): string[] => [
  `History ${catalog.history}${isLatest ? ' (latest)' : ''}`,
  ...(keys.some(Boolean) ? [`  encryption  ${keysText(keys)}`] : []),
  ...(catalog.hasDiverged ? ['  ended       the cluster was rolled back or rejoined, and a new history began'] : []),
  ...(catalog.ranges.length === 0 ? ['  restorable  nothing: no full snapshot has been completed'] : []),
  ...catalog.restorable.map(({ from, to }) => `  restorable  ${pointText(from)} to ${pointText(to)}`),
  ...incomplete(catalog).map((one) => `  INCOMPLETE  ${incompleteText(one)}`),
  ...catalog.gaps.map((gap) => `  GAP         ${gapText(gap)}`),
  ...catalog.ranges.map(({ full }) => `  snapshot    ${pointText(full)}, ${sizeText(full.bytes)}, ID ${fullId(full)}`),
  `  change log  ${catalog.logObjects.length} objects, ${sizeText(bytesOf(catalog.logObjects))}`,
];

const lastWriteMs = ({ log, ranges }: Catalog): number =>
  Math.max(log.at(-1)?.object.toMs ?? 0, ranges.at(-1)?.full.timeMs ?? 0);

/** Lists the histories in the order in which they end. Of several, it marks the last. */
export const list = inspecting(async (repository, catalogs, isJson) => {
  const ordered = catalogs.toSorted((a, b) => lastWriteMs(a) - lastWriteMs(b));
  const isLatest = (one: Catalog): boolean => ordered.length > 1 && one === ordered.at(-1);
  const histories = await Promise.all(
    ordered.map(async (one) => [one, await keysNeededBy(repository, one), isLatest(one)] as const),
  );
  if (isJson) writeLines([JSON.stringify({ histories: histories.map((history) => catalogJson(...history)) })]);
  else writeLines(histories.flatMap((history) => catalogLines(...history)));
});

/** A running writer may store a snapshot shortly before the log that leads to it, so such a gap gets time to close. */
async function settled(repository: Repository, listed: Catalog): Promise<Catalog> {
  let catalog = listed;
  for (let i = 0; i < SETTLE_ATTEMPTS && catalog.gaps.some(({ cause }) => cause === 'behind'); i++) {
    await sleep(realTimers, SETTLE_PAUSE_MS);
    catalog = await repository.catalog(catalog.history, NEVER);
  }
  return catalog;
}

export const verify = inspecting(async (repository, listed, isJson) => {
  const catalogs = await Promise.all(listed.map((catalog) => settled(repository, catalog)));
  const objects = catalogs.flatMap(({ ranges, log }) => [...ranges.map((r) => r.full), ...log.map((s) => s.object)]);
  const bytes = bytesOf(objects);
  for (const catalog of catalogs) {
    const keys = await keysNeededBy(repository, catalog);
    if (keys.some(Boolean)) writeError(`Encryption of ${catalog.history}: ${escapeBytes(keysText(keys))}\n`);
  }
  const problems: string[] = [];
  const gaps: object[] = [];
  await withProgress('Verifying', 'bytes', async ({ update }) => {
    let done = 0;
    const onRead = (size: number): void => {
      done += size;
      update(done, bytes);
    };
    for (const catalog of catalogs) {
      const { history, ranges } = catalog;
      if (ranges.length === 0) problems.push(`${history} has no full snapshot, so nothing can be restored`);
      const damage = new Damage();
      problems.push(...(await verifyHistory(repository, catalog, onRead, NEVER, damage)));
      const found = [...catalog.gaps, ...damage.gapsIn(catalog)].sort((a, b) => a.firstRevision - b.firstRevision);
      problems.push(...found.map((gap) => `${history} has a gap from ${gapText(gap)}`));
      problems.push(...incomplete(catalog).map((one) => `${history} ${incompleteText(one)}`));
      gaps.push(...found.map((gap) => ({ history, ...gapJson(gap) })));
    }
  });
  if (isJson) writeLines([JSON.stringify({ objects: objects.length, bytes, problems, gaps })]);
  else if (problems.length > 0) writeLines(problems);
  else writeLines([`The backup is intact: ${objects.length} objects, ${sizeText(bytes)}`]);
  if (problems.length === 0) return;
  throw new ExitError(Exit.error, `the backup has ${problems.length} problem${problems.length === 1 ? '' : 's'}`);
});
