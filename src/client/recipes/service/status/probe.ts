// Reads from the lanes what waits in the cells of a service, and their dead letters. It reads no values, and a limited number of
// keys. So its totals are exact, but it may not name every cell. The dashboard bundles this file.

import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import { LANES } from '../../ownership/lanes.js';
import type { Layout } from '../../ownership/layout.js';
import {
  ageMsOf,
  folder,
  oneKey,
  type Page,
  type Range,
  type Reader,
  type Stored,
  textAfter,
} from '../../shared/reader.js';
import { CellKeys, type LaneKeys, laneKeysOf } from '../stored/keys.js';
import { type CellFigures, NO_CALLS, older } from './report.js';

const RANGES_PER_READ = WRITES_PER_TXN_MAX;
/** The lanes that still have unread keys of one kind share this many keys in each round. */
const KEYS_PER_ROUND = 1_024;
const ROUNDS_MAX = 4;
/** At most this many cells are named for their waits, and as many for their dead letters. */
export const PROBED_CELLS_MAX = 256;
/** The age of a cell's oldest call takes a request of its own. */
const AGES_MAX = 20;
/** A call that has waited less than this is shown without an age, and so are all that came later. */
const AGE_MS_MIN = 1_000;

/** What has been found in one cell. */
interface Found {
  readonly cell: string;
  waiting: number;
  deadLetters: number;
  /** The oldest of the calls and sends that were read. They have waited since they were written. */
  oldest: Stored | undefined;
  /** How long ago its earliest wake-up was due. */
  overdueMs: number;
}

type Counted = 'waiting' | 'deadLetters';

export interface Probed extends Readonly<Record<Counted, number>> {
  /** The cells in which something waits or has failed. The totals also cover those that are not named here. */
  readonly cells: readonly CellFigures[];
  /** Why the totals may be too low. */
  readonly error: string | undefined;
}

/** Reads any number of ranges, not at one revision. */
async function readInPortions(reader: Reader, ranges: readonly Range[]): Promise<Page[]> {
  const pages: Page[] = [];
  for (let at = 0; at < ranges.length; at += RANGES_PER_READ)
    pages.push(...(await reader.read(ranges.slice(at, at + RANGES_PER_READ))));
  return pages;
}

/** Where the search of one lane's folder continues. */
interface Cursor {
  readonly prefix: string;
  readonly unread: Range;
  /** The cell with which the previous page has ended, and the range of its keys that follow that page. */
  readonly cut?: { readonly found: Found; readonly rest: Range };
}

const byRevision = (a: Found, b: Found): number => (a.oldest?.modRevision ?? 0) - (b.oldest?.modRevision ?? 0);

class Search {
  readonly cells = new Map<string, Found>();
  readonly totals: Record<Counted, number> = { waiting: 0, deadLetters: 0 };
  readonly #reader: Reader;
  readonly #lanes: readonly LaneKeys[];

  constructor(reader: Reader, layout: Layout) {
    this.#reader = reader;
    this.#lanes = LANES.map((lane) => laneKeysOf(layout, lane));
  }

  /** Counts the keys of one folder of each lane by their cells. A cell that outlasts a page is counted by the store, and skipped. */
  async countKeys(kind: 'calls' | 'sends' | 'dead'): Promise<void> {
    const figure = kind === 'dead' ? 'deadLetters' : 'waiting';
    let cursors = this.#lanes.map(({ [kind]: prefix }): Cursor => ({ prefix, unread: folder(prefix, {}) }));
    for (let round = 0; cursors.length > 0; round++) {
      const cuts = cursors.flatMap(({ cut }) => cut ?? []);
      const open = round < ROUNDS_MAX ? cursors : [];
      const limit = Math.floor(KEYS_PER_ROUND / cursors.length);
      const pages = await readInPortions(this.#reader, [
        ...open.map(({ unread }) => ({ ...unread, keysOnly: true, limit })),
        ...cuts.map(({ rest }) => rest),
      ]);
      for (const [i, { found }] of cuts.entries()) found[figure] += pages[open.length + i]?.count ?? 0;
      if (round === 0) for (const { count } of pages) this.totals[figure] += count;
      cursors = open.flatMap((cursor, i) => this.#addPage(cursor, pages[i] as Page, figure) ?? []);
    }
  }

  /** Returns undefined at the end of the folder. */
  #addPage({ prefix, unread }: Cursor, { kvs, more }: Page, figure: Counted): Cursor | undefined {
    let found: Found | undefined;
    for (const kv of kvs) {
      found = this.#cell(textAfter(prefix, kv.key).split('/', 1)[0] as string);
      found[figure]++;
      if (figure === 'waiting' && kv.modRevision < (found.oldest?.modRevision ?? Number.POSITIVE_INFINITY))
        found.oldest = kv;
    }
    const last = kvs.at(-1);
    if (!more || found === undefined || last === undefined) return undefined;
    const rest = { ...folder(`${prefix}${found.cell}/`, { countOnly: true }), key: Uint8Array.of(...last.key, 0) };
    return { prefix, unread: { ...unread, key: rest.rangeEnd as Uint8Array }, cut: { found, rest } };
  }

  /** A wake-up that has come counts as one waiting call. It stands for all timers and retries of its cell that are due. */
  async countWakeUps(): Promise<void> {
    // A wake-up that comes during the request has not waited.
    const wallMs = this.#reader.wallMs();
    const limit = KEYS_PER_ROUND / LANES.length;
    const ranges = this.#lanes.map((lane) => ({
      ...folder(lane.due, { keysOnly: true, limit }),
      rangeEnd: oneKey(new CellKeys(lane, '').due(wallMs + 1)).key,
    }));
    for (const [i, { kvs, count }] of (await readInPortions(this.#reader, ranges)).entries()) {
      this.totals.waiting += count;
      for (const { key } of kvs) {
        const [dueMs, cell = ''] = textAfter((this.#lanes[i] as LaneKeys).due, key).split('/');
        const found = this.#cell(cell);
        found.waiting++;
        found.overdueMs = Math.max(found.overdueMs, Math.round(wallMs - Number(dueMs)) || 0);
      }
    }
  }

  #cell(cell: string): Found {
    const found = this.cells.get(cell) ?? { cell, waiting: 0, deadLetters: 0, oldest: undefined, overdueMs: 0 };
    this.cells.set(cell, found);
    return found;
  }
}

/** Those with the most dead letters, and those that have waited longest. Calls and wake-ups have no common measure, and take turns. */
function worstOf(all: readonly Found[]): Found[] {
  const called = all.filter(({ oldest }) => oldest !== undefined).sort(byRevision);
  const overdue = all
    .filter(({ oldest, waiting, overdueMs }) => overdueMs > 0 || (waiting > 0 && oldest === undefined))
    .sort((a, b) => b.overdueMs - a.overdueMs);
  const waiting = new Set<Found>();
  for (let i = 0; i < PROBED_CELLS_MAX; i++)
    for (const found of [called[i], overdue[i]])
      if (found !== undefined && waiting.size < PROBED_CELLS_MAX) waiting.add(found);
  const dead = all.filter(({ deadLetters }) => deadLetters > 0).sort((a, b) => b.deadLetters - a.deadLetters);
  return [...new Set([...waiting, ...dead.slice(0, PROBED_CELLS_MAX)])];
}

/** Adds the age of each cell's oldest call or send to `ages`, unless it is unknown. */
async function readAges(reader: Reader, cells: Found[], agesMax: number, ages: Map<Found, number>): Promise<void> {
  let [reads, areYoung] = [0, false];
  for (const found of cells.toSorted(byRevision)) {
    if (found.oldest === undefined || areYoung) ages.set(found, 0);
    else if (reads++ < agesMax) {
      const ageMs = await ageMsOf(reader, [found.oldest]);
      if (ageMs === undefined) continue;
      areYoung = ageMs < AGE_MS_MIN;
      ages.set(found, areYoung ? 0 : ageMs);
    }
  }
}

/** Finds the waiting calls and sends, the wake-ups that have come, and the dead letters. It never rejects. */
export async function probe(reader: Reader, layout: Layout, agesMax = AGES_MAX): Promise<Probed> {
  let error: string | undefined;
  const noteError = (failure: Error): void => {
    error ??= failure.message;
  };
  const search = new Search(reader, layout);
  const parts = [search.countKeys('calls'), search.countKeys('sends'), search.countKeys('dead'), search.countWakeUps()];
  await Promise.all(parts.map((part) => part.catch(noteError)));
  const worst = worstOf([...search.cells.values()]);
  const ages = new Map<Found, number>();
  await readAges(reader, worst, agesMax, ages).catch(noteError);
  const cells = worst.map((found) => {
    const { cell, waiting, deadLetters, overdueMs } = found;
    return { ...NO_CALLS, cell, waiting, deadLetters, oldestMs: older(ages.get(found), overdueMs) };
  });
  return { ...search.totals, cells, error };
}
