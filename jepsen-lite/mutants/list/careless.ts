import type { Mutant } from '../types.js';

/** Bugs of release 0.4.0 that only careless programs meet. The general checks must find them. */
export const carelessMutants: readonly Mutant[] = [
  {
    name: 'failed-put-revokes-lease',
    layer: 'client',
    what: 'A put with a TTL revokes its lease after any failure: if only the response was lost, the key is deleted.',
    patches: [
      {
        file: 'src/client/lease/expiring.ts',
        find: '    if (hasResponse) await revokeIfUnused(connection, lease);',
        replace: `    void connection.unary(LeaseService.leaseRevoke, { ID: lease }, 'read').catch(() => {});
    if (hasResponse) await revokeIfUnused(connection, lease);`,
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'odd-result-fails-step',
    layer: 'client',
    what: "A saga's step counts as failed if its result is not JSON: the saga is compensated, but keeps the step's effect.",
    patches: [
      {
        file: 'src/client/recipes/saga/runner.ts',
        find: 'if (!stored.isComplete) warnOfResult(',
        replace: "if (!stored.isComplete) abort('the result is not JSON');\n    if (!stored.isComplete) warnOfResult(",
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'attempt-commits-again',
    layer: 'client',
    what: 'An attempt keeps the writes that its function has committed itself: `atomically` applies them again.',
    patches: [
      {
        file: 'src/client/stm.ts',
        find: 'if (this.#uncommitted.get(name) === write) this.#uncommitted.delete(name);',
        replace: '',
      },
    ],
    hint: { search: 'library' },
  },
];
