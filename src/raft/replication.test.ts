import { expect, it } from 'vitest';
import { RaftLog } from './log.js';
import { message } from './message.js';
import { Replication } from './replication.js';
import { MemoryLog } from './testing/memory-log.js';
import { THREE } from './testing/three.js';
import { EntryType, type Message, MessageType, type RaftConfig } from './types.js';

const CONFIG = { id: 1n, electionTicks: 10, inflightAppendsMax: 1, inflightAppendBytesMax: 1_000, appendBytesMax: 1 };

it('an answer is followed by a turn of the leader only when there is something to send', () => {
  const log = new RaftLog(new MemoryLog({ index: 5, term: 1, confState: THREE, id: 0 }));
  const sent: Message[] = [];
  const replication = new Replication(CONFIG as RaftConfig, log, 1, THREE, (m) => sent.push(m));
  const answer = (from: bigint, index: number): boolean => {
    replication.appendResponse(message(MessageType.appendResponse, 1n, 1, { from, index }));
    const { due } = replication;
    replication.flush(5);
    return due;
  };
  expect([answer(2n, 5), answer(3n, 5)]).toEqual([true, true]);
  for (const index of [6, 7]) log.append({ term: 1, index, type: EntryType.normal, data: Buffer.from('x') });
  replication.flush(5);
  // Each has room for one at a time.
  expect([answer(2n, 6), answer(2n, 7), answer(3n, 6)]).toEqual([true, false, true]);
  expect(sent.slice(-4).map(({ to, entries }) => [to, entries[0]?.index])).toEqual([
    [2n, 6],
    [3n, 6],
    [2n, 7],
    [3n, 7],
  ]);
});

it('tells up to where nobody lacks anything', () => {
  const log = new RaftLog(new MemoryLog({ index: 5, term: 1, confState: THREE, id: 0 }));
  const replication = new Replication(CONFIG as RaftConfig, log, 1, THREE, () => {});
  for (const index of [6, 7]) log.append({ term: 1, index, type: EntryType.normal, data: Buffer.from('x') });
  const answer = (from: bigint, index: number): number => {
    replication.appendResponse(message(MessageType.appendResponse, 1n, 1, { from, index }));
    return replication.deliveredTo;
  };
  // Here neither is on the disk yet.
  expect([answer(2n, 7), answer(3n, 4), answer(3n, 7)]).toEqual([0, 4, 5]);
});

it('reads little from the disk in one turn for a follower that is behind, and more with each answer', () => {
  const stored = new MemoryLog({ index: 5, term: 1, confState: THREE, id: 0 });
  const log = new RaftLog(stored);
  const sent: number[] = [];
  const config = { ...CONFIG, inflightAppendsMax: 100 } as RaftConfig;
  const replication = new Replication(config, log, 1, THREE, ({ to, entries }) => {
    if (to === 2n) sent.push(...entries.map(({ index }) => index));
  });
  for (let index = 6; index <= 14; index++) log.append({ term: 1, index, type: EntryType.normal, data: Buffer.of(1) });
  log.mustRead = (index) => index <= 11;
  const answer = (index: number): number[] => {
    replication.appendResponse(message(MessageType.appendResponse, 1n, 1, { from: 2n, index }));
    if (replication.due) replication.flush(5);
    return sent.splice(0);
  };
  expect([answer(5), answer(6), answer(7)]).toEqual([
    [6, 7],
    [8, 9],
    [10, 11, 12, 13, 14],
  ]);
});
