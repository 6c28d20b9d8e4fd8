import type { Mutant } from '../types.js';

const hint = { workloads: ['regions'], faults: ['crash', 'isolate'], partitions: 4, grows: true } as const;

/** Bugs that let a placed value leave its regions. The numbers in parentheses are rules of docs/design/rules.md. */
export const regionsMutants: readonly Mutant[] = [
  {
    name: 'placed-value-in-a-decision',
    layer: 'txn',
    what: 'A transaction over several partitions may put a key that has a placement rule (L3), and its decision contains the value (E10): every member logs it.',
    patches: [
      {
        file: 'src/txn/evaluation.ts',
        find: 'checkPlacedWrites(evaluated.changes, routes.view, groups.length);',
        replace: 'checkPlacedWrites(new Map(), routes.view, groups.length);',
      },
      {
        file: 'src/txn/staged-changes.ts',
        find: 'if (changes.length + records.length === 0) return { group };',
        replace: 'if (records.length === 0) return { group, changes };',
      },
    ],
    hint,
  },
];
