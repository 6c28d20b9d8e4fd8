// One member of the simulated cluster: its Raft core, its log and its applied state.

import type { ConfState, Entry, NodeId, RaftCore, Ready } from '../../src/raft/raft-types.js';
import { MemoryLog } from './memory-log.js';

export interface Write {
  readonly rd: Ready;
  readonly term: number;
  readonly index: number;
  readonly makeDurable: () => void;
}

export class Member {
  readonly id: NodeId;
  readonly log: MemoryLog;
  core: RaftCore;
  up = true;
  /** The applied index, term and configuration, as a state machine would store them. They survive crashes. */
  applied = 0;
  appliedTerm = 0;
  conf: ConfState;
  writes: Write[] = [];
  /** Entries that are committed but not yet applied. */
  toApply: Entry[] = [];
  /** Remaining steps of the state machine's stall. */
  stalled = 0;
  lastTerm = 0;
  lastCommit = 0;

  constructor(id: NodeId, conf: ConfState, core: (log: MemoryLog) => RaftCore) {
    this.id = id;
    this.conf = conf;
    this.log = new MemoryLog({ index: 0, term: 0, confState: conf, id: 0 });
    this.core = core(this.log);
  }
}
