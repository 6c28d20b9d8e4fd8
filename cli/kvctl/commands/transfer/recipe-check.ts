// Refuses an import that would mix the keys of a service, a queue or an outbox with others, or let new jobs pass old ones.

import { Exit, ExitError } from '../../exit.js';
import { type Entry, quoted } from './format.js';
import { type Recipe, recipeOf, revisionInId } from './recipe-keys.js';
import type { Outcome, Target } from './target.js';

interface Tally {
  readonly recipe: Recipe;
  /** The keys that the cluster has as the file does, as after an interrupted import. */
  unchanged: number;
  /** The highest revision in the ID of a job or a message that is still to be written. */
  revision: number;
}

export class RecipeCheck {
  readonly #tallies = new Map<string, Tally>();

  add({ key }: Entry, outcome: Outcome): void {
    const recipe = recipeOf(key);
    if (recipe === undefined) return;
    const tally = this.#tallies.getOrInsert(`${recipe.kind} ${recipe.name}`, { recipe, unchanged: 0, revision: 0 });
    if (outcome === 'unchanged') tally.unchanged++;
    else tally.revision = Math.max(tally.revision, revisionInId(key));
  }

  /** Call it when all entries have been added. Throws ExitError. */
  async check(target: Target, acceptsReordering: boolean): Promise<void> {
    for (const { recipe, unchanged, revision } of this.#tallies.values()) {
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
