import type { Mutant } from '../types.js';

/** Bugs in automatic membership. */
export const joiningMutants: readonly Mutant[] = [
  {
    name: 'founded-by-a-majority',
    layer: 'placement',
    what: 'A majority of the expected members is enough to found a cluster: members that lost their volumes found a second one.',
    patches: [
      {
        file: 'src/membership/automatic/founders.ts',
        find: 'if (founders.length < expected)',
        replace: 'if (founders.length <= expected / 2)',
      },
    ],
    hint: { workloads: ['register'], faults: ['emptyQuorum'] },
  },
];
