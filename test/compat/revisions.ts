// With several partitions revisions have gaps, so only their order is compared. Key revisions are replaced by their
// ranks. Other revisions are replaced by the key revision they follow, so headers that cover the same changes compare
// equal.

/** Matches key revisions in every client's output format. */
const OF_KEYS = /("?(?:mod_?revision|create_?revision|mod|rev)"?\s*:\s*"?)(\d+)/gi;
/** Matches header and compaction revisions. */
const OTHERS = /("?(?<!mod_?|create_?)(?:compact_?)?revision"?\s*:\s*"?|compacted revision )(\d+)/gi;

/** Replaces the revisions in one session's responses with ranks. Revision 0 is kept. */
export function ranked(answers: readonly string[]): string[] {
  const found = new Set<number>();
  for (const answer of answers) for (const [, , digits] of answer.matchAll(OF_KEYS)) found.add(Number(digits));
  found.delete(0);
  const revisions = [...found].sort((a, b) => a - b);
  const rank = (digits: string): number => revisions.filter((revision) => revision <= Number(digits)).length;
  const shown = (mark: string) => (_: string, head: string, digits: string) =>
    head + (digits === '0' ? digits : `${mark}${rank(digits)}`);
  return answers.map((answer) => answer.replace(OF_KEYS, shown('#')).replace(OTHERS, shown('>=#')));
}
