import type { Mutant } from '../types.js';

/** Bugs in the state machine and in the delivery of watch events. */
export const stateMutants: readonly Mutant[] = [
  {
    name: 'cache-survives-snapshot',
    layer: 'mvcc',
    what: 'Cached versions are kept when a snapshot replaces the state: the member keeps serving stale values.',
    patches: [{ file: 'src/mvcc/state/resident-versions.ts', find: '    this.#cache.clear();\n', replace: '' }],
    hint: { search: 'machine' },
  },
  {
    name: 'key-made-again-not-known',
    layer: 'mvcc',
    what: 'The key index misses a key that is re-created before its deletion is on disk: the key exists, but reads do not find it.',
    patches: [
      {
        file: 'src/mvcc/state/versions.ts',
        find: 'this.#index.changed(name, isPut);',
        replace: 'if (!isPut || this.#resident.get(name) !== null) this.#index.changed(name, isPut);',
      },
    ],
    hint: { workloads: ['register', 'watch'], faults: ['crash'] },
  },
  {
    name: 'bucket-counts-flushed-late',
    layer: 'mvcc',
    what: 'The counts of the key index reach the disk one batch later than the keys: after a crash, ranges may report wrong counts.',
    patches: [
      { file: 'src/mvcc/state/memory.ts', find: 'buckets.write(batch);', replace: 'buckets.write(this.batch);' },
    ],
    hint: { search: 'machine' },
  },
  {
    name: 'bucket-scan-misses-changes',
    layer: 'mvcc',
    what: 'The key index forgets the keys that are created or deleted while it scans their bucket: counts are wrong from then on.',
    patches: [
      { file: 'src/mvcc/state/stored-keys.ts', find: 'this.#scanning.changes.push([name, exists]);', replace: '' },
    ],
    hint: { search: 'machine' },
  },
  {
    name: 'revision-used-twice',
    layer: 'mvcc',
    what: 'The revision counter reaches the disk one batch later than the changes: after a crash the member reuses revisions.',
    patches: [
      {
        file: 'src/mvcc/state/memory.ts',
        find: 'putCounters(batch, this.counters, true);',
        replace: 'putCounters(this.batch, this.counters, true);',
      },
    ],
    hint: { workloads: ['revision', 'watch'], faults: ['crash', 'crashLeader'] },
  },
  {
    name: 'attachments-not-restored',
    layer: 'mvcc',
    what: 'The keys attached to a lease are not reloaded after a restart: when the lease is revoked, they remain on this member.',
    patches: [
      {
        file: 'src/mvcc/state/memory.ts',
        find: 'leases.loadedKey(leaseOfKey(key), keyOfAttachment(key))',
        replace: 'void [leaseOfKey(key), keyOfAttachment(key)]',
      },
    ],
    hint: { workloads: ['lease'], faults: ['crash', 'crashLeader'] },
  },
  {
    name: 'mass-deletion-not-resumed',
    layer: 'mvcc',
    what: 'A mass deletion that a crash interrupted is forgotten at the next start: the rest of its keys remain on this member.',
    patches: [
      {
        file: 'src/mvcc/state/memory.ts',
        find: 'const deletions = new PendingDeletions(pending);',
        replace: 'const deletions = new PendingDeletions([]);',
      },
    ],
    hint: { workloads: ['past', 'watch'], faults: ['crash', 'crashLoop', 'crashBetweenWrites'], allFaults: true },
  },
  {
    name: 'compaction-removes-last-version',
    layer: 'mvcc',
    what: 'Compaction removes the newest version of a key below the compaction revision: once the key is overwritten, that version can no longer be read.',
    patches: [
      {
        file: 'src/mvcc/history/segments/removal.ts',
        find: "if (change.type === 'delete') mark(refOf(change), isMovedOut);",
        replace: 'if (revision < to) mark(refOf(change), isMovedOut);',
      },
      {
        file: 'src/mvcc/history/segments/removal.ts',
        find: 'if (previous !== undefined && previous.revision < revision) mark(previous, isMovedOut);',
        replace: '',
      },
    ],
    hint: { workloads: ['watch', 'register'], faults: ['compact'] },
  },
  {
    name: 'hash-ignores-deletes',
    layer: 'mvcc',
    what: 'The history hash omits deletions: members that differ by a deletion have the same hash.',
    patches: [
      {
        file: 'src/mvcc/read/history.ts',
        find: 'for (const change of changes) {',
        replace: "for (const change of changes.filter(({ type }) => type !== 'delete')) {",
      },
    ],
    hint: { workloads: ['watch'], faults: ['crash'] },
  },
  {
    name: 'previous-value-too-old',
    layer: 'mvcc',
    what: 'A watch that catches up gets the value from before the page of history as the previous value, instead of the value from just before the event.',
    patches: [
      {
        file: 'src/mvcc/read/history.ts',
        find: 'const revision = change.revision - 1;',
        replace: 'const revision = (changes[0] as StoredChange).revision - 1;',
      },
    ],
    hint: { workloads: ['watch'], faults: ['clientsCut', 'reset', 'crash'] },
  },
  {
    name: 'repetition-not-recognised',
    layer: 'mvcc',
    what: 'A retried write takes effect again although its idempotency record exists.',
    patches: [
      {
        file: 'src/mvcc/tables/idempotency-table.ts',
        find: 'if (stored === undefined) continue;',
        replace: 'if (stored === undefined || caller.answers.size >= 0) continue;',
      },
    ],
    hint: {
      workloads: ['repeat'],
      faults: ['isolateLeader', 'crash', 'clientsCut', 'clientsDelay', 'slowDisk', 'crashLeader'],
      partitions: 1,
    },
  },
  {
    name: 'watch-splits-transaction',
    layer: 'watch',
    what: 'A page of history may end in the middle of a revision: the rest of that transaction is never delivered.',
    patches: [
      {
        file: 'src/mvcc/read/history.ts',
        find: 'if (last?.revision !== revision) {\n          if (total >= eventsMax) return out;',
        replace: 'if (total >= eventsMax) return out;\n        if (last?.revision !== revision) {',
      },
    ],
    hint: { workloads: ['watch'], faults: ['clientsCut', 'freezeClient', 'crash'] },
  },
  {
    name: 'watch-pays-for-neighbour',
    layer: 'watch',
    what: "A watch is charged for the previous values that another watch asks for: one client's `prev_kv` cancels the watches of others.",
    patches: [
      {
        file: 'src/watch/large-revision.ts',
        find: 'first.eventBytes += bytesOf(entry);\n    bytes += bytesOf(entry);',
        replace: 'first.eventBytes += bytesOf(event);\n    bytes += bytesOf(event);',
      },
    ],
    hint: { search: 'machine' },
  },
  {
    name: 'watch-joins-one-too-early',
    layer: 'watch',
    what: 'A watch that still needs the newest revision switches from catch-up to live events: it never gets that revision.',
    patches: [
      {
        file: 'src/watch/group-feed.ts',
        find: 'if (watcher.nextRevision > this.#lastRevision) this.join(watcher);',
        replace: 'if (watcher.nextRevision >= this.#lastRevision) this.join(watcher);',
      },
      {
        file: 'src/watch/group-feed.ts',
        find: 'invariant(watcher.nextRevision > this.#lastRevision, ',
        replace: 'invariant(watcher.nextRevision >= this.#lastRevision, ',
      },
    ],
    hint: { workloads: ['watch'], faults: ['reset', 'crash'] },
  },
  {
    name: 'merge-does-not-wait',
    layer: 'watch',
    what: 'A cross-partition watch delivers a revision as soon as one partition has closed it: another partition then produces an older event.',
    patches: [
      {
        file: 'src/watch/merged-source.ts',
        find: 'return Math.min(...this.#included.map(({ source }) => source.revision));',
        replace: 'return Math.max(0, ...this.#included.map(({ source }) => source.revision));',
      },
    ],
    hint: { workloads: ['watch'], partitions: 4 },
  },
  {
    name: 'merge-begins-without-gap',
    layer: 'watch',
    what: 'The first cross-partition watch on a node assumes that live events are all that it needs: events that a partition had already applied are never delivered.',
    patches: [
      {
        file: 'src/watch/merged-source.ts',
        find: '    // Events applied while there were no watchers were not buffered.\n    this.#openGap(this.#newest);\n',
        replace: '    this.demand(this.#newest);\n',
      },
    ],
    hint: { workloads: ['watch'], partitions: 4, faults: ['clientsCut', 'reset', 'crash'] },
  },
  {
    name: 'progress-overtakes-events',
    layer: 'watch',
    what: 'A progress response carries the newest revision that the node knows, not the revision up to which all events have been delivered: a client that resumes from it misses events.',
    patches: [
      { file: 'src/watch/watch-stream.ts', find: '    if (behind) return;\n', replace: '' },
      {
        file: 'src/watch/watch-stream.ts',
        find: 'if (revision >= furthest) return this.#respond(revision);',
        replace: 'if (revision >= 0) return this.#respond(this.#host.revision());',
      },
    ],
    hint: { workloads: ['watch'], partitions: 4 },
  },
  {
    name: 'change-batch-overtakes-events',
    layer: 'watch',
    what: 'A batch of the change stream claims the newest revision before the watch has delivered all events up to it: a continuous backup cannot restore those revisions.',
    patches: [
      {
        file: 'src/backup/changes/event-queue.ts',
        find: 'const isComplete = this.#covered >= upTo && ',
        replace: 'const isComplete = this.#covered >= 0 && ',
      },
    ],
    hint: { workloads: ['restore'], partitions: 4 },
  },
];
