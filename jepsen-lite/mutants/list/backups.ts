// Bugs in continuous backups and in restores.

import type { Hint, Mutant } from '../types.js';

const REPLAY = 'src/backup/changes/replay.ts';
const RESTORE = 'src/backup/restoring/loader.ts';
const hint: Hint = { workloads: ['restore'] };

export const backupsMutants: readonly Mutant[] = [
  {
    name: 'replay-passes-its-target',
    layer: 'backup',
    what: 'A restore replays the whole batch that contains its target revision: the restored cluster has later writes.',
    patches: [{ file: REPLAY, find: ' || revisionOf(event) > to) continue;', replace: ') continue;' }],
    hint,
  },
  {
    name: 'replay-omits-last-leases',
    layer: 'backup',
    what: 'A restore to a revision inside a batch omits the leases that the batch grants: their keys are deleted after the restore.',
    patches: [
      {
        file: REPLAY,
        find: 'if (batch.revision > revision) {',
        replace: 'if (batch.revision > revision) {\n      batch.leases = [];',
      },
    ],
    hint,
  },
  {
    name: 'replay-forgets-older-leases',
    layer: 'backup',
    what: 'A restore takes the new leases of each batch for the complete list: keys of older leases are deleted after the restore.',
    patches: [{ file: REPLAY, find: 'if (batch.hasAllLeases) leases.clear();', replace: 'leases.clear();' }],
    hint,
  },
  {
    name: 'change-stream-omits-deletes',
    layer: 'backup',
    what: 'The watch that feeds a continuous backup filters out deletions: a restore brings deleted keys back.',
    patches: [
      {
        file: 'src/backup/changes/event-queue.ts',
        find: 'startRevision: after + 1,',
        replace: 'startRevision: after + 1,\n      filters: [1 as const],',
      },
    ],
    hint,
  },
  {
    name: 'change-stream-resumes-late',
    layer: 'backup',
    what: 'A change stream resumes one revision too late: the change log lacks a write.',
    patches: [
      {
        file: 'src/backup/changes/event-queue.ts',
        find: 'this.#stream.request({ ...WatchRequest.empty(), createRequest });',
        replace:
          'createRequest.startRevision++;\n    this.#stream.request({ ...WatchRequest.empty(), createRequest });',
      },
    ],
    hint,
  },
  {
    name: 'restore-omits-leases',
    layer: 'backup',
    what: 'A restore writes keys without the records of their leases: those keys never expire.',
    patches: [{ file: RESTORE, find: 'await this.#writers.get(home)?.addLease(lease);', replace: '' }],
    hint,
  },
];
