import type { Mutant } from '../types.js';

/** Bugs at a full quota: of the reserve that lets a backlog drain, and of compaction by size. */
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
  {
    name: 'burst-does-not-wait-for-compaction',
    layer: 'api',
    what: 'A write that only history keeps out does not wait for the compaction: a burst between two checks raises NOSPACE.',
    patches: [
      {
        file: 'src/kv/writes.ts',
        find: 'if (!(await historyBound.makeRoomAt(full, neededBytes))) return full;',
        replace: 'if (neededBytes > 0) return full;',
      },
    ],
    hint: { search: 'cluster' },
  },
];
