// Checks what a peer sends before it reaches the Raft core or the log (docs/design/operation.md). The assertions there
// then concern only this node's own state.

import { limits } from '../../limits.js';
import { isCommand } from '../../mvcc/format/command.js';
import { isConfChange } from '../../raft/conf-change.js';
import { type Entry, EntryType, type Message, MessageType, NO_NODE, type RaftCore } from '../../raft/raft-types.js';

type Receiver = Pick<RaftCore, 'term' | 'role' | 'leader' | 'lastIndex'>;

/** Throws RangeError if no correct member can have sent `m` to this replica. Changes nothing. */
export function checkMessage(m: Message, raft: Receiver): void {
  const flaw = flawOf(m, raft);
  if (flaw !== undefined) throw new RangeError(`a Raft message of type ${m.type} in term ${m.term} ${flaw}`);
}

function flawOf(m: Message, raft: Receiver): string | undefined {
  const { term } = raft;
  if (m.term < term) return undefined;
  if (m.term > term + limits.termSkipMax) return 'would use up the terms';
  const isCurrent = m.term === term;
  switch (m.type) {
    case MessageType.appendResponse: {
      const isBeyond = isCurrent && raft.role === 'leader' && Math.max(m.index, m.rejectHint) > raft.lastIndex;
      return isBeyond ? "names an entry beyond the leader's log" : undefined;
    }
    case MessageType.append:
    case MessageType.heartbeat:
    case MessageType.snapshot:
      if (isCurrent && raft.leader !== m.from && raft.leader !== NO_NODE) return 'shows two leaders in one term';
      return m.type === MessageType.snapshot ? flawOfSnapshot(m) : flawOfEntries(m);
    default:
      return undefined;
  }
}

function flawOfSnapshot({ snapshot, term }: Message): string | undefined {
  const isValid = snapshot !== undefined && snapshot.term <= term && snapshot.confState.voters.length > 0;
  return isValid ? undefined : 'has a snapshot of a later term or without voters';
}

function flawOfEntries(m: Message): string | undefined {
  let { index, logTerm: term } = m;
  for (const entry of m.entries) {
    if (entry.index !== ++index || entry.term < term || entry.term > m.term) return 'has entries out of order';
    if (!isEntry(entry)) return 'has a malformed entry';
    term = entry.term;
  }
  return undefined;
}

function isEntry({ type, data }: Entry): boolean {
  if (type === EntryType.confChange) return isConfChange(data);
  return type === EntryType.normal && (data.length === 0 || isCommand(data));
}
