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
    "A cell's commit lacks the guard of its lane: a worker commits after it has lost the lane.",
    { file: `${FOLDER}/commit/batch.ts`, find: 'this.lane.guards;', replace: 'this.lane.guards.slice(1);' },
  ),
  mutant(
    'result-before-its-commit',
    'A direct call gets its result when the method returns: after a conflict, the store has another result or none.',
    {
      file: `${FOLDER}/commit/batch.ts`,
      find: 'call.enterCommit();',
      replace: `call.enterCommit();
    if (source.kind === 'direct') source.resolve(answer.result);`,
    },
  ),
  mutant(
    'memory-keeps-unknown-commit',
    "A cell's memory keeps the values of a commit whose outcome is unknown: methods read what the store never had.",
    {
      file: 'src/client/stm/commit.ts',
      find: 'if (!hadNoEffect(error)) this.#unknownOutcome = error;',
      replace: `if (!hadNoEffect(error)) this.#unknownOutcome = error;
      if (!hadNoEffect(error) && this.#sendCommit !== undefined)
        for (const [name, { value }] of contents.writes) if (value) Object.defineProperties(this.#source.reads.get(name) ?? {}, { value: { value, configurable: true }, json: { value, configurable: true } });`,
    },
  ),
  mutant(
    'earlier-result-not-compared',
    "A cell's commit does not verify that its calls have no result yet: a repeated call takes effect twice.",
    {
      file: `${FOLDER}/commit/receipt.ts`,
      find: 'this.#result, earlier.result)',
      replace: 'this.#result, earlier.result, false)',
    },
  ),
  mutant(
    'collection-not-compared',
    "A cell's commit does not compare a collection as a whole: an iteration misses what others have written.",
    { file: `${FOLDER}/method/state.ts`, find: 'this.#memory.revision + 1', replace: 'Number.MAX_SAFE_INTEGER' },
  ),
  mutant(
    'refusal-drops-other-commits',
    "When the server refuses a shared request for one cell's commit, the others count as applied: their effects are dropped.",
    {
      file: `${FOLDER}/commit/shared-commits.ts`,
      find: '{ ...options, isRaw: true })',
      replace: `{ ...options, isRaw: true }).catch((error: { code: number }) => {
        if (requests.length === 1 || ![3, 5].includes(error.code)) throw error;
        const applied = { succeeded: true, header: { revision: Number.MAX_SAFE_INTEGER } } as TxnResponse;
        return requests.map(() => ({ ...applied, responses: [] }));
      })`,
    },
  ),
  mutant(
    'commits-share-an-outcome',
    'All commits of a shared request get the outcome of the first: a conflict is taken for a success.',
    {
      file: `${FOLDER}/commit/shared-commits.ts`,
      find: '{ ...options, isRaw: true })',
      replace: '{ ...options, isRaw: true }).then((all) => all.fill(all[0] as TxnResponse))',
    },
  ),
  mutant('lane-runs-one-cell', 'A lane runs one cell at a time: a slow method holds up the other cells.', {
    file: `${FOLDER}/worker/places.ts`,
    find: 'this.#taken - Math.min(this.#slow, SLOW_CELLS_MAX) < (',
    replace: 'this.#taken < Math.min(1, ',
  }),
  mutant(
    'withdrawn-call-stays',
    'A caller that gives up leaves its call in the store: the call takes effect after an error that denies it.',
    { file: `${FOLDER}/caller/caller.ts`, find: 'op.delete(callKey), ', replace: '' },
  ),
  mutant(
    'unsent-call-denies-its-id',
    'A call that has not reached the store is told that it had no effect, although an earlier one with its ID had.',
    { file: `${FOLDER}/caller/caller.ts`, find: '!request.isIdChosen', replace: "request.id !== ''" },
  ),
  mutant(
    'inherited-calls-not-counted',
    "A lane's new owner ignores the counted attempts of the waiting calls: one call crashes every worker.",
    { file: `${FOLDER}/cell/crash-guard.ts`, find: 'if (attempts > 0) return', replace: 'if (attempts < 0) return' },
  ),
  mutant(
    'suspects-are-blamed',
    'A call fails after one counted attempt, instead of running alone: the calls beside a crashing one are blamed too.',
    { file: `${FOLDER}/cell/crash-guard.ts`, find: 'const ATTEMPTS_MAX = 2;', replace: 'const ATTEMPTS_MAX = 1;' },
  ),
  mutant(
    'newest-call-first',
    'After one withdrawal, a cell runs its newest calls first: the oldest wait as long as it is busy.',
    {
      file: `${FOLDER}/cell/call-line.ts`,
      find: 'for (const call of this.#calls) {',
      replace: 'for (const call of withdrawal === undefined ? this.#calls : [...this.#calls].reverse()) {',
    },
  ),
  mutant(
    'overload-passes-over-nothing',
    'An overloaded cell runs the calls that are about to be withdrawn: hardly any commit succeeds.',
    { file: `${FOLDER}/cell/call-line.ts`, find: 'isRepeated: this.#isRecent(atMs)', replace: 'isRepeated: false' },
  ),
  mutant('cancelled-timer-runs', 'A commit runs a timer that one of its earlier calls has cancelled or replaced.', {
    file: `${FOLDER}/commit/batch.ts`,
    find: "if (source.kind === 'timer' && this.writes.latest.has(source.name)) return true;",
    replace: '',
  }),
  mutant('timer-runs-early', 'A timer is stored with a due time that is 20 ms before its time.', {
    file: `${FOLDER}/stored/timer-times.ts`,
    find: 'nowMs + Math.max(0, when as number))',
    replace: 'nowMs + Math.max(0, when as number) - 20)',
  }),
  mutant(
    'earlier-timer-keeps-wake-up',
    "A commit that sets an earlier timer does not move the cell's wake-up: the timer waits for the later one.",
    {
      file: `${FOLDER}/commit/wake-up.ts`,
      find: 'Math.min(storedMs, earliestMs)',
      replace: 'storedMs < NEVER ? storedMs : earliestMs',
    },
  ),
  mutant('new-owner-loses-wake-ups', "A lane's new owner does not read the stored wake-ups: their timers never run.", {
    file: `${FOLDER}/worker/wake-ups.ts`,
    find: 'this.#horizon = this.#prefix;',
    replace: '',
  }),
  mutant('last-timer-leaves-wake-up', "The removal of a cell's last timer leaves its wake-up in the store.", {
    file: `${FOLDER}/commit/wake-up.ts`,
    find: 'changes > 0 || arrived.size > 0',
    replace: 'arrived.size > 0',
  }),
  mutant(
    'send-without-its-commit',
    'A send is written to the commit that its method shares: it is stored although the method then throws.',
    {
      file: `${FOLDER}/method/outgoing.ts`,
      find: 'this.#attempt.write(name, ',
      replace:
        "if (name.includes('/owner/sends/')) this.#cell.writes.set(name, { key: keyOfName(name), value, lease: 0n });\n    else this.#attempt.write(name, ",
    },
  ),
  mutant('new-owner-misses-sends', "A lane's new owner does not search its sends: those that were waiting never run.", {
    file: `${FOLDER}/worker/lane.ts`,
    find: '    this.#search.request();\n',
    replace: '',
  }),
  mutant('sends-out-of-order', 'The stamps of the sends of one commit fall: a backlog runs in another order.', {
    file: `${FOLDER}/method/outgoing.ts`,
    find: 'stampOf(revision, serving.nextOrder()',
    replace: 'stampOf(revision, 2 ** 32 - serving.nextOrder()',
  }),
  mutant(
    'send-passes-backlog',
    "A new send joins its cell's window although older ones are unread: it runs before them.",
    {
      file: `${FOLDER}/cell/send-line.ts`,
      find: 'entry === undefined || this.unreadAfter !== undefined',
      replace: 'entry === undefined',
    },
  ),
  mutant('evicted-cell-is-empty', 'An evicted cell counts as loaded: its methods find its state empty.', {
    file: `${FOLDER}/cell/backlog.ts`,
    find: 'this.contents = undefined;',
    replace:
      'if (this.contents !== undefined) this.contents = new Contents(this.keys, { found: [], more: false, revision: this.contents.revision }, this.contents.misplaced);',
  }),
  mutant(
    'stale-query',
    'A query of a large state does not wait for its copy to catch up: it misses an acknowledged call.',
    { file: `${FOLDER}/reads/queries.ts`, find: 'caughtUp(revision, ', replace: 'caughtUp(0, ' },
  ),
  mutant('query-passes-migration', 'A query does not wait for the migration: it finds a cell with old keys empty.', {
    file: `${FOLDER}/reads/queries.ts`,
    find: 'await this.#access.upgrade.pass(remaining());',
    replace: '',
  }),
  mutant(
    'migration-forgets-ages',
    'The migration moves all values of a collection together: iterations change their order.',
    {
      file: `${FOLDER}/migration/order.ts`,
      find: 'add(round, old)',
      replace: 'add(0 * round, old)',
    },
  ),
  mutant(
    'migration-without-wake-up',
    'The migration moves timers without giving their cells a wake-up: they never run.',
    {
      file: `${FOLDER}/migration/conversion.ts`,
      find: 'unwoken.delete(entry.cell)',
      replace: 'unwoken.size < 0',
    },
  ),
  mutant(
    'former-shape-not-stored',
    'The result of `down` is not stored: the previous version cannot read the inputs and values of the next.',
    { file: `${FOLDER}/deploy/forms.ts`, find: 'forms.unshift({ version, value });', replace: '' },
  ),
  mutant(
    'deletion-not-compared',
    "A commit that compares a whole collection does not compare the key of its cell's deletion: deleted values come back.",
    {
      file: `${FOLDER}/method/state.ts`,
      find: 'reads.expect(keys.state, () => notDeletedSince(keys, revision));',
      replace: '',
    },
  ),
  mutant('failed-tick-ends-timer', 'A repeating timer becomes a dead letter when one tick has used up its attempts.', {
    file: `${FOLDER}/commit/receipt.ts`,
    find: 'Math.min(tickMs, next.dueMs ?? tickMs)',
    replace: 'next.dueMs && Math.min(tickMs, next.dueMs)',
  }),
];
