import { expect, it } from 'vitest';
import { firstOfThree } from '../../test/support/three-raft-members.js';
import { message } from './message.js';
import { Raft } from './raft.js';
import { EntryType, MessageType } from './raft-types.js';

// Without pre-vote, such a candidate raises the term whenever it times out first, although it cannot win.
it('a candidate with an outdated log does not postpone the campaign of a voter that rejects it', () => {
  const { config } = firstOfThree();
  const raft = new Raft({ ...config, preVote: false, checkQuorum: false });
  const entries = [{ term: 1, index: 1, type: EntryType.normal, data: Buffer.of(1) }];
  raft.step(message(MessageType.append, 1n, 1, { from: 2n, entries }));
  for (let tick = 1; tick < config.electionTicks; tick++) raft.tick();
  raft.step(message(MessageType.vote, 1n, 2, { from: 3n }));
  expect([raft.role, raft.term]).toEqual(['follower', 2]);
  raft.tick();
  expect([raft.role, raft.term]).toEqual(['candidate', 3]);
});
