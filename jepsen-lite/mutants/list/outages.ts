// Planted bugs that give no wrong response: a protection reaches further than its cause, or outlasts it.

import type { Mutant } from '../types.js';

const hint = { search: 'faults' };

export const outageMutants: readonly Mutant[] = [
  {
    name: 'diverged-revision-believed',
    layer: 'multiraft',
    what: 'Members believe the revision that a diverged replica has counted: the next write restarts the healthy members.',
    patches: [
      {
        file: 'src/multiraft/seen-revision.ts',
        find: 'this.#evidence?.isCountedHere() !== true',
        replace: 'this.#revision >= 0',
      },
      {
        file: 'src/multiraft/replica/read.ts',
        find: 'this.#host.group === FIRST_PARTITION && this.#host.store.routing.numbersItself',
        replace: 'this.#host.group < 0',
      },
    ],
    hint,
  },
  {
    name: 'lapsed-permit-ends-watches',
    layer: 'auth',
    what: 'A member whose authorization lease expires ends its watches with "no leader": Go clients never reopen them.',
    patches: [
      { file: 'src/auth/permits.ts', find: '    }\n    void this.renewal();', replace: '    }\n    this.onLapse();' },
      {
        file: 'src/server/access.ts',
        find: '!stream.isPublic && !stream.outlastsLapse',
        replace: '!stream.isPublic',
      },
      {
        file: 'src/server/passing-errors.ts',
        find: 'errors.noLeader.is(error) ? errors.interrupted(error as RpcError) : error',
        replace: 'error',
      },
    ],
    hint,
  },
  {
    name: 'alarm-outlives-the-tie',
    layer: 'multiraft',
    what: 'A tie between hashes raises the cluster-wide CORRUPT alarm: writes are refused even after a quorum agrees.',
    patches: [{ file: 'src/divergence/checker.ts', find: 'raiseAlarm(group, tie)', replace: 'raiseAlarm(group, 0n)' }],
    hint,
  },
];
