import type { Mutant } from '../types.js';

/** Races of release 0.2.0 that need no fault. The general search must find them without a scenario of their own. */
export const raceMutants: readonly Mutant[] = [
  {
    name: 'outdated-read-cached',
    layer: 'mvcc',
    what: 'A disk read is cached although a sweep has removed its key meanwhile: the keys of a revoked lease come back.',
    patches: [
      {
        file: 'src/mvcc/state/resident-versions.ts',
        find: 'if (epoch !== this.#epoch || this.#changeOf(name) !== undefined) {',
        replace: 'if (epoch < 0) {',
      },
    ],
    hint: { search: 'machine' },
  },
  {
    name: 'attempt-reads-two-revisions',
    layer: 'client',
    what: 'Overlapping reads of `atomically` each use the current revision: committed updates are lost.',
    patches: [{ file: 'src/client/stm/read-set.ts', find: 'if (!isInSnapshot)', replace: 'if (readAt < 0)' }],
    hint: { search: 'library' },
  },
];
