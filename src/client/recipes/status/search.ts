// Finds queues, outboxes, sagas and ownership groups by the shapes of their keys. The store has no list of them, so the
// search is bounded, and reports what it has left out. Keys are byte strings here, with one character for each byte.

import { CONSUMER, MESSAGES } from '../outbox/status.js';
import { LANES } from '../ownership/lanes.js';
import { GROUP_SEGMENT } from '../ownership/layout.js';
import { ACTIVE, CLAIM, DATA, DEAD, HELD, IDS, NAMES, READY, SCHEDULED, WAITING } from '../queue/stored.js';
import { OVERDUE, RECORDS, STUCK, TOMBSTONES } from '../saga/progress.js';
import { progressIn } from '../saga/status.js';
import { folder, type Range, type Reader } from '../shared/reader.js';
import { NUMBER_DIGITS } from '../shared/sortable.js';

export interface Recipe {
  readonly kind: 'ownership' | 'queue' | 'outbox' | 'saga';
  readonly name: string;
}

export interface Found {
  /** In key order. */
  readonly recipes: readonly Recipe[];
  /** The folders that were not searched to their end. Their own prefixes find more. */
  readonly skipped: readonly Uint8Array[];
}

const PAGE_KEYS = 250;
export const READS_MAX = 400;
/** A folder is left after this many entries in a row without a recipe. */
const ENTRIES_MAX = 200;

/** As `Space.unique` makes it: the first character is the length of a count. */
export const UNIQUE = '[1-9ab][0-9a-z]{1,11}-[0-9a-z]{1,11}';
export const ID = `(?:[0-9a-f]{${NUMBER_DIGITS}}-){1,2}${UNIQUE}`;
const after = (rest: string): RegExp => new RegExp(`^(.*?[^/])/(?:${rest})$`, 's');
export const JOBS = [ACTIVE, CLAIM, DATA, DEAD, READY, SCHEDULED];

/** The folders that a recipe has under its name. Other recipes may lie between them, so only these are passed over. */
const FOLDERS: Readonly<Record<Recipe['kind'], readonly string[]>> = {
  ownership: [GROUP_SEGMENT, ...LANES],
  queue: [...JOBS, WAITING, IDS, HELD, NAMES],
  outbox: [MESSAGES, CONSUMER],
  saga: [...JOBS, WAITING, OVERDUE, RECORDS, STUCK, TOMBSTONES],
};

/** The first group of each pattern is the recipe's name. */
const SHAPES: readonly (readonly [Recipe['kind'], RegExp])[] = [
  ['ownership', after(`\\${GROUP_SEGMENT}/(?:plan|format|(?:assigned|drained|resources|workers)/.+)`)],
  // A service that has never had a worker may have only its calls and sends.
  ['ownership', after(`(?:${LANES.join('|').replaceAll('.', '\\.')})/owner/(?:calls|sends)/.+`)],
  ['queue', after(`(?:${JOBS.join('|')})/${ID}|${WAITING}/${UNIQUE}`)],
  ['outbox', after(`${MESSAGES}/${ID}|${CONSUMER}/[0-9a-f]{8,16}`)],
  ['saga', after(`${RECORDS}/.+|${TOMBSTONES}/`)],
];

const textOf = (bytes: Uint8Array): string => Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
const bytesOf = (text: string): Uint8Array => Uint8Array.from(text, (char) => char.charCodeAt(0));
/** The first key after a folder. */
const endOf = (prefix: string): string => `${prefix.slice(0, -1)}0`;

/** The lanes of a service are passed over together, because each could take a read of its own. */
function lastOfRow(known: string): string {
  const lane = LANES.find((one) => known.endsWith(`/${one}/`));
  return lane === undefined ? known : `${known.slice(0, -lane.length - 1)}${LANES.at(-1)}/`;
}

function nameOf(text: string): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytesOf(text));
  } catch {
    return undefined;
  }
}

class Search {
  readonly recipes: Recipe[] = [];
  readonly skipped: string[] = [];
  reads = 0;
  readonly #reader: Reader;
  readonly #prefix: string;
  readonly #mayRead: (prefix: string) => boolean;
  /** The segments of the previous key, each with the number of entries in its folder since the last recipe. */
  #path: { readonly segment: string; readonly entries: number }[] = [];
  /** The folders of the recipes that were found. */
  readonly #known = new Set<string>();
  /** The latest name whose records were not a saga's. */
  #rejected: string | undefined;

  constructor(reader: Reader, prefix: string, mayRead: (prefix: string) => boolean) {
    this.#reader = reader;
    this.#prefix = prefix;
    this.#mayRead = mayRead;
  }

  /** Returns the key at which the search continues. */
  async visit(key: string): Promise<string> {
    if (this.#knownFolderOf(key) === undefined) await this.#identify(key);
    const known = this.#knownFolderOf(key);
    if (known !== undefined) return endOf(lastOfRow(known));
    const barren = this.#barrenFolderOf(key);
    if (barren === undefined) return `${key}\0`;
    this.skipped.push(barren);
    return endOf(barren);
  }

  #knownFolderOf(key: string): string | undefined {
    for (let end = key.indexOf('/') + 1; end > 0; end = key.indexOf('/', end) + 1)
      if (this.#known.has(key.slice(0, end))) return key.slice(0, end);
    return undefined;
  }

  /** Records the recipe that `key` belongs to, if there is one. */
  async #identify(key: string): Promise<void> {
    for (const [shape, pattern] of SHAPES) {
      const path = pattern.exec(key)?.[1];
      const name = path === undefined || !this.#mayRead(`${path}/`) ? undefined : nameOf(path);
      const kind = name === undefined ? undefined : await this.#kindOf(shape, name, key === `${path}/${TOMBSTONES}/`);
      if (kind === undefined || name === undefined) continue;
      this.recipes.push({ kind, name });
      this.#path = [];
      for (const own of FOLDERS[kind]) this.#known.add(`${path}/${own}/`);
      return;
    }
  }

  /** A saga has the keys of a queue, and other programs have keys named like its records. */
  async #kindOf(shape: Recipe['kind'], name: string, isTombstone: boolean): Promise<Recipe['kind'] | undefined> {
    if (shape === 'ownership' || shape === 'outbox' || isTombstone) return shape;
    if (name !== this.#rejected) {
      this.reads++;
      const [records] = await this.#reader.read([folder(`${name}/${RECORDS}/`, { limit: 1 })]);
      if (progressIn(records?.kvs[0]) !== undefined) return 'saga';
      this.#rejected = name;
    }
    return shape === 'queue' ? shape : undefined;
  }

  #barrenFolderOf(key: string): string | undefined {
    const segments = key.split('/');
    const depth = segments.findIndex((segment, i) => segment !== this.#path[i]?.segment);
    if (depth < 0) return undefined;
    const entries = (this.#path[depth]?.entries ?? 0) + 1;
    const fresh = segments.slice(depth).map((segment, i) => ({ segment, entries: i === 0 ? entries : 1 }));
    this.#path = [...this.#path.slice(0, depth), ...fresh];
    const parent = `${segments.slice(0, depth).join('/')}/`;
    return entries > ENTRIES_MAX && depth > 0 && parent.length > this.#prefix.length ? parent : undefined;
  }
}

/**
 * Searches `ranges`, which are sorted and lie under `prefix`. A range end of `\0` means no end. `mayRead` gets the prefix
 * of a recipe as a byte string, and excludes those that the user may read only in part.
 */
export async function findRecipes(
  reader: Reader,
  prefix: Uint8Array,
  ranges: readonly Required<Pick<Range, 'key' | 'rangeEnd'>>[],
  { mayRead = (_prefix: string): boolean => true, readsMax = READS_MAX } = {},
): Promise<Found> {
  const search = new Search(reader, textOf(prefix), mayRead);
  const found = (): Found => ({ recipes: search.recipes, skipped: search.skipped.map(bytesOf) });
  let next = '';
  for (const { key, rangeEnd } of ranges) {
    const [start, end] = [textOf(key), textOf(rangeEnd)];
    if (next < start) next = start;
    for (let more = true; more && (end === '\0' || next < end); search.reads++) {
      if (search.reads >= readsMax) {
        search.skipped.push(textOf(prefix));
        return found();
      }
      const [page] = await reader.read([{ key: bytesOf(next), rangeEnd, keysOnly: true, limit: PAGE_KEYS }]);
      for (const one of page?.kvs.map((kv) => textOf(kv.key)) ?? []) if (one >= next) next = await search.visit(one);
      more = page?.more === true;
    }
  }
  return found();
}
