// Refuses an import that would mix the keys of a service, a queue, a saga or an outbox with others, or let new jobs pass old ones.

import { Exit, ExitError } from '../../exit.js';
import type { Entry } from './entry.js';
import { quoted } from './format.js';
import { type Recipe, revisionInId } from './recipe-keys.js';
import type { Outcome, Target } from './target.js';

interface Tally {
  readonly recipe: Recipe;
  /** The keys that the cluster has as the file does, as after an interrupted import. */
  unchanged: number;
  /** The highest revision in the ID of a job or a message that is still to be written. */
  revision: number;
}

export class RecipeCheck {
  /** By the names of their recipes. A saga shares its name with the queue of its jobs. */
  readonly #tallies: ReadonlyMap<string, readonly Tally[]>;

  constructor(recipes: readonly Recipe[]) {
    const tallies = recipes.map((recipe): Tally => ({ recipe, unchanged: 0, revision: 0 }));
    this.#tallies = Map.groupBy(tallies, ({ recipe }) => recipe.name);
  }

  add({ key }: Entry, outcome: Outcome): void {
    for (let end = key.indexOf('/'); end >= 0; end = key.indexOf('/', end + 1))
      for (const tally of this.#tallies.get(key.slice(0, end)) ?? []) {
        if (!tally.recipe.folders.some((folder) => key.startsWith(folder))) continue;
        if (outcome === 'unchanged') tally.unchanged++;
        else tally.revision = Math.max(tally.revision, revisionInId(key));
      }
  }

  /** Call it when all entries have been added. Throws ExitError. */
  async check(target: Pick<Target, 'count'>, acceptsReordering: boolean): Promise<void> {
    for (const { recipe, unchanged, revision } of [...this.#tallies.values()].flat()) {
      const counts = await Promise.all(recipe.folders.map((folder) => target.count(folder)));
      const title = `${recipe.kind} ${quoted(recipe.name)}`;
      if (counts.reduce((sum, { count }) => sum + count, 0) > unchanged)
        throw new ExitError(
          Exit.error,
          `${title} has workers or other keys in this cluster, which would not fit those of the file: ` +
            'stop its programs and delete it, or give --dest-prefix',
        );
      const current = counts[0]?.revision ?? 0;
      if (revision > current && !acceptsReordering)
        throw new ExitError(
          Exit.error,
          `${title} is ordered by IDs that begin with revisions up to ${revision}, but this cluster is at ${current}, ` +
            'so new entries would pass the imported ones: give --accept-reordering, or restore a snapshot',
        );
    }
  }
}
