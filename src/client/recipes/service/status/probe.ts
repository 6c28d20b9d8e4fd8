// Reads from the store what waits in some cells, for those whose owners cannot report it. The dashboard bundles this file.

import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import type { Layout } from '../../ownership/layout.js';
import {
  AGE_KEYS,
  ageMsOf,
  folder,
  type Page,
  parsed,
  type Range,
  type Reader,
  type Stored,
} from '../../shared/reader.js';
import { type CellFigures, NO_CALLS, older } from './report.js';

const RANGES_PER_READ = WRITES_PER_TXN_MAX;
/** The age of a cell's oldest call takes a request of its own. */
const AGES_MAX = 20;
/** A call that has waited less than this is shown without an age, and so are all that came later. */
const AGE_MS_MIN = 1_000;
/** Only its value says whether a send or a timer is due, and values may be large. So only a sample is read. */
const SAMPLE_READS_MAX = 16;
const SAMPLE_KEYS_PER_READ = 128;
const SAMPLE_BYTES_MAX = 4 * 1024 * 1024;

/** What has been found in one cell. */
interface Found {
  readonly cell: string;
  waiting: number;
  deadLetters: number;
  /** Keys that have waited since they were written. */
  readonly undated: Stored[];
  /** The longest wait of the others, which have waited since they were due. */
  overdueMs: number;
}

/** The sends or the timers of one cell. */
interface Folder {
  readonly found: Found;
  readonly kind: 'sends' | 'timers';
  readonly prefix: string;
}

export interface Probed {
  /** The cells in which something waits or has failed. */
  readonly cells: readonly CellFigures[];
  /** Why `cells` may be incomplete. */
  readonly error: string | undefined;
}

/** Reads any number of ranges, not at one revision. */
export async function readInPortions(reader: Reader, ranges: readonly Range[]): Promise<Page[]> {
  const pages: Page[] = [];
  for (let at = 0; at < ranges.length; at += RANGES_PER_READ)
    pages.push(...(await reader.read(ranges.slice(at, at + RANGES_PER_READ))));
  return pages;
}

async function findCalls(reader: Reader, layout: Layout, cells: readonly Found[]): Promise<void> {
  const ranges = cells.map(({ cell }) => folder(layout.calls(cell), { keysOnly: true, limit: AGE_KEYS }));
  for (const [i, { count, kvs }] of (await readInPortions(reader, ranges)).entries()) {
    const found = cells[i] as Found;
    found.waiting += count;
    found.undated.push(...kvs);
  }
}

/** The values are those of sends/records.ts. A malformed one waits, because its owner has yet to mark it as failed. */
function addSample({ found, kind }: Folder, { kvs, count }: Page, wallMs: number): void {
  let waiting = 0;
  for (const kv of kvs) {
    const { failed, dueMs } = Object(parsed(kv.value));
    if (failed === true) {
      found.deadLetters++;
    } else if (!Number.isFinite(dueMs)) {
      waiting++;
      found.undated.push(kv);
    } else if (dueMs <= wallMs) {
      waiting++;
      found.overdueMs = Math.max(found.overdueMs, Math.round(wallMs - dueMs));
    }
  }
  // Sends are normally due, so the others probably are if the whole sample is. Timers normally are not.
  found.waiting += kind === 'sends' && waiting === kvs.length ? count : waiting;
}

async function findSends(reader: Reader, layout: Layout, cells: readonly Found[]): Promise<void> {
  const all = cells.flatMap((found) =>
    (['sends', 'timers'] as const).map((kind): Folder => ({ found, kind, prefix: layout[kind](found.cell) })),
  );
  const counts = await readInPortions(
    reader,
    all.map(({ prefix }) => folder(prefix, { countOnly: true })),
  );
  const filled = all.filter((_, i) => (counts[i]?.count ?? 0) > 0);
  const foldersPerRead = Math.ceil(filled.length / SAMPLE_READS_MAX);
  const limit = Math.max(1, Math.floor(SAMPLE_KEYS_PER_READ / foldersPerRead));
  let bytes = 0;
  for (let at = 0; at < filled.length; at += foldersPerRead) {
    if (bytes > SAMPLE_BYTES_MAX) throw new Error('the inputs of the sends and timers are too large to read them all');
    const folders = filled.slice(at, at + foldersPerRead);
    // A timer that becomes due during the request has not waited.
    const wallMs = reader.wallMs();
    const pages = await reader.read(folders.map(({ prefix }) => folder(prefix, { limit })));
    for (const [i, page] of pages.entries()) {
      addSample(folders[i] as Folder, page, wallMs);
      for (const { value } of page.kvs) bytes += value.length;
    }
  }
}

const firstRevision = ({ undated }: Found): number => Math.min(...undated.map(({ modRevision }) => modRevision));

/** The age of each cell's oldest undated key. It is undefined if it is unknown. */
async function agesOf(
  reader: Reader,
  cells: readonly Found[],
  agesMax: number,
): Promise<Map<Found, number | undefined>> {
  const oldestFirst = cells
    .filter(({ undated }) => undated.length > 0)
    .sort((a, b) => firstRevision(a) - firstRevision(b));
  const ages = new Map<Found, number | undefined>();
  let areYoung = false;
  for (const found of oldestFirst) {
    const ageMs: number | undefined =
      areYoung || ages.size >= agesMax ? undefined : await ageMsOf(reader, found.undated);
    areYoung ||= ageMs !== undefined && ageMs < AGE_MS_MIN;
    ages.set(found, areYoung ? 0 : ageMs);
  }
  return ages;
}

/** Finds the waiting calls, the due sends and timers, and the dead letters of the cells `ids`. It never rejects. */
export async function probe(
  reader: Reader,
  layout: Layout,
  ids: readonly string[],
  agesMax = AGES_MAX,
): Promise<Probed> {
  const all = ids.map((cell): Found => ({ cell, waiting: 0, deadLetters: 0, undated: [], overdueMs: 0 }));
  let error: string | undefined;
  try {
    await findCalls(reader, layout, all);
    await findSends(reader, layout, all).catch((failure: Error) => {
      error = failure.message;
    });
    const ages = await agesOf(reader, all, agesMax);
    const cells = all
      .filter(({ waiting, deadLetters }) => waiting > 0 || deadLetters > 0)
      .map((found) => {
        const { cell, waiting, deadLetters, overdueMs } = found;
        const oldestMs = older(ages.has(found) ? ages.get(found) : 0, overdueMs);
        return { ...NO_CALLS, cell, waiting, deadLetters, oldestMs };
      });
    return { cells, error };
  } catch (failure) {
    return { cells: [], error: (failure as Error).message };
  }
}
