import { expect, it } from 'vitest';
import { firstOfThree } from '../../test/support/three-raft-members.js';
import { encodeConfChange } from './conf-change.js';
import { message } from './message.js';
import { Raft } from './raft.js';
import { type Entry, EntryType, type Message, MessageType } from './raft-types.js';

/** A follower of node 2 in term 1 that has a committed configuration change which it has not applied yet. */
function follower() {
  const { log, config } = firstOfThree();
  const raft = new Raft(config);
  const step = (type: MessageType, fields: Partial<Message> = {}): void => {
    raft.step(message(type, 1n, 1, { from: 2n, ...fields }));
    while (raft.hasReady()) {
      log.append(raft.ready().entries);
      log.flush();
      raft.persisted(raft.term, log.lastIndex);
    }
  };
  const data = encodeConfChange([{ type: 'addLearner', node: 4n }], false);
  const change: Entry = { term: 1, index: 1, type: EntryType.confChange, data };
  step(MessageType.append, { entries: [change], commit: 1 });
  const apply = (): void => {
    raft.applyConfChange(change);
    raft.applied(1);
  };
  return { raft, step, apply };
}

it('a transferee campaigns as soon as it has applied a pending configuration change', () => {
  const { raft, step, apply } = follower();
  step(MessageType.timeoutNow);
  expect(raft.role).toBe('follower');
  apply();
  expect([raft.role, raft.term]).toEqual(['candidate', 2]);
});

it('a transferee does not campaign if the leader has resumed appending meanwhile', () => {
  const { raft, step, apply } = follower();
  step(MessageType.timeoutNow);
  step(MessageType.append, {
    index: 1,
    logTerm: 1,
    entries: [{ term: 1, index: 2, type: EntryType.normal, data: Buffer.of(1) }],
  });
  apply();
  expect([raft.role, raft.term]).toEqual(['follower', 1]);
});

// A transferee without a vote cannot campaign, and proposals would wait for it until the transfer times out.
it.each([
  ['remove', 3n, true],
  ['addLearner', 3n, true],
  ['addLearner', 2n, false],
] as const)('a transfer ends only if its target loses its vote: %s %s', (type, node, ends) => {
  const raft = new Raft({ ...firstOfThree().config, preVote: false });
  raft.campaign();
  for (const from of [2n, 3n]) raft.step(message(MessageType.voteResponse, 1n, 1, { from }));
  raft.ready();
  raft.persisted(raft.term, 0);
  expect(raft.transferLeadership(3n).ok).toBe(true);
  const data = encodeConfChange([{ type, node }], false);
  raft.applyConfChange({ term: 1, index: 1, type: EntryType.confChange, data });
  expect(raft.propose([Buffer.of(1)]).ok).toBe(ends);
});
