import type { Mutant } from '../types.js';

/** Mistakes in the state machine, and in which events a watch is given. */
export const stateMutants: readonly Mutant[] = [
  {
    name: 'cache-survives-snapshot',
    layer: 'mvcc',
    what: 'Versions in memory are kept when a snapshot replaces the state: reads of this member go on with old values.',
    patches: [{ file: 'src/mvcc/state/memory.ts', find: '    this.versions.clear();\n', replace: '' }],
    hint: { workloads: ['register', 'append'], faults: ['isolate', 'isolateLeader'] },
  },
  {
    name: 'key-made-again-not-known',
    layer: 'mvcc',
    what: 'The index of keys misses one that is made again before its deletion is on disk: it is there, and nobody finds it.',
    patches: [
      {
        file: 'src/mvcc/state/versions.ts',
        find: 'if (old === null) this.#index.changed(name, true);',
        replace: 'if (old === null && !this.#unwritten.has(name)) this.#index.changed(name, true);',
      },
    ],
    hint: { workloads: ['register', 'watch'], faults: ['crash'] },
  },
  {
    name: 'revision-used-twice',
    layer: 'mvcc',
    what: 'The revision counter goes to disk one write later than the changes: after a crash the member gives revisions out again.',
    patches: [
      {
        file: 'src/mvcc/state/memory.ts',
        find: 'putCounters(batch, this.counters);',
        replace: 'putCounters(this.batch, this.counters);',
      },
    ],
    hint: { workloads: ['revision', 'watch'], faults: ['crash', 'crashLeader'] },
  },
  {
    name: 'attachments-not-restored',
    layer: 'mvcc',
    what: 'Which keys hang on a lease is not read back after a restart: when the lease ends, they stay on this member.',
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
    name: 'compaction-removes-last-version',
    layer: 'mvcc',
    what: 'Compaction removes the change that wrote the newest version below it: what it was cannot be told any more once it is overwritten.',
    patches: [
      {
        file: 'src/mvcc/state/history-compaction.ts',
        find: "if (type === 'delete' && revision < to) {",
        replace: 'if (revision < to) {',
      },
    ],
    hint: { workloads: ['watch', 'register'], faults: ['compact'] },
  },
  {
    name: 'hash-ignores-deletes',
    layer: 'mvcc',
    what: 'The hash of the history leaves deletions out: members that differ in one look the same.',
    patches: [
      {
        file: 'src/mvcc/read/history.ts',
        find: 'const at = revisionOfChange(key);',
        replace: "const at = revisionOfChange(key);\n      if (decodeChange(at, value).type === 'delete') continue;",
      },
    ],
    hint: { workloads: ['watch'], faults: ['crash'] },
  },
  {
    name: 'previous-value-too-old',
    layer: 'mvcc',
    what: 'A watch that catches up is given the version before the part of history that it reads, not the one before the change.',
    patches: [
      {
        file: 'src/mvcc/read/history.ts',
        find: "for (const { type, kv } of this.#changes) this.#known.set(toName(kv.key), type === 'put' ? kv : undefined);",
        replace: '',
      },
      {
        file: 'src/mvcc/read/history.ts',
        find: 'this.#revision = revision;',
        replace: 'this.#revision ||= revision;',
      },
    ],
    hint: { workloads: ['watch'], faults: ['clientsCut', 'reset', 'crash'] },
  },
  {
    name: 'repetition-not-recognised',
    layer: 'mvcc',
    what: 'A write that has taken effect takes effect again when it is repeated.',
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
    what: 'A part of history may end in the middle of a revision: the rest of that transaction is never delivered.',
    patches: [
      {
        file: 'src/mvcc/read/history.ts',
        find: '      if (last?.revision !== revision) {\n        if (total >= eventsMax) return out;',
        replace: '      if (total >= eventsMax) return out;\n      if (last?.revision !== revision) {',
      },
    ],
    hint: { workloads: ['watch'], faults: ['clientsCut', 'freezeClient', 'crash'] },
  },
  {
    name: 'watch-joins-one-too-early',
    layer: 'watch',
    what: 'A watch that still needs the newest revision goes to the live side: it never gets that one.',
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
    what: 'A watch over partitions is given a revision when one partition has resolved it: another comes behind with an older one.',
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
    what: 'The first watch over partitions of a node takes what comes from now on for all that is missing: what one of them had applied before is never delivered.',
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
    what: 'An answer to a progress request tells the newest revision that the node knows, not one up to which everything has been delivered: a client that goes on behind it misses events.',
    patches: [
      { file: 'src/watch/watch-stream.ts', find: '    if (behind) return;\n', replace: '' },
      {
        file: 'src/watch/watch-stream.ts',
        find: 'this.#byWatcher.size === 0 ? this.#host.revision() : revision));',
        replace: 'this.#host.revision()));',
      },
    ],
    hint: { workloads: ['watch'], partitions: 4 },
  },
];
