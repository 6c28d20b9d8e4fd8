// The two safety checks of every scenario: no lost writes and no divergence. Both use linearizable reads of keys that
// are written only once.

/** One member's response to a read of all keys. */
export interface View {
  readonly member: string;
  readonly revision: number;
  /** The revision of each key. */
  readonly keys: ReadonlyMap<string, number>;
  /** The writes that were acknowledged before the read was sent. */
  readonly required: ReadonlyMap<string, number>;
}

/** One message for each member that lacks an acknowledged write. */
export function lostWrites(views: readonly View[]): string[] {
  return views.flatMap(({ member, keys, required }) => {
    const lost = [...required].filter(([key, revision]) => keys.get(key) !== revision);
    return lost.length === 0 ? [] : [`${member} lacks ${lost.length} of ${required.size} acknowledged writes`];
  });
}

/** One message for each pair of members that disagree about a revision that both have reached. */
export function divergences(views: readonly View[]): string[] {
  const hasMore = (a: View, b: View): boolean =>
    [...a.keys].some(([key, revision]) => revision <= b.revision && b.keys.get(key) !== revision);
  return views.flatMap((a, i) =>
    views
      .slice(i + 1)
      .filter((b) => hasMore(a, b) || hasMore(b, a))
      .map((b) => `${a.member} and ${b.member} serve different data`),
  );
}
