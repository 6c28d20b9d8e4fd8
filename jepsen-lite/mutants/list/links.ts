// Planted bugs in the handling of broken links between members.

import type { Mutant } from '../types.js';

export const linksMutants: readonly Mutant[] = [
  {
    name: 'leader-stays-at-broken-link',
    layer: 'multiraft',
    what: "Leaders stay at both ends of a broken link: a partition's leader does not reach the sequencer, and its writes stop.",
    patches: [
      {
        file: 'src/multiraft/leadership/transfer-driver.ts',
        find: 'links.cutBeats >= elections * beatsPerElection;',
        replace: 'links.cutBeats >= elections * beatsPerElection * Number.POSITIVE_INFINITY;',
      },
    ],
    hint: { search: 'network' },
  },
];
