import type { Mutant } from '../types.js';

/** Bugs of the reserve that lets a backlog drain at a full quota. */
export const backlogsMutants: readonly Mutant[] = [
  {
    name: 'quota-without-reserve',
    layer: 'api',
    what: 'No request may exceed a quota: workers cannot claim the jobs that fill it, and the backlog stays for ever.',
    patches: [
      {
        file: 'src/mvcc/eval/reserve.ts',
        find: 'Math.floor(shareOf(reserve) *',
        replace: 'Math.floor(0 * shareOf(reserve) *',
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'reserve-without-bound',
    layer: 'api',
    what: 'A request that asks for the reserve may exceed a quota by any amount: one client can fill the disk.',
    patches: [{ file: 'src/mvcc/eval/reserve.ts', find: 'Math.max(minimum,', replace: 'Math.max(minimum * 1e6,' }],
    hint: { search: 'library' },
  },
];
