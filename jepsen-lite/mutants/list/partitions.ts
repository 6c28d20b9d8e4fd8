import type { Mutant } from '../types.js';

/** Mistakes between partitions: rules of docs/design/rules.md in brackets. */
export const partitionsMutants: readonly Mutant[] = [
  {
    name: 'replica-votes-before-it-caught-up',
    layer: 'placement',
    what: 'A new replica votes as soon as it is there, not when it has caught up: a majority may consist of those that have nothing.',
    patches: [
      {
        file: 'src/placement/replicas/reconfigurer.ts',
        find: '((id) => caughtUp(id) && active(id));\n  if',
        replace: '((id) => active(id));\n  if',
      },
    ],
    hint: {
      workloads: ['register'],
      faults: ['replaceMember', 'extraMember', 'moveReplica', 'refactor', 'crash'],
      partitions: 1,
    },
  },
  {
    name: 'removal-ends-too-early',
    layer: 'placement',
    what: 'A member counts as gone while groups still count its vote: it stops, and they miss it.',
    patches: [
      {
        file: 'src/placement/placement.ts',
        find: '!membersOf(system.store.confState).has(id) && this.#departures.hasLeft(id);',
        replace: 'id > 0n;',
      },
    ],
    hint: {
      workloads: ['register'],
      faults: ['replaceMember', 'extraMember', 'moveReplica', 'refactor', 'crash', 'isolate'],
      partitions: 3,
    },
  },
  {
    name: 'waits-for-a-replica-that-left',
    layer: 'placement',
    what: 'A replica that was to come to a member that was removed meanwhile is waited for.',
    patches: [
      {
        file: 'src/placement/replicas/planner.ts',
        find: 'if (revisions.length > 0) return',
        replace: 'if (revisions.length > 99) return',
      },
    ],
    hint: { world: 'placement' },
  },
  {
    name: 'copy-discarded-unasked',
    layer: 'placement',
    what: 'A copy that the table does not want here is removed at once, while the group may still count on it: what a majority had is lost.',
    patches: [
      {
        file: 'src/placement/replicas/replica-lifecycle.ts',
        find: 'if (await this.#isInConfiguration(group)) return;',
        replace: '',
      },
      {
        file: 'src/placement/replicas/replica-lifecycle.ts',
        find: '!(await this.#isInConfiguration(group)) && ',
        replace: '',
      },
      {
        file: 'src/placement/replicas/replica-lifecycle.ts',
        find: 'now - state.unwantedMs < limits.replicaKeepMs',
        replace: 'now < 0',
      },
    ],
    hint: {
      workloads: ['register'],
      faults: ['moveReplica', 'refactor', 'extraMember', 'crash', 'isolate'],
      partitions: 3,
    },
  },
  {
    name: 'rules-not-checked-at-apply',
    layer: 'placement',
    what: 'A partition takes in whatever it is sent (H1): a node that has not heard of a change puts a key where nobody looks for it.',
    patches: [
      {
        file: 'src/mvcc/tables/routing-record.ts',
        find: 'this.#belonging = this.#by(table);',
        replace: 'this.#belonging = table.version < 0 ? this.#by(table) : undefined;',
      },
    ],
    hint: { world: 'rules' },
  },
  {
    name: 'history-by-present-rules',
    layer: 'placement',
    what: 'History is looked for where keys belong now (H6): what happened to them before a change is missing.',
    patches: [
      {
        file: 'src/placement/routing/routing-view.ts',
        find: 'if (revision === 0 || revision > this.pastUntil) return NOTHING;',
        replace: 'if (revision >= 0) return NOTHING;',
      },
    ],
    hint: { world: 'rules' },
  },
  {
    name: 'moved-keys-written-where-they-were',
    layer: 'placement',
    what: 'Keys that have moved to another partition are still written in the old one until the whole change is over (I2): then two hold them.',
    patches: [
      {
        file: 'src/placement/routing/routing-view.ts',
        find: 'return Buffer.compare(key, this.#moved) < 0 ? next : now;',
        replace: 'return this.slots.partitionOf(key);',
      },
    ],
    hint: { workloads: ['register', 'set'], faults: ['moveSlots'], partitions: 4 },
  },
  {
    name: 'move-dropped-half-way',
    layer: 'placement',
    what: 'A new leader drops the move that it finds, although keys have gone already (I5): they lie where nobody looks for them.',
    patches: [
      {
        file: 'src/placement/migration/rule-changes.ts',
        find: 'this.#enqueue(queue, () => this.#follow(table, term))',
        replace: 'this.#enqueue(queue, () => this.#drop(table, term))',
      },
      {
        file: 'src/placement/migration/rule-changes.ts',
        find: 'invariant(pending.step === 0,',
        replace: 'invariant(true,',
      },
    ],
    hint: { workloads: ['register', 'set'], faults: ['moveSlots', 'crashLeader', 'moveLeader'], partitions: 4 },
  },
  {
    name: 'sequencer-begins-too-early',
    layer: 'sequencer',
    what: 'The first partition of a cluster that grows tells its highest revision before it has logged that it numbers no more (I11): it and the sequencer give the same ones.',
    patches: [
      {
        file: 'src/placement/migration/rule-changes.ts',
        find: 'this.#query({ table }, this.#options.groups.slice(0, 1))',
        replace: 'this.#query({ table, countsOnly: true }, this.#options.groups.slice(0, 1))',
      },
    ],
    hint: { workloads: ['revision', 'register'], faults: ['delay'], partitions: 2, grows: true },
  },
  {
    name: 'promise-forgotten',
    layer: 'raft',
    what: 'A voter that was restarted votes at once (A3), though it may have promised not to: there is another leader while the first one has a lease.',
    patches: [
      {
        file: 'src/raft/leased.ts',
        find: 'if (!isSoleVoter(config)) this.#promise();',
        replace: '',
      },
    ],
    hint: { world: 'leases' },
  },
  {
    name: 'lease-outlives-handover',
    layer: 'raft',
    what: 'A leader keeps its lease while it hands leadership over (A3): voters are free to elect the other one.',
    patches: [{ file: 'src/raft/leased.ts', find: ' || term === this.#givenUpTerm', replace: '' }],
    hint: { world: 'leases' },
  },
  {
    name: 'revisions-beyond-the-bound',
    layer: 'sequencer',
    what: 'The sequencer hands out revisions beyond the bound that stands in the log (A1): its successor hands them out again.',
    patches: [
      {
        file: 'src/sequencer/sequencer.ts',
        find: '    while (counter.last + count > counter.bound) await this.#raise(counter, count);\n',
        replace: '',
      },
      {
        file: 'src/sequencer/sequencer.ts',
        find: 'last: bound, bound });\n    this.#raise(counter, 0).catch(() => {});\n',
        replace: 'last: bound, bound });\n',
      },
      {
        file: 'src/sequencer/sequencer.ts',
        find: '    if (counter.bound - counter.last < limits.revisionStride / 2) this.#raise(counter, 0).catch(() => {});\n',
        replace: '    if (counter.last === limits.revisionStride) this.#raise(counter, 0).catch(() => {});\n',
      },
    ],
    hint: { workloads: ['revision', 'register'], faults: ['crashLeader', 'crash', 'moveLeader'], partitions: 4 },
  },
  {
    name: 'claim-without-asks',
    layer: 'sequencer',
    what: 'A claim does not wait for writes whose revisions are on their way (B4.2b): a snapshot lacks one that a later one shows before others.',
    patches: [
      {
        file: 'src/multiraft/replica/read.ts',
        find: '    if (assigner.whenSettled(finish)) waiting++;\n',
        replace: '    assigner.whenSettled(() => {});\n',
      },
    ],
    hint: { workloads: ['append', 'watch'], faults: ['delay', 'oneWay', 'slowDisk'], partitions: 4 },
  },
  {
    name: 'snapshot-at-what-is-known',
    layer: 'sequencer',
    what: 'A range over partitions is read at the newest revision that the serving node knows, not at one asked for after the request came (C3): it misses what was acknowledged elsewhere.',
    patches: [
      {
        file: 'src/txn/read-snapshots.ts',
        find: 'told ?? (await highestHeader(groups, revisions))',
        replace: 'Math.max(0, revisions.known)',
      },
    ],
    hint: { workloads: ['append', 'set'], faults: ['delay', 'isolate', 'clientsCut'], partitions: 4 },
  },
  {
    name: 'own-state-mixes-revisions',
    layer: 'sequencer',
    what: 'A serializable range over partitions is read at the newest revision of any of them, not at one that is whole in all: it shows half of a transaction.',
    patches: [
      {
        file: 'src/txn/read-snapshots.ts',
        find: 'Math.min(...groups.map(({ closed })',
        replace: 'Math.max(...groups.map(({ closed })',
      },
    ],
    hint: { workloads: ['snapshot'], faults: ['delay'], partitions: 4 },
  },
  {
    name: 'moved-keys-seen-as-deleted',
    layer: 'txn',
    what: 'A key leaves its old partition with an event (I1): watches are told of a deletion that nobody made.',
    patches: [
      {
        file: 'src/txn/key-moves.ts',
        find: 'add(from, { key, went: true });',
        replace: 'add(from, { key, deleted: true });',
      },
    ],
    hint: { workloads: ['watch'], faults: ['moveSlots'], partitions: 4 },
  },
  {
    name: 'moved-keys-without-their-lease',
    layer: 'txn',
    what: 'A key moves although its new partition does not accept its lease (I3): it stays when the lease has ended.',
    patches: [
      {
        file: 'src/txn/key-moves.ts',
        find: 'kv.lease !== 0n && !isLoose && accepted.get(to)?.has(kv.lease) !== true',
        replace: 'isLoose && kv.lease === 0n && accepted.get(to) !== undefined',
      },
      {
        file: 'src/lease/key-mover.ts',
        find: 'if (ahead.length > 0)',
        replace: 'if (ahead.length < 0)',
      },
    ],
    hint: { workloads: ['lease'], faults: ['moveSlots'], partitions: 4 },
  },
  {
    name: 'moved-keys-without-answers',
    layer: 'txn',
    what: 'Answers to repeated writes stay where they are when keys move (I4): a repetition takes effect again.',
    patches: [
      {
        file: 'src/txn/key-moves.ts',
        find: 'parts: changesOf(page.keys), revision, route, copied };',
        replace: 'parts: changesOf(page.keys), revision, route, copied: [] };',
      },
    ],
    hint: { workloads: ['repeat'], faults: ['moveSlots', 'clientsDelay', 'reset', 'crashLeader'], partitions: 4 },
  },
  {
    name: 'prepared-partition-writes',
    layer: 'txn',
    what: 'A prepared partition goes on numbering writes (E4): the transaction was evaluated without them, and overwrites them.',
    patches: [
      {
        file: 'src/multiraft/replica/revision-assigner.ts',
        find: 'return this.#open && !this.#held && this.#ask',
        replace: 'return this.#open && this.#ask',
      },
    ],
    hint: { workloads: ['bank', 'append'], faults: ['delay'], partitions: 3 },
  },
  {
    name: 'abort-after-decision',
    layer: 'txn',
    what: 'Who asks about transactions whose decision is in the log, and not applied yet, is told that there is none (E6): it aborts, and then they commit.',
    patches: [
      {
        file: 'src/txn/coordinator.ts',
        find: 'this.#active.has(txnId(name)) ?',
        replace: "this.#active.has('') ?",
      },
    ],
    hint: { workloads: ['bank', 'append'], faults: ['delay', 'slowDisk', 'block', 'freeze'], partitions: 3 },
  },
  {
    name: 'claim-ignores-open-txns',
    layer: 'txn',
    what: 'A claim does not wait for transactions that are open (B4.2c): a snapshot shows one half of a transaction and not the other.',
    patches: [
      {
        file: 'src/multiraft/replica/read.ts',
        find: '    if (this.#host.openWork()?.whenFinished(finish) === true) waiting++;\n',
        replace: '',
      },
    ],
    hint: { workloads: ['bank', 'append'], faults: ['delay'], partitions: 3 },
  },
  {
    name: 'fellows-not-seen',
    layer: 'txn',
    what: 'Transactions that are decided together are each evaluated on the state before all of them: what one read, another has changed.',
    patches: [
      { file: 'src/txn/evaluation.ts', find: '        evaluation.add(evaluated);\n', replace: '' },
      { file: 'src/txn/evaluation.ts', find: 'revision: evaluation.revision } });', replace: 'revision: first } });' },
    ],
    hint: { workloads: ['bank', 'append'], faults: ['delay'], partitions: 3 },
  },
];
