// The order in which old keys are moved. [compat:data]
//
// A collection of `state` iterates by the revisions that have created its values, and calls run in the order of theirs. So such keys
// are moved in *rounds*: the first has the oldest of each collection, of all cells, and the next round gets later revisions.
// Sends and timers carry their order in their keys and values, but an owner must not find a send before the older ones.

import type { OldKey } from './old-keys.js';

/** The keys that are sorted together. Only the keys under one cell's `owner` may exceed it, because their order matters. */
const CHUNK_KEYS = 20_000;
/** That bounds the memory. It is more than the values, calls and timers that a cell can have. */
const CHUNK_KEYS_MAX = 200_000;

const isUnordered = ({ kind }: OldKey): boolean => kind === 'result' || kind === 'stored';

/** Collects the keys of `pages` into chunks, each of which can be moved before the following ones. */
export async function* chunksOf(pages: AsyncIterable<readonly OldKey[]>): AsyncGenerator<OldKey[]> {
  let chunk: OldKey[] = [];
  for await (const page of pages) {
    for (const old of page) {
      const mayEnd = isUnordered(old) || old.cell !== chunk.at(-1)?.cell;
      if (chunk.length >= (mayEnd ? CHUNK_KEYS : CHUNK_KEYS_MAX)) {
        yield chunk;
        chunk = [];
      }
      chunk.push(old);
    }
  }
  if (chunk.length > 0) yield chunk;
}

/** Names the keys whose revisions must keep their order. Undefined for a key that needs no round of its own. */
function sequenceOf({ kind, name }: OldKey): string | undefined {
  if (kind === 'state') return name.slice(0, name.indexOf('/') + 1);
  return kind === 'call' ? kind : undefined;
}

/** Divides a chunk into rounds. In the first, the sends and timers of each cell are adjacent, the oldest first. */
export function roundsOf(chunk: readonly OldKey[]): OldKey[][] {
  const rounds: OldKey[][] = [];
  const add = (round: number, old: OldKey): void => {
    rounds[round] ??= [];
    rounds[round].push(old);
  };
  for (const ofCell of Map.groupBy(chunk, ({ cell }) => cell).values()) {
    for (const [sequence, keys] of Map.groupBy(ofCell, sequenceOf)) {
      if (sequence === undefined) {
        for (const old of keys.sort((a, b) => a.modRevision - b.modRevision)) add(0, old);
        continue;
      }
      keys.sort((a, b) => a.createRevision - b.createRevision);
      const ages = Map.groupBy(keys, ({ createRevision }) => createRevision);
      for (const [round, ofOneAge] of [...ages.values()].entries()) for (const old of ofOneAge) add(round, old);
    }
  }
  return rounds;
}

/** Whether one transaction has stored both keys in one cell. The field `order` of their values then says which is older. */
export const areOfOneCommit = (a: OldKey, b: OldKey | undefined): boolean =>
  a.cell === b?.cell && a.modRevision === b.modRevision && !isUnordered(a) && sequenceOf(a) === undefined;
