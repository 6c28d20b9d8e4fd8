// Bugs that let the clients of a lost cluster go on as if nothing had been lost.

import type { Mutant } from '../types.js';

const hint = { search: 'recoveries' };

export const fencesMutants: readonly Mutant[] = [
  {
    name: 'restored-members-skip-nothing',
    layer: 'backup',
    what: 'Members that were restored separately serve from the revision of their snapshot: fencing tokens go back.',
    patches: [
      {
        file: 'src/node/node.ts',
        find: 'if (proposedSkip !== undefined) await skipAtFirstStart(',
        replace: 'if (proposedSkip !== undefined && proposedSkip.until < 0) await skipAtFirstStart(',
      },
      {
        file: 'src/backup/restoring/continue-by-clock.ts',
        find: '(head.revision < BELOW_EVERY_CLOCK ? REVISION_MARGIN : 0)',
        replace: '(head.revision < -BELOW_EVERY_CLOCK ? REVISION_MARGIN : 0)',
      },
    ],
    hint,
  },
  {
    name: 'promotion-hides-its-skip',
    layer: 'backup',
    what: 'A forced promotion does not count its skip as compacted: a watch of a stock client keeps a lost value.',
    patches: [
      {
        file: 'src/backup/standby/failover.ts',
        find: 'const abandoned = revision > this.role.revision ?',
        replace: 'const abandoned = revision < this.role.revision ?',
      },
    ],
    hint,
  },
];
