import type { Mutant, Patch } from '../types.js';

const FOLDER = 'src/client/recipes/service';

const mutant = (name: string, what: string, patch: Patch): Mutant => ({
  name,
  layer: 'client',
  what,
  patches: [patch],
  hint: { search: 'library' },
});

/** Bugs of cell services. */
export const servicesMutants: readonly Mutant[] = [
  mutant(
    'cell-commits-without-guard',
    "A cell's commit lacks the guard of its ownership: a worker commits after it has lost the cell.",
    { file: `${FOLDER}/batch.ts`, find: '[resource.guard()]', replace: '[resource.guard()].slice(1)' },
  ),
  mutant(
    'result-before-its-commit',
    'A direct call gets its result when the method returns: after a conflict, the store has another result or none.',
    {
      file: `${FOLDER}/batch.ts`,
      find: 'this.answers.push(answer);',
      replace: "this.answers.push(answer);\n    if (call.origin.kind === 'direct') call.origin.resolve(answer.result);",
    },
  ),
  mutant(
    'memory-keeps-unknown-commit',
    "A cell's memory keeps the values of a commit whose outcome is unknown: methods read what the store never had.",
    {
      file: 'src/client/stm/commit.ts',
      find: 'if (!hadNoEffect(error)) this.#unknownOutcome = error;',
      replace: `if (!hadNoEffect(error)) this.#unknownOutcome = error;
      if (!hadNoEffect(error) && this.needsSeparateCommits !== undefined)
        for (const [name, { value }] of contents.writes) Object.assign(reads.get(name) ?? {}, value && { value });`,
    },
  ),
  mutant(
    'earlier-result-not-compared',
    "A cell's commit does not verify that its calls have no result yet: a repeated call takes effect twice.",
    { file: `${FOLDER}/batch.ts`, find: ', call.earlier)', replace: ', call.earlier, false)' },
  ),
  mutant(
    'collection-not-compared',
    "A cell's commit does not compare a collection as a whole: an iteration misses what others have written.",
    {
      file: `${FOLDER}/state.ts`,
      find: 'this.#memory.revision + 1',
      replace: 'Number.MAX_SAFE_INTEGER',
    },
  ),
  mutant(
    'withdrawn-call-stays',
    'A caller that gives up leaves its call in the store: the call takes effect after an error that denies it.',
    { file: `${FOLDER}/caller.ts`, find: 'op.delete(callKey), ', replace: '' },
  ),
];
