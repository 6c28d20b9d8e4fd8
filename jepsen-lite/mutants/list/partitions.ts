import type { Mutant } from '../types.js';

/** Bugs in placement and across partitions. The numbers in parentheses are rules of docs/design/rules.md. */
export const partitionsMutants: readonly Mutant[] = [
  {
    name: 'replica-votes-before-it-caught-up',
    layer: 'placement',
    what: 'A new replica is promoted as soon as it is reachable, before it has caught up: a quorum may consist of empty replicas.',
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
    what: 'The removal of a member completes while groups still have it as a voter: the member stops, and those groups lack its vote.',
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
    what: 'The planner keeps waiting for a replica to move to a member that has since been removed.',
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
    what: 'A replica that the placement table no longer assigns to this member is discarded at once, while the group may still depend on it: committed entries are lost.',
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
    what: 'A partition accepts any key that it is sent (H1): a node that has not learned of a routing change writes a key to a partition where no read finds it.',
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
    what: 'History is read from the partitions that own the keys now (H6): events from before a routing change are missing.',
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
    what: 'Keys that have moved are still written to their old partition until the whole change completes (I2): two partitions then hold them.',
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
    what: 'A new leader drops the pending key move although some keys have already moved (I5): no read finds those keys.',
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
    what: 'The first partition of a growing cluster reports its highest revision before it has logged that it stops assigning revisions (I11): the partition and the sequencer assign the same revisions.',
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
    what: 'A restarted voter votes at once although it may have promised not to (A3): a second leader is elected while the first holds a leader lease.',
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
    what: 'A leader keeps its leader lease during a leadership transfer (A3), although the voters are free to elect the target.',
    patches: [{ file: 'src/raft/leased.ts', find: ' || term === this.#givenUpTerm', replace: '' }],
    hint: { world: 'leases' },
  },
  {
    name: 'revisions-beyond-the-bound',
    layer: 'sequencer',
    what: 'The sequencer assigns revisions beyond the bound in its log (A1): its successor assigns them again.',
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
    what: 'A leader closes a revision without waiting for its revision requests in flight (B4.2b): a snapshot misses a write at or below its revision.',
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
    what: 'A cross-partition range is read at the highest revision that the serving node has seen, not at one fetched after the request arrived (C3): it misses writes acknowledged elsewhere.',
    patches: [
      {
        file: 'src/txn/read-snapshots.ts',
        find: 'const sequenced = await askSequencer(revisions);',
        replace: 'const sequenced = revisions.hasSequencer ? revisions.known : undefined;',
      },
    ],
    hint: { workloads: ['append', 'set'], faults: ['delay', 'isolate', 'clientsCut'], partitions: 4 },
  },
  {
    name: 'stale-without-sequencer',
    layer: 'sequencer',
    what: 'A node that cannot reach the sequencer reads several partitions at the highest revision that it has seen, without asking their leaders (C3): it misses writes acknowledged elsewhere.',
    patches: [
      {
        file: 'src/txn/read-snapshots.ts',
        find: 'sequenced ?? (await highestHeader(groups, revisions))',
        replace: 'sequenced ?? revisions.known',
      },
    ],
    hint: { workloads: ['append'], faults: ['isolate', 'clientsCut', 'cutLink'], allFaults: true, partitions: 2 },
  },
  {
    name: 'read-misses-own-write',
    layer: 'sequencer',
    what: 'A serializable read does not wait for the writes that its member has acknowledged (C8): a list over several partitions lacks the key that its client has just put.',
    patches: [
      {
        file: 'src/kv/catch-up.ts',
        find: 'if (lagging.length === 0) return undefined;',
        replace: 'if (lagging.length >= 0) return undefined;',
      },
    ],
    hint: { search: 'cluster' },
  },
  {
    name: 'own-state-mixes-revisions',
    layer: 'sequencer',
    what: 'A serializable cross-partition range is read at the highest closed revision of its partitions instead of the lowest: it shows half of a transaction.',
    patches: [
      {
        file: 'src/txn/read-snapshots.ts',
        find: 'Math.min(...groups.map(({ closed })',
        replace: 'Math.max(...groups.map(({ closed })',
      },
      // Without this patch, a lagging partition would be read from its leader, which hides the bug.
      {
        file: 'src/multiraft/remote/replica-reader.ts',
        find: 'group.isHere && group.closed.revision >= revision ?',
        replace: 'group.isHere && revision >= 0 ?',
      },
    ],
    hint: { workloads: ['snapshot'], faults: ['delay'], partitions: 4 },
  },
  {
    name: 'moved-keys-seen-as-deleted',
    layer: 'txn',
    what: 'A key emits an event when it leaves its old partition (I1): watches report a deletion that no client made.',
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
    what: 'A key moves although its new partition does not accept its lease (I3): the key outlives the lease.',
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
    what: 'Idempotency records are not copied when keys move (I4): a retried write takes effect again.',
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
    what: 'A prepared partition keeps assigning revisions to writes (E4): the transaction is evaluated without those writes and overwrites them.',
    patches: [
      {
        file: 'src/multiraft/replica/revision-assigner.ts',
        find: 'return this.#open && !this.#held && this.#inFlight',
        replace: 'return this.#open && this.#inFlight',
      },
    ],
    hint: { workloads: ['bank', 'append'], faults: ['delay'], partitions: 3 },
  },
  {
    name: 'abort-after-decision',
    layer: 'txn',
    what: 'The coordinator reports no record of a transaction whose decision is logged but not yet applied (E6): a participant aborts a transaction that then commits.',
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
    what: 'A leader closes a revision without waiting for open transactions (B4.2c): a snapshot shows half of a transaction.',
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
    what: 'All transactions of a batch are evaluated on the state before the batch: one reads a value that another has already changed.',
    patches: [
      { file: 'src/txn/evaluation.ts', find: '        evaluation.add(evaluated);\n', replace: '' },
      { file: 'src/txn/evaluation.ts', find: 'revision: evaluation.revision } });', replace: 'revision: first } });' },
    ],
    hint: { workloads: ['bank', 'append'], faults: ['delay'], partitions: 3 },
  },
  {
    name: 'candidate-with-another-value',
    layer: 'txn',
    what: 'A decision selects a candidate by its key alone (E11): a partition stores the value of a branch that did not run.',
    patches: [
      {
        file: 'src/txn/staged-changes.ts',
        find: ' && isSame(change.value, value);',
        replace: ' && value !== undefined;',
      },
    ],
    hint: { search: 'scale' },
  },
  {
    name: 'staged-changes-not-stored',
    layer: 'txn',
    what: 'A replica keeps staged changes only in memory (E10): after a restart, it cannot commit them.',
    patches: [{ file: 'src/mvcc/tables/txn-table.ts', find: '    this.#isStagedChanged = true;\n', replace: '' }],
    hint: { search: 'scale' },
  },
  {
    name: 'response-in-a-decision',
    layer: 'txn',
    what: 'The decision contains responses with values (G4): every member logs them.',
    patches: [
      {
        file: 'src/txn/batch-records.ts',
        find: 'if (record.answer',
        replace: 'if (response.length < 0 && record.answer',
      },
    ],
    hint: { search: 'scale' },
  },
];
