// Suggests the intended name for a misspelled option or flag.

/** The most edits by which a misspelling of this length can differ from a name. */
const editsMax = (length: number): number => Math.max(Math.min(2, length / 2), length / 3);

/** Returns the most similar known name, if one is similar. Substrings rank first, so `ttl` suggests `ttlSeconds`. */
export function nearest(name: string, known: readonly string[]): string | undefined {
  const word = name.toLowerCase();
  const distance = (other: string): number => {
    const candidate = other.toLowerCase();
    const isPart = word !== '' && (candidate.includes(word) || word.startsWith(candidate));
    return isPart ? Math.abs(candidate.length - word.length) / 100 : editDistance(word, candidate);
  };
  const similar = known.filter((other) => distance(other) <= editsMax(word.length));
  return similar.sort((a, b) => distance(a) - distance(b))[0];
}

/** The Levenshtein distance: how many characters must be inserted, deleted or replaced to turn `a` into `b`. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const replaced = (row[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(replaced, (row[j] as number) + 1, (next[j - 1] as number) + 1));
    }
    row = next;
  }
  return row[b.length] as number;
}
