// The components and settings from which a replica is built.

import type { MvccStore } from '../../mvcc/state-machine.js';
import type { Message, RaftCore } from '../../raft/raft-types.js';
import type { GroupLog, GroupState } from '../../storage/storage-types.js';
import type { FirstElectionParts } from '../leadership/first-election.js';
import type { Quiescence } from '../quiescence/quiescence.js';
import type { Proposals } from './proposals.js';
import type { GroupReads } from './read.js';
import type { RequestRevisions } from './revision-assigner.js';

export interface GroupParts extends FirstElectionParts {
  readonly raft: RaftCore;
  readonly log: GroupLog;
  readonly state: GroupState;
  readonly store: MvccStore;
  readonly electionMs: number;
  readonly truncateEveryEntries: number;
  readonly catchUpEntries: number;
  readonly sync: boolean;
  /** Requests revisions from the sequencer; undefined if the state machine assigns consecutive revisions itself. */
  readonly requestRevisions?: RequestRevisions | undefined;
}

/** What the components of a replica share. Group provides it. */
export interface ReplicaShared {
  readonly proposals: Proposals;
  readonly reads: GroupReads;
  readonly quiescence: Quiescence;
  readonly isClosed: () => boolean;
  /** Passes a local message to the Raft core, and handles its output at once. */
  readonly take: (message: Message) => void;
  readonly needsTicks: (needed: boolean) => void;
}
