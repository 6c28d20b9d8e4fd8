import { expect, it } from 'vitest';
import { firstOfThree } from '../../test/support/three-raft-members.js';
import { message } from './message.js';
import { Raft } from './raft.js';
import { type Entry, EntryType, type Message, MessageType } from './raft-types.js';

/** The leader of three voters in term 1. It always passes `moreToCome` to `ready`. */
function leader() {
  const { log, config } = firstOfThree();
  const raft = new Raft(config);
  /** The last commit index sent to each node. */
  const sentCommit = new Map<bigint, number>();
  const pump = (): void => {
    while (raft.hasReady()) {
      const { entries, messages, committed } = raft.ready(true);
      for (const { to, commit } of messages) sentCommit.set(to, Math.max(commit, sentCommit.get(to) ?? 0));
      log.append(entries);
      log.flush();
      raft.persisted(raft.term, log.lastIndex);
      for (const entry of committed) apply(entry);
    }
  };
  const apply = (entry: Entry): void => {
    if (entry.type === EntryType.confChange) raft.applyConfChange(entry);
    raft.applied(entry.index);
  };
  const receive = (type: MessageType, from: bigint, fields: Partial<Message> = {}): void => {
    raft.step(message(type, 1n, raft.term, { from, ...fields }));
    pump();
  };
  const reach = (index: number): void => {
    for (const from of [2n, 3n]) receive(MessageType.appendResponse, from, { index });
  };
  raft.campaign();
  pump();
  raft.step(message(MessageType.preVoteResponse, 1n, 1, { from: 2n }));
  pump();
  receive(MessageType.voteResponse, 2n);
  reach(1);
  return { raft, sentCommit, pump, reach };
}

it('a new commit index waits for the next entries, but at most for two heartbeats', () => {
  const { raft, sentCommit, pump, reach } = leader();
  raft.propose([Buffer.of(1)]);
  pump();
  reach(2);
  expect([raft.commit, sentCommit.get(2n)]).toEqual([2, 1]);
  for (let tick = 0; tick < 8; tick++) raft.tick();
  pump();
  expect(sentCommit.get(2n)).toBe(2);
});

it('a removed member is sent the commit index of its removal immediately', () => {
  const { raft, sentCommit, pump, reach } = leader();
  raft.proposeConfChange([{ type: 'remove', node: 3n }]);
  pump();
  reach(2);
  expect(raft.followers).toEqual([2n]);
  expect(sentCommit.get(3n)).toBe(2);
});
