import type { Mutant } from '../types.js';

/** Bugs in the storage of changes in segments, and in the sweep of a mass deletion. */
export const segmentsMutants: readonly Mutant[] = [
  {
    name: 'records-before-their-blocks',
    layer: 'mvcc',
    what: 'A flush writes its LevelDB batch while the segment is still being synced: after a crash, records refer to blocks that do not exist.',
    patches: [
      {
        file: 'src/mvcc/state/versions.ts',
        find: '  history: History;\n  /** Mass',
        replace: '  history: History;\n  appended = Promise.resolve();\n  /** Mass',
      },
      { file: 'src/mvcc/state/versions.ts', find: '    await written;\n', replace: '    this.appended = written;\n' },
      {
        file: 'src/mvcc/state/memory.ts',
        find: 'await this.#state.commit(batch, applied);',
        replace: 'await Promise.all([this.#state.commit(batch, applied), this.versions.appended]);',
      },
    ],
    hint: { workloads: ['past', 'watch'], faults: ['crashLoop', 'crashBetweenWrites'], allFaults: true },
  },
  {
    name: 'file-removed-before-drop-synced',
    layer: 'mvcc',
    what: 'The file of a dropped segment is removed before the drop is durable: after a power failure the member lacks a file, and cannot start.',
    patches: [{ file: 'src/mvcc/history/segments/segment-list.ts', find: ', disk.sync()]);', replace: ']);' }],
    hint: { workloads: ['watch'], faults: ['compact', 'crashAll'], allFaults: true },
  },
  {
    name: 'file-removed-under-reader',
    layer: 'mvcc',
    what: 'The file of a dropped segment is removed while a reader still needs it: the read finds a damaged state, and the member stops.',
    patches: [
      {
        file: 'src/mvcc/history/segments/segment-list.ts',
        find: 'segments[0] && this.readers.closed(segments[0].id), ',
        replace: '',
      },
    ],
    hint: { workloads: ['past', 'backup'], faults: ['maintain'] },
  },
  {
    name: 'removed-changes-exported',
    layer: 'mvcc',
    what: 'A snapshot includes changes that are only marked as removed: a key whose deletion has been collected is back after a restore.',
    patches: [{ file: 'src/mvcc/history/segments/segment-reader.ts', find: ' || removed?.has(change)', replace: '' }],
    hint: { workloads: ['restore'], faults: ['compact', 'clientsCut'], allFaults: true },
  },
  {
    name: 'collection-drops-links',
    layer: 'mvcc',
    what: 'Garbage collection copies changes without their links to previous changes: a read at an old revision misses keys.',
    patches: [
      {
        file: 'src/mvcc/history/segments/collector.ts',
        find: 'merged.add(change, change.previous)',
        replace: 'merged.add(change, undefined)',
      },
    ],
    hint: { workloads: ['past'], faults: ['maintain'] },
  },
  {
    name: 'deletion-without-anchor',
    layer: 'mvcc',
    what: 'A deletion gets no anchor: a read at an earlier revision does not find the key.',
    patches: [
      {
        file: 'src/mvcc/history/segments/segment-history.ts',
        find: 'if (isAnchor(change) && !mayLackLink) putAnchor(',
        replace: 'if (kv.version > 0 && isAnchor(change) && !mayLackLink) putAnchor(',
      },
    ],
    hint: { workloads: ['restore'], faults: ['delay'] },
  },
  {
    name: 'hidden-version-not-unlinked',
    layer: 'mvcc',
    what: 'A put overwrites a version that a mass deletion hides, before the sweep has reached it: its deletion is never in the history.',
    patches: [
      {
        file: 'src/mvcc/apply/commits.ts',
        find: '    if (!memory.deletions.isEmpty) this.#unlinkHidden(changes);\n',
        replace: '',
      },
    ],
    hint: { workloads: ['watch'], faults: ['delay'] },
  },
];
