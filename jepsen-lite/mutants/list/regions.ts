import type { Mutant } from '../types.js';

const hint = { workloads: ['regions'], faults: ['crash', 'isolate'], partitions: 4, grows: true } as const;

/** Bugs that let a placed value leave its regions. The numbers in parentheses are rules of docs/design/rules.md. */
export const regionsMutants: readonly Mutant[] = [
  {
    name: 'placed-value-in-a-decision',
    layer: 'txn',
    what: 'A transaction over several partitions may put a key that has a placement rule (L3): during an upgrade, every member logs the value.',
    patches: [
      {
        file: 'src/txn/evaluation.ts',
        find: 'checkPlacedWrites(evaluated.changes, routes.view, groups.length);',
        replace: 'checkPlacedWrites(new Map(), routes.view, groups.length);',
      },
      // Values are in the decision only until an upgrade from 0.2.0 has finished.
      {
        file: 'src/txn/coordinator.ts',
        find: 'isEnabled(system.store, features.stagedChanges)',
        replace: 'system.id < 0',
      },
    ],
    hint,
  },
];
