// Decides whether an unknown key or variable was meant as a protection. The test is stricter than that of a hint,
// because it stops the start: deployment scripts have variables such as ETCD_DATA_DISK and ETCD_KEY_SIZE.

import { editDistance } from '../../../src/client/base/nearest.js';
import { FLAGS } from '../flags.js';
import { PROTECTIONS } from './table.js';

/** A name of at least this many letters may have two mistakes. A shorter one may have one. */
const LONG_NAME_LETTERS_MIN = 12;

export interface NearMiss {
  readonly flag: string;
  readonly isSynonym: boolean;
}

/** Case, separators and the prefixes that etcd's names have elsewhere are no mistakes. */
const lettersOf = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]/gu, '')
    .replace(/^(?:etcd)?(?:experimental)?/, '');

/** All flags are candidates, so that a slip in a harmless one is not taken for a similar protection. */
const CANDIDATES: readonly (NearMiss & { readonly letters: string })[] = [
  ...FLAGS.map(({ name }) => ({ flag: name, isSynonym: false, letters: lettersOf(name) })),
  ...[...PROTECTIONS].flatMap(([flag, { synonyms = [] }]) =>
    synonyms.map((name) => ({ flag, isSynonym: true, letters: lettersOf(name) })),
  ),
];

/** The edit distance, in which one swap of neighbours counts as one mistake. */
function mistakesIn(written: string, right: string): number {
  let at = 0;
  while (at < written.length && written[at] === right[at]) at++;
  const swapped = written.slice(0, at) + written.charAt(at + 1) + written.charAt(at) + written.slice(at + 2);
  return Math.min(editDistance(written, right), 1 + editDistance(swapped, right));
}

/** Returns the flag that is nearest to one of `names`. Of equally near ones, that of the earlier name wins. */
export function nearMissOf(names: readonly string[]): NearMiss | undefined {
  let best: NearMiss | undefined;
  let fewest = Number.POSITIVE_INFINITY;
  for (const written of names.map(lettersOf)) {
    for (const candidate of CANDIDATES) {
      const { letters, isSynonym } = candidate;
      const allowed = (letters.length >= LONG_NAME_LETTERS_MIN ? 2 : 1) - (isSynonym ? 1 : 0);
      if (Math.abs(written.length - letters.length) > allowed) continue;
      const mistakes = mistakesIn(written, letters);
      if (mistakes <= allowed && mistakes < fewest) [best, fewest] = [candidate, mistakes];
    }
  }
  return best;
}
