// Decides which entries of a file an import writes, and in which order. The entries wait in a spool, so memory holds only
// the names of the keys whose order matters, and those of a file that is not sorted.

import type { Spool, Stored } from '../history/undo/spool.js';
import { batchesOf } from './batches.js';
import type { Entry } from './entry.js';
import { badLine, quoted } from './format.js';
import {
  groupOf,
  obstacleOf,
  type Place,
  placeOf,
  purposeOfLease,
  type Recipe,
  recipeOf,
  restamped,
} from './recipe-keys.js';

export const LEASED = ['refuse', 'skip', 'expire'] as const;
export type Leased = (typeof LEASED)[number];

export interface Plan {
  readonly keys: number;
  /** The keys that are left out because of their leases. */
  readonly skipped: number;
  /** Those that the imported keys prove. */
  readonly recipes: readonly Recipe[];
  /** Yields the same batches at every call. */
  batches(): AsyncGenerator<Entry[]>;
}

/** A key whose order matters. Its entry is alone in the spool. */
interface Placed extends Omit<Place, 'sequence'> {
  readonly load: Stored<Entry>;
}

type Round = Stored<Entry>[];

async function* entriesOf(stored: readonly Stored<Entry[]>[]): AsyncGenerator<Entry> {
  for (const load of stored) yield* await load();
}

async function* loaded(round: Round): AsyncGenerator<Entry> {
  for (const load of round) yield await load();
}

async function refuseDuplicates(entries: AsyncIterable<Entry>): Promise<void> {
  const lines = new Map<string, number>();
  for await (const { key, line } of entries) {
    const first = lines.getOrInsert(key, line);
    if (first !== line) throw badLine(line, `${quoted(key)} is also in line ${first}`);
  }
}

/** Throws ExitError if the user must decide. */
function isImported(entry: Entry, leased: Leased, groups: ReadonlySet<string>): boolean {
  const purpose = purposeOfLease(entry, groups);
  if (purpose === 'process' || entry.lease?.ttl === 0) return false;
  if (entry.lease === undefined) {
    if (purpose === undefined) return true;
    if (leased === 'skip') return false;
    const remedy = 'keep "lease" and "ttl" in its line, or free such IDs with --leased=skip';
    throw badLine(entry.line, `${quoted(entry.key)} has lost its lease, and would keep an ID taken forever: ${remedy}`);
  }
  if (purpose === 'id' || leased === 'expire') return true;
  if (leased === 'skip') return false;
  const remedy = 'leave such keys out with --leased=skip, or give them new leases with --leased=expire';
  throw badLine(entry.line, `${quoted(entry.key)} had a lease: ${remedy}`);
}

/**
 * Keys of different rounds never share a transaction. Those of one transaction get one revision, so a sequence needs the
 * next round whenever its ties would not put a key behind the previous one.
 */
function roundsOf(sequences: Iterable<Placed[]>): Round[] {
  const rounds: Round[] = [[]];
  for (const sequence of sequences) {
    sequence.sort((a, b) => a.revision - b.revision || (a.tie < b.tie ? -1 : 1));
    let round = 0;
    for (const [rank, { revision, tie, isSend, load }] of sequence.entries()) {
      const previous = sequence[rank - 1];
      if (!isSend && previous !== undefined && previous.revision < revision && tie <= previous.tie) round++;
      const loadSend = (): Promise<Entry> => load().then((entry) => ({ ...entry, key: restamped(entry.key, rank) }));
      rounds[round] ??= [];
      rounds[round]?.push(isSend ? loadSend : load);
    }
  }
  return rounds;
}

/** Reads all of `entries`. Throws ExitError for the first one that cannot be imported. */
export async function makePlan(entries: AsyncIterable<Entry>, leased: Leased, spool: Spool): Promise<Plan> {
  const stored: Stored<Entry[]>[] = [];
  const groups = new Set<string>();
  let [previous, isSorted] = ['', true];
  for await (const batch of batchesOf(entries)) {
    for (const { key } of batch) {
      isSorted &&= key > previous;
      previous = key;
      const group = groupOf(key);
      if (group !== undefined) groups.add(group);
    }
    stored.push(await spool.store(batch));
  }
  if (!isSorted) await refuseDuplicates(entriesOf(stored));

  const sequences = new Map<string, Placed[]>();
  const recipes = new Map<string, Recipe>();
  let [keys, skipped] = [0, 0];
  for await (const entry of entriesOf(stored)) {
    const obstacle = obstacleOf(entry, groups);
    if (obstacle !== undefined) throw badLine(entry.line, `${quoted(entry.key)} ${obstacle}`);
    if (!isImported(entry, leased, groups)) {
      skipped++;
      continue;
    }
    keys++;
    const recipe = recipeOf(entry);
    if (recipe !== undefined) recipes.set(`${recipe.kind} ${recipe.name}`, recipe);
    const place = placeOf(entry);
    if (place === undefined) continue;
    const { sequence, ...rest } = place;
    sequences.getOrInsert(sequence, []).push({ ...rest, load: await spool.store(entry) });
  }

  const rounds = roundsOf(sequences.values());
  async function* unordered(): AsyncGenerator<Entry> {
    for await (const entry of entriesOf(stored))
      if (isImported(entry, leased, groups) && placeOf(entry) === undefined) yield entry;
  }
  async function* batches(): AsyncGenerator<Entry[]> {
    yield* batchesOf(unordered());
    for (const round of rounds) yield* batchesOf(loaded(round));
  }
  return { keys, skipped, recipes: [...recipes.values()], batches };
}
