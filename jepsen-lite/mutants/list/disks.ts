import type { Mutant } from '../types.js';

/** Bugs in the handling of hung, full and damaged disks. */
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
  {
    name: 'repair-skips-chunk',
    layer: 'storage',
    what: 'A repair drops the first chunk of each snapshot, so the repaired replica lacks data.',
    patches: [
      {
        file: 'src/node/repair/repair-client.ts',
        find: 'await importRecords(replacement,',
        replace: 'if (seq > 0) await importRecords(replacement,',
      },
    ],
    hint: { workloads: ['set'], faults: ['flipBit'] },
  },
  {
    name: 'repair-keeps-generation',
    layer: 'storage',
    what: 'A repaired state that is ahead of the log keeps its generation, so the member takes its log for truncated.',
    patches: [
      {
        file: 'src/node/repair/repair-client.ts',
        find: '(log.term(index) === term ? 0 : 1)',
        replace: '(log.term(index) === term ? 0 : 0)',
      },
    ],
    hint: { workloads: ['set'], faults: ['flipBit'] },
  },
];
