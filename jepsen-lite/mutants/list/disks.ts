import type { Mutant } from '../types.js';

/** Bugs in the handling of hung and full disks. */
export const disksMutants: readonly Mutant[] = [
  {
    name: 'stalled-leader-stays',
    layer: 'multiraft',
    what: 'A leader whose disk hangs keeps its leadership: it applies nothing, and no lease can be renewed.',
    patches: [
      {
        file: 'src/multiraft/disk-policy.ts',
        find: "group.abstain(abstains, 'disk');",
        replace: "group.abstain(false, 'disk');",
      },
    ],
    hint: { workloads: ['register'], faults: ['hungDisk'] },
  },
];
