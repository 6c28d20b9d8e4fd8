// Bugs that let a documented procedure harm a cluster or its standby. Release 0.4.0 had each of them.

import type { Mutant } from '../types.js';

const COUNTERPARTS = 'src/backup/standby/counterparts.ts';
const hint = { search: 'recoveries' };

export const pairsMutants: readonly Mutant[] = [
  {
    name: 'copy-has-authority',
    layer: 'backup',
    what: "A cluster takes a copy of its standby's volume for that standby: promoting a test cluster stops production.",
    patches: [
      {
        file: COUNTERPARTS,
        find: 'if (await this.#runsOnCopy(other)) {',
        replace: 'if ((await this.#runsOnCopy(other)) && other.revision < 0) {',
      },
    ],
    hint,
  },
  {
    name: 'restore-resets-the-epoch',
    layer: 'backup',
    what: 'A restored cluster begins at epoch 0: it ranks below every cluster that it had replaced.',
    patches: [
      {
        file: 'src/backup/standby/pairs.ts',
        find: 'return { ...FailoverState.empty(), epoch, standbys:',
        replace: 'return { ...FailoverState.empty(), epoch: 0 * epoch, standbys:',
      },
    ],
    hint,
  },
  {
    name: 'rejoin-trusts-the-fork',
    layer: 'backup',
    what: 'A rejoin that knows no fork assumes that nothing is lost, and has nothing saved: it deletes the last copy of a key.',
    patches: [
      {
        file: 'src/backup/standby/rejoin.ts',
        find: '(saved !== undefined || this.#isLoading)) await this.#begin(saved);',
        replace: '(saved !== undefined || !this.#lost?.after)) await this.#begin(saved ?? this.#lost);',
      },
    ],
    hint,
  },
  {
    name: 'second-primary-is-hidden',
    layer: 'backup',
    what: 'Two serving clusters that cannot log in at each other, or cannot tell which is newer, report nothing.',
    patches: [
      { file: COUNTERPARTS, find: 'if (isOutage(error)) throw error;', replace: 'if (!signal.aborted) throw error;' },
      {
        file: COUNTERPARTS,
        find: 'return this.#sightings.conflict(this.#failover.role);',
        replace: "return '';",
      },
    ],
    hint,
  },
];
