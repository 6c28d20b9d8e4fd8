import type { Mutant } from '../types.js';

/** Mistakes in the log and in who leads: the core, the disk, and what joins them. */
export const consensusMutants: readonly Mutant[] = [
  {
    name: 'vote-not-persisted',
    layer: 'raft',
    what: 'A vote for somebody else is not written down: after a crash the node votes again, and a term may have two leaders.',
    patches: [
      {
        file: 'src/raft/raft.ts',
        find: 'return { softState, hardState, entries,',
        replace:
          'return { softState, hardState: hardState && { ...hardState, vote: hardState.vote === this.id ? this.id : NO_NODE }, entries,',
      },
    ],
    hint: { world: 'core' },
  },
  {
    name: 'vote-ignores-log',
    layer: 'raft',
    what: 'A vote is granted without comparing logs: a node that lacks committed entries becomes leader, and they are lost.',
    patches: [
      {
        file: 'src/raft/raft.ts',
        find: 'const grant = free && hasState && this.#log.isUpToDate(m.index, m.logTerm);',
        replace: 'const grant = free && hasState;',
      },
    ],
    hint: { workloads: ['register'], faults: ['halves', 'crashLeader'] },
  },
  {
    name: 'read-without-quorum',
    layer: 'raft',
    what: 'A leader answers reads without asking a quorum whether it still leads: a deposed one answers with old values.',
    patches: [
      {
        file: 'src/raft/read-index.ts',
        find: 'if (isQuorum(conf, (id) => round.acks.has(id))) last = i;',
        replace: 'if (isQuorum(conf, () => round.acks.size > 0)) last = i;',
      },
    ],
    hint: { workloads: ['register', 'append'], faults: ['isolateLeader', 'halves', 'freeze'] },
  },
  {
    name: 'noop-missing',
    layer: 'raft',
    what: 'A new leader appends no entry of its own term and takes what it knows as committed for everything: reads miss what was acknowledged.',
    patches: [
      {
        file: 'src/raft/raft.ts',
        find: 'this.#append(EntryType.normal, NO_DATA);\n    this.#noopIndex = this.#log.lastIndex;',
        replace: 'this.#noopIndex = this.#commit;',
      },
    ],
    hint: { workloads: ['register', 'append'], faults: ['crashAll', 'crashSome', 'crashLeader'] },
  },
  {
    name: 'joint-configuration-skipped',
    layer: 'raft',
    what: 'Several members change at once, as soon as the leader appends the change, without a joint configuration: the old and the new majority need not share a member.',
    patches: [
      {
        file: 'src/raft/conf-change.ts',
        find: 'const joint = changes.length > 1;',
        replace: 'const joint = false as boolean;',
      },
      {
        file: 'src/raft/raft.ts',
        find: '    this.#append(EntryType.confChange, data);\n',
        replace:
          '    this.#append(EntryType.confChange, data);\n    this.#conf = changeConf(this.#conf, data);\n    this.#replication?.configure(this.#conf);\n',
      },
    ],
    hint: { world: 'core' },
  },
  {
    name: 'stale-term-accepted',
    layer: 'raft',
    what: 'Appends of an earlier term are obeyed: a deposed leader goes on, beside its successor.',
    patches: [
      {
        file: 'src/raft/raft.ts',
        find: '} else if (m.term < this.#term) {',
        replace: '} else if (m.term < this.#term && m.type !== MessageType.append) {',
      },
    ],
    hint: { workloads: ['register', 'append'], faults: ['isolateLeader', 'freeze', 'delay'] },
  },
  {
    name: 'conflicting-entries-kept',
    layer: 'raft',
    what: 'A follower keeps its own entries where they conflict with the leader, and acknowledges those of the leader: replicas apply different commands.',
    patches: [
      {
        file: 'src/raft/raft.ts',
        find: 'if (own === entry.term) continue;',
        replace: 'if (own !== undefined) continue;',
      },
    ],
    hint: { workloads: ['register', 'append'], faults: ['isolateLeader', 'halves', 'freeze'] },
  },
  {
    name: 'heartbeat-commits-unknown-entries',
    layer: 'raft',
    what: 'Heartbeats carry the commit index beyond what a follower is known to share: it commits entries that nobody else has.',
    patches: [
      {
        file: 'src/raft/replication.ts',
        find: '{ commit: Math.min(to.match, commit), context }',
        replace: '{ commit, context }',
      },
    ],
    hint: { workloads: ['register', 'append'], faults: ['isolateLeader', 'halves', 'freeze'] },
  },
  {
    name: 'campaign-before-change-applied',
    layer: 'raft',
    what: 'A member campaigns although it knows of a committed change of the membership that it has not applied: it may win by votes that do not count any more.',
    patches: [
      {
        file: 'src/raft/raft.ts',
        find: 'return !this.#log.hasConfChange(this.#applied + 1, this.#commit);',
        replace: 'return this.#commit >= this.#applied;',
      },
    ],
    hint: { world: 'core' },
  },
  {
    name: 'failed-sync-ignored',
    layer: 'storage',
    what: 'A write of the log that fails counts as done: entries and votes are acknowledged that no disk holds.',
    patches: [
      {
        file: 'src/storage/shared-log.ts',
        find: 'if (error !== undefined) return this.#fail(error);',
        replace: '',
      },
    ],
    hint: { workloads: ['register'], faults: ['failSync'] },
  },
  {
    name: 'state-checksum-not-checked',
    layer: 'storage',
    what: 'A record of the state is served as it is read: a flipped bit, or a record from another place, reaches clients.',
    patches: [
      {
        file: 'src/storage/shared-state.ts',
        find: 'if (!this.fits(name, bytes)) {',
        replace: 'if (bytes.length < CHECKSUM_BYTES) {',
      },
    ],
    hint: { workloads: ['bank', 'set'], faults: ['misdirect', 'flipBit'] },
  },
  {
    name: 'vote-lost-with-its-segment',
    layer: 'storage',
    what: 'A segment of the log is used again although it holds the term and the vote of a quiet group: they are gone.',
    patches: [
      {
        file: 'src/storage/log-index.ts',
        find: 'Math.min(this.#hardState || Number.POSITIVE_INFINITY, this.#point || Number.POSITIVE_INFINITY)',
        replace: 'this.#point || Number.POSITIVE_INFINITY',
      },
    ],
    hint: { workloads: ['register', 'set'], faults: ['crash', 'crashLeader', 'crashAll'], partitions: 4 },
  },
  {
    name: 'log-not-synced',
    layer: 'multiraft',
    what: 'Entries are acknowledged when they are written but not synced: a power failure takes acknowledged writes with it.',
    patches: [
      {
        file: 'src/multiraft/replica/replicate.ts',
        find: 'this.#parts.log.submit(write, rd.mustSync && this.#parts.sync, ',
        replace: 'this.#parts.log.submit(write, false, ',
      },
    ],
    hint: { workloads: ['register', 'set'], faults: ['crashAll', 'crashSome'] },
  },
  {
    name: 'log-cut-before-state-synced',
    layer: 'multiraft',
    what: 'The log is cut although the state that holds its effect is not synced: after a crash neither has the entries.',
    patches: [
      {
        file: 'src/multiraft/replica/replicate.ts',
        find: '    state.sync().then(',
        replace: '    Promise.resolve().then(',
      },
    ],
    hint: { workloads: ['register', 'set'], faults: ['crash', 'crashLeader', 'crashAll'] },
  },
  {
    name: 'proposals-repeated-too-early',
    layer: 'multiraft',
    what: 'Commands are placed again as soon as the leader changes, not when the old ones are known to be void: some are applied twice.',
    patches: [
      {
        file: 'src/multiraft/replica/group.ts',
        find: '      this.reads.leaderChanged();\n',
        replace: '      this.reads.leaderChanged();\n      this.proposals.termApplied(raft.term);\n',
      },
    ],
    hint: { workloads: ['register', 'watch'], faults: ['moveLeader', 'isolateLeader', 'crashLeader'] },
  },
  {
    name: 'read-answered-at-commit',
    layer: 'multiraft',
    what: 'A member answers a read once the index is committed there, though not yet applied: the answer misses what was acknowledged.',
    patches: [
      {
        file: 'src/multiraft/replica/read.ts',
        find: 'this.confirm(context, point, appliedIndex, appliedTerm);',
        replace: 'this.confirm(context, point, Math.max(appliedIndex, this.#host.raft.commit), appliedTerm);',
      },
    ],
    hint: { workloads: ['register', 'append'], faults: ['slowDisk'] },
  },
  {
    name: 'read-joins-round-under-way',
    layer: 'multiraft',
    what: 'A read joins a ReadIndex round that began before it: the index may have been taken before a write that is acknowledged already.',
    patches: [
      {
        file: 'src/multiraft/replica/read.ts',
        find: 'this.#arriving.push({ deadlineMs, resolve, reject });',
        replace: '(this.#round?.waiters ?? this.#arriving).push({ deadlineMs, resolve, reject });',
      },
    ],
    hint: { workloads: ['register', 'append'], faults: ['delay', 'block'] },
  },
  {
    name: 'silent-leader-not-noticed',
    layer: 'multiraft',
    what: 'A follower that is quiet does not wake when nothing is heard of its leader any more: the group is left without one.',
    patches: [
      {
        file: 'src/multiraft/quiescence/liveness.ts',
        find: '    if (this.#followsSilent >= this.#ticksMax) this.follows.end(this.#followsSilent);\n',
        replace: '',
      },
    ],
    hint: { world: 'quiet' },
  },
  {
    name: 'answered-on-another-stream',
    layer: 'multiraft',
    what: 'A call between nodes is answered on whatever stream there is when the answer is known: a caller that has started anew meanwhile takes it for the answer to another call.',
    patches: [
      {
        file: 'src/multiraft/transport/peer.ts',
        find: 'if (link === undefined || this.#link !== link) return;',
        replace: 'if (link === undefined || this.#link === undefined) return;',
      },
    ],
    hint: { world: 'calls' },
  },
];
