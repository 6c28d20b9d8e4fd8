// Planted bugs in automatic splits and merges.

import type { Mutant } from '../types.js';

const hint = { search: 'scale' };
const PLANNER = 'src/placement/splits/growth-planner.ts';

export const growthMutants: readonly Mutant[] = [
  {
    name: 'full-cluster-does-not-split',
    layer: 'placement',
    what: 'NOSPACE blocks key moves like other alarms: a full cluster stays full although it has new members.',
    patches: [
      {
        file: 'src/placement/migration/move-obstacles.ts',
        find: 'if (corruptionStopsWrites(store) ||',
        replace: 'if (store.alarms.length > 0 ||',
      },
    ],
    hint,
  },
  {
    name: 'moved-keys-count-twice',
    layer: 'placement',
    what: 'A partition does not report the copies that moved keys leave behind: it seems full after a split, and NOSPACE stays.',
    patches: [
      {
        file: 'src/placement/replicas/partition-status.ts',
        find: 'copiesBytes: store.movedBytes,',
        replace: 'copiesBytes: 0,',
      },
      { file: 'src/placement/space/space-reports.ts', find: '0, store.quotaUsedBytes', replace: '0, store.sizeBytes' },
    ],
    hint,
  },
  {
    name: 'repair-ignores-space',
    layer: 'placement',
    what: 'Replicas are placed whatever their size: the repair after one failure fills another member, and all writes get NOSPACE.',
    patches: [
      {
        file: 'src/placement/space/space-rule.ts',
        find: 'added.countedBytes + added.copiesBytes === 0',
        replace: 'added.countedBytes + added.copiesBytes >= 0',
      },
    ],
    hint,
  },
  {
    name: 'merge-undoes-a-split',
    layer: 'placement',
    what: 'Idle partitions are merged whatever their size: splits and merges alternate.',
    patches: [
      { file: PLANNER, find: 'countForBytes(load, 2 * bytes)', replace: 'countForBytes(load, 0)' },
      { file: PLANNER, find: 'const MERGE_SHARE = 0.7;', replace: 'const MERGE_SHARE = 7;' },
    ],
    hint,
  },
];
