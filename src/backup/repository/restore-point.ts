// Opens a backup at a revision or a time, as a snapshot.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import { ConfigError } from '../../errors.js';
import { MissingObjectError } from '../../runtime/object-store.js';
import { type ReplayTarget, replay } from '../changes/replay.js';
import { repeatable, type SnapshotSource } from '../snapshot-source.js';
import { timeText } from '../time-text.js';
import { type Catalog, endOf, type Point, type Range, type Slice } from './catalog.js';
import { fullId } from './names.js';
import { ReadAhead } from './read-ahead.js';
import type { Repository } from './repository.js';
import { type Place, placeAmongSteps } from './time-place.js';

/** Without `revision` and `timeMs`, it selects the end of the backup, which must not lie behind a gap. */
export interface BackupTarget {
  readonly revision?: number | undefined;
  readonly timeMs?: number | undefined;
  /** Required if the repository holds several histories. */
  readonly history?: string | undefined;
  /** The ID of the full snapshot to start from. Default: the newest one that reaches the target. */
  readonly snapshot?: string | undefined;
}

export interface OpenedBackup {
  readonly source: SnapshotSource;
  readonly history: string;
  readonly range: Range;
}

export const GAP_CAUSES = {
  compacted: 'history was compacted before it was copied',
  missing: 'objects are missing',
  behind: 'the newest objects of the change log are missing, or were not written',
  damaged: 'objects cannot be read',
  diverged: 'the cluster was rolled back, and the later changes belong to another timeline',
  restarted: 'another writer began the backup at the same time, from its own full snapshot',
} as const;

const pointText = ({ revision, timeMs }: Point): string => `revision ${revision} (${timeText(timeMs)})`;

/** Rejects with ConfigError if the backup does not cover `target`. Damage is reported while the source is read. */
export async function openBackup(
  repository: Repository,
  target: BackupTarget,
  signal: AbortSignal,
): Promise<OpenedBackup> {
  const catalog = chooseHistory(repository.store.location, await repository.catalogs(signal), target.history);
  const { history, log } = catalog;
  const { revision, timeMs } = target;
  const read = async function* (slices: readonly Slice[]): AsyncGenerator<ChangeBatch> {
    for await (const batch of readLog(repository, history, slices, signal)) yield ChangeBatch.decode(batch);
  };
  const opened = (range: Range, batches: () => AsyncGenerator<ChangeBatch>, point: ReplayTarget): OpenedBackup => {
    const open = (): SnapshotSource => replay(repository.readFull(range.full, signal), batches, point);
    return { source: repeatable(open(), async () => open()), history, range };
  };
  if (revision === undefined && timeMs !== undefined) {
    const place = await placeAmongSteps(log, timeMs, read);
    if (place !== undefined) {
      const range = rangeAt(catalog, place, timeMs, target.snapshot);
      const slices = [...log.slice(range.from, place.index), { ...(log[place.index] as Slice), to: place.seq }];
      const batches = async function* (): AsyncGenerator<ChangeBatch> {
        for await (const batch of read(slices)) yield { ...batch, timeMs: Math.min(batch.timeMs, timeMs) };
      };
      return opened(range, batches, 'latest');
    }
  }
  const range = chooseRange(catalog, target);
  const batches = (): AsyncGenerator<ChangeBatch> => read(log.slice(range.from, range.to));
  const point = revision !== undefined ? { revision } : timeMs !== undefined ? { timeMs } : 'latest';
  return opened(range, batches, point);
}

/** Like `chooseRange`, for a place in a log whose times cannot be compared. */
function rangeAt(catalog: Catalog, place: Place, timeMs: number, snapshot: string | undefined): Range {
  const { index, revision, reaches } = place;
  const found = catalog.ranges.findLast(
    ({ full, from, to }) =>
      (snapshot === undefined || fullId(full) === snapshot) &&
      full.revision <= revision &&
      (from < index || (from === index && full.timeMs <= timeMs)) &&
      reaches < to,
  );
  if (found !== undefined) return found;
  const why =
    reaches < catalog.log.length
      ? `no full snapshot leads to it without a gap; the last change before it is revision ${revision}`
      : `the backup ends at ${pointText(endOf(catalog.log[index] as Slice))}`;
  throw new ConfigError(`${timeText(timeMs)} cannot be restored: ${why}`);
}

/** Throws ConfigError unless exactly one history matches. */
export function chooseHistory(location: string, catalogs: readonly Catalog[], name: string | undefined): Catalog {
  const [found, other] = catalogs.filter(({ history }) => name === undefined || history === name);
  if (found !== undefined && other === undefined) return found;
  if (catalogs.length === 0) throw new ConfigError(`${location} holds no backup`);
  const problem =
    name === undefined ? 'holds backups of several clusters, restores or timelines' : `has no history ${name}`;
  const names = catalogs.map(({ history }) => history).join(', ');
  throw new ConfigError(`${location} ${problem}: choose one of ${names} with --history; see "kvctl backup list"`);
}

function chooseRange(catalog: Catalog, { revision, timeMs, snapshot }: BackupTarget): Range {
  const { history, ranges: all, log } = catalog;
  const ranges = all.filter(({ full }) => snapshot === undefined || fullId(full) === snapshot);
  const [oldest] = ranges;
  if (oldest === undefined) {
    throw new ConfigError(`${history} has no full snapshot ${snapshot ?? 'yet, so nothing can be restored'}`);
  }
  const wanted = revision ?? timeMs;
  if (wanted === undefined) {
    const newest = ranges.at(-1) as Range;
    const last = log.at(-1);
    const end = newest.to === log.length || last === undefined ? newest.end : endOf(last);
    if (end.revision <= newest.end.revision && end.timeMs <= newest.end.timeMs) return newest;
    throw new ConfigError(
      `the end of the backup, ${pointText(end)}, cannot be restored: ${gapAfter(catalog, newest)}; choose revision ${newest.end.revision} to restore without the later changes`,
    );
  }
  const at = (point: Point): number => (revision === undefined ? point.timeMs : point.revision);
  const found = ranges.findLast(({ full, end }) => at(full) <= wanted && wanted <= at(end));
  if (found !== undefined) return found;
  const what = `${revision === undefined ? timeText(wanted) : `revision ${wanted}`} cannot be restored`;
  const before = ranges.findLast(({ full }) => at(full) <= wanted);
  if (before === undefined) {
    const start = snapshot === undefined ? 'the backup begins' : `snapshot ${snapshot} is`;
    throw new ConfigError(`${what}: ${start} at ${pointText(oldest.full)}`);
  }
  const next = all.find(({ full }) => at(full) > wanted);
  if (before.to === log.length && next === undefined) {
    throw new ConfigError(`${what}: the backup ends at ${pointText(before.end)}`);
  }
  const resumes = next === undefined ? '' : `; the next full snapshot is at ${pointText(next.full)}`;
  throw new ConfigError(`${what}: ${gapAfter(catalog, before)}${resumes}`);
}

function gapAfter({ gaps }: Catalog, { end, to: slices }: Range): string {
  const gap = gaps.find(({ to }) => to.revision >= end.revision && to.timeMs >= end.timeMs);
  const isRival = slices === 0 && (gap === undefined || gap.from.revision > end.revision);
  const cause = isRival ? 'restarted' : (gap?.cause ?? 'missing');
  return `the change log has a gap after ${pointText(end)}, because ${GAP_CAUSES[cause]}`;
}

/** Yields encoded batches. If a writer has merged a log object since the listing, it reads them from the merged one. */
export async function* readLog(
  repository: Repository,
  history: string,
  slices: readonly Slice[],
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const ahead = new ReadAhead(repository, slices, signal);
  try {
    yield* readSlices(repository, history, slices, ahead, signal);
  } finally {
    ahead.close();
  }
}

async function* readSlices(
  repository: Repository,
  history: string,
  slices: readonly Slice[],
  ahead: ReadAhead,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  for (let i = 0, next = 0; i < slices.length; i++) {
    let { object, from, to } = slices[i] as Slice;
    next = Math.max(next, from);
    for (const batch of (await ahead.take(i))?.slice(next - from) ?? []) {
      next++;
      yield batch;
    }
    while (next <= to) {
      try {
        for await (const batch of repository.readLogObject(object, next, to, signal)) {
          next++;
          yield batch;
        }
      } catch (error) {
        if (!(error instanceof MissingObjectError)) throw error;
        const { run, first, last, key } = object;
        const { logObjects } = await repository.catalog(history, signal);
        const merged = logObjects.find(
          (s) => s.run.id === run.id && s.first <= first && s.last >= last && s.key !== key,
        );
        if (merged === undefined) throw error;
        object = merged;
        // Read the following slices in the same pass, as far as the merged log object has them.
        for (let more = slices[i + 1]; more?.object.run.id === run.id && more.to <= merged.last; more = slices[i + 1]) {
          to = more.to;
          i++;
        }
      }
    }
  }
}
