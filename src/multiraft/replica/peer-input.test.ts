import { expect, it } from 'vitest';
import { type Message, MessageType, NO_NODE } from '../../raft/raft-types.js';
import { checkMessage } from './peer-input.js';

const EMPTY = { term: 0, role: 'follower', leader: NO_NODE, lastIndex: 0 } as const;
const heartbeat = (term: number) =>
  ({ type: MessageType.heartbeat, from: 1n, term, entries: [] }) as unknown as Message;

it.each([2 ** 31 + 1, 2 ** 32 + 1])('a new replica accepts a leader in term %i', (term) => {
  expect(() => checkMessage(heartbeat(term), EMPTY)).not.toThrow();
});

it('refuses a term that no cluster reaches', () => {
  expect(() => checkMessage(heartbeat(2 ** 40), EMPTY)).toThrow('would use up the terms');
});
