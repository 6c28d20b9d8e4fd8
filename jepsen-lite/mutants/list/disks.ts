import type { Mutant } from '../types.js';

/** Bugs in the handling of slow, hung, full and damaged disks, and of the elections that they cause. */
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
    name: 'slow-leader-stays',
    layer: 'multiraft',
    what: 'A leader whose syncs take longer than an election timeout keeps its leadership, although a quorum has fast disks.',
    patches: [
      {
        file: 'src/storage/disk-monitor.ts',
        find: 'this.isSlow = isSlow;',
        replace: 'this.isSlow = false;',
      },
    ],
    hint: { search: 'network' },
  },
  {
    name: 'keep-alive-waits-for-disk',
    layer: 'lease',
    what: 'A keep-alive waits until the leader has synced and applied every committed entry, so a slow disk ends sessions.',
    patches: [
      {
        file: 'src/lease/home.ts',
        find: 'confirmLeadership((index) => (commitIndex = index));',
        replace: 'confirmState(); // This also waits for the disk.',
      },
    ],
    hint: { search: 'network' },
  },
  {
    name: 'renewal-overlooks-revocation',
    layer: 'lease',
    what: 'A leader renews a lease whose revocation it has not applied, although a follower has acknowledged it.',
    patches: [
      {
        file: 'src/lease/home.ts',
        find: 'if (mayChange || !checkpoints',
        replace: 'if (!checkpoints',
      },
    ],
    hint: { workloads: ['lease'], faults: ['slowDisk'] },
  },
  {
    name: 'elections-restart-ttl',
    layer: 'lease',
    what: 'Every new leader gives a short lease its full TTL, so frequent elections keep it alive without a holder.',
    patches: [
      {
        file: 'src/lease/home.ts',
        find: 'if (this.#count > 0) void checkpoints',
        replace: 'if (this.#count < 0) void checkpoints',
      },
    ],
    hint: { search: 'network' },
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
