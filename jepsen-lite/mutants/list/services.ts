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
      find: 'if (isStored) attempt.delete(callKey);',
      replace: `if (isStored) attempt.delete(callKey);
    if (call.origin.kind === 'direct') call.origin.resolve(answer.result);`,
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
    {
      file: `${FOLDER}/batch.ts`,
      find: 'assume(attempt, nameOf(resultKey), call.earlier)',
      replace: 'assume(attempt, nameOf(resultKey), call.earlier, false)',
    },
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
  mutant(
    'unsent-call-denies-its-id',
    'A call that has not reached the store is told that it had no effect, although an earlier one with its ID had.',
    { file: `${FOLDER}/caller.ts`, find: '!request.isIdChosen', replace: "request.id !== ''" },
  ),
  mutant(
    'inherited-calls-not-counted',
    "A cell's new owner runs the waiting calls without counting their attempts: one call crashes every worker.",
    {
      file: `${FOLDER}/crash-guard.ts`,
      find: 'this.#earlier.size === 0 ? 0',
      replace: 'this.#earlier.size >= 0 ? 0',
    },
  ),
  mutant(
    'suspects-are-blamed',
    'A call fails after one counted attempt, instead of running alone: the calls beside a crashing one are blamed too.',
    { file: `${FOLDER}/crash-guard.ts`, find: 'const ATTEMPTS_MAX = 2;', replace: 'const ATTEMPTS_MAX = 1;' },
  ),
  mutant(
    'newest-call-first',
    'After one withdrawal, a cell runs its newest calls first: the oldest wait as long as it is busy.',
    {
      file: `${FOLDER}/backlog.ts`,
      find: 'for (const call of this.#calls) {',
      replace: 'for (const call of withdrawal === undefined ? this.#calls : [...this.#calls].reverse()) {',
    },
  ),
  mutant(
    'overload-passes-over-nothing',
    'An overloaded cell runs the calls that are about to be withdrawn: hardly any commit succeeds.',
    { file: `${FOLDER}/backlog.ts`, find: 'isRepeated: this.#isRecent(atMs)', replace: 'isRepeated: false' },
  ),
  mutant(
    'idle-removal-ignores-calls',
    'An owner removes an idle cell although a call has just arrived: the call waits for a cell without an owner.',
    { file: `${FOLDER}/idle.ts`, find: '[calls, sends, timers].map(', replace: '[calls, sends, timers].slice(1).map(' },
  ),
  mutant(
    'idle-removal-ignores-sends',
    'An owner removes an idle cell although it has a send or a timer, which then never runs.',
    {
      file: `${FOLDER}/idle.ts`,
      find: '[calls, sends, timers].map(',
      replace: '[calls, sends, timers].slice(0, 1).map(',
    },
  ),
  mutant('cancelled-timer-runs', 'A commit runs a timer that one of its earlier calls has cancelled or replaced.', {
    file: `${FOLDER}/batch.ts`,
    find: 'if (internals.writes.latest.has(name)) return true;',
    replace: '',
  }),
  mutant('timer-runs-early', 'An owner takes a timer for due 20 ms before its time.', {
    file: `${FOLDER}/sends/schedule.ts`,
    find: 'next.checkAtMs <= wallMs;',
    replace: 'next.checkAtMs <= wallMs + 20;',
  }),
  mutant(
    'send-without-its-commit',
    'A send is written to the commit that its method shares: it is stored although the method then throws.',
    {
      file: `${FOLDER}/batch.ts`,
      find: 'this.#outgoing.open(run)',
      replace: '{ ...this.#outgoing.open(run), send: this.#outgoing.open({ ...run, tx: this.#attempt.tx }).send }',
    },
  ),
  mutant(
    'send-does-not-wake',
    "A method's send does not add its cell to the group: it waits for a cell without an owner.",
    { file: `${FOLDER}/sends/outgoing.ts`, find: '      targets.push(target);\n', replace: '' },
  ),
  mutant('sends-out-of-order', 'The sends of one commit run in the reverse of their order.', {
    file: `${FOLDER}/backlog.ts`,
    find: 'orderOf(a) - orderOf(b)',
    replace: 'orderOf(b) - orderOf(a)',
  }),
  mutant(
    'stale-query',
    'A query of a large state does not wait for its copy to catch up: it misses an acknowledged call.',
    { file: `${FOLDER}/reads/queries.ts`, find: 'caughtUp(revision, ', replace: 'caughtUp(0, ' },
  ),
];
