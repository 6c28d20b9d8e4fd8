// Test fixture: the first of three voters, with an empty log.

import { MemoryLog } from '../../jepsen-lite/raft/memory-log.js';
import type { ConfState, RaftConfig } from '../../src/raft/raft-types.js';

export const THREE: ConfState = {
  voters: [1n, 2n, 3n],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

export function firstOfThree(): { readonly log: MemoryLog; readonly config: RaftConfig } {
  const log = new MemoryLog({ index: 0, term: 0, confState: THREE, id: 0 });
  const config = {
    id: 1n,
    electionTicks: 10,
    heartbeatTicks: 4,
    log,
    hardState: log.hardState,
    confState: THREE,
    applied: 0,
    random: () => 0,
    preVote: true,
    checkQuorum: true,
    appendBytesMax: 1_000,
    inflightAppendsMax: 10,
    inflightAppendBytesMax: 1_000,
    uncommittedBytesMax: 1_000,
    committedBytesPerReadyMax: 1_000,
    readIndexPendingMax: 10,
  };
  return { log, config };
}
