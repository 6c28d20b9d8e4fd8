import type { Mutant } from '../types.js';

const hint = { search: 'recoveries' };

/** Together, these are the failover of 0.3.0. They are planted apart, because the second would hide the first. */
export const failoverMutants: readonly Mutant[] = [
  {
    name: 'client-guesses-the-cluster',
    layer: 'client',
    what: 'A client chooses its cluster by what it remembers instead of the epoch: it moves to a lost cluster that returns, and two clients hold one lock.',
    patches: [
      {
        file: 'src/client/regions/cluster-choice.ts',
        find: 'const hasTakenOver = other?.isStandby === false && this.#hasTakenOver(other);',
        replace: `void this.#hasTakenOver;
          const known = this.isAtStandby ? current : this.#left;
          const hasTakenOver = other?.promoted === true && (this.#hasOtherFollowed || known === undefined ||
            (this.isAtStandby ? succeeds(other, known) : !isSameHistory(known, other)));`,
      },
    ],
    hint,
  },
  {
    name: 'superseded-cluster-serves',
    layer: 'backup',
    what: 'A lost cluster that returns ignores the higher epoch of its counterpart: both accept writes.',
    patches: [
      {
        file: 'src/backup/standby/epochs.ts',
        find: 'outranks(rankOf(a), rankOf(b))',
        replace: 'outranks(rankOf(a), rankOf(a))',
      },
    ],
    hint,
  },
];
