import type { Mutant } from '../types.js';

/** Bugs in the ownership recipe. */
export const ownershipMutants: readonly Mutant[] = [
  {
    name: 'handover-without-waiting',
    layer: 'client',
    what: 'A resource is released as soon as its signal aborts, before its handler has returned: two workers handle it at once.',
    patches: [
      {
        file: 'src/client/recipes/ownership/holdings.ts',
        find: '        void returned.then(finish);',
        replace: '        void Promise.race([returned, undefined]).then(finish);',
      },
    ],
    hint: { workloads: ['ownership'], faults: ['crash'] },
  },
];
