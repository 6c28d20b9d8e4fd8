import { expect, it } from 'vitest';
import { Frame } from '../../../proto/gen/peer.js';
import { errors } from '../../errors.js';
import { message } from '../../raft/message.js';
import { EntryType, MessageType } from '../../raft/raft-types.js';
import { decodeFrame, fromWire, packMany, toWire, unpackMany } from './wire.js';

it('every prefix of a body either has whole parts or is reported as truncated', () => {
  const parts = ['first', '', 'x', ''].map((text) => Buffer.from(text));
  const body = packMany(parts);
  const ends = [0, ...parts.map((_, i) => packMany(parts.slice(0, i + 1)).length)];
  for (let length = 0; length <= body.length; length++) {
    const unpack = (): Buffer[] => unpackMany(body.subarray(0, length));
    if (ends.includes(length)) expect(unpack()).toEqual(parts.slice(0, ends.indexOf(length)));
    else expect(unpack).toThrow(errors.truncatedPeerBody().message);
  }
});

it.each([
  ['share the memory of a frame that they fill', 0, true],
  ['are copied out of a frame with much other data', 5_000, false],
])('received entries %s', (_, otherBytes, isShared) => {
  const entries = [0, 9_000, 1_000].map((bytes, i) => ({
    term: 1,
    index: i + 1,
    type: EntryType.normal,
    data: Buffer.alloc(bytes, i),
  }));
  const raft = [toWire(0, message(MessageType.append, 2n, 1, { entries }))];
  const frame = Buffer.from(new Uint8Array(Frame.encode({ raft, calls: [{ body: Buffer.alloc(otherBytes) }] })).buffer);
  const received = decodeFrame(frame).raft.flatMap((wire) => fromWire(1n, 2n, wire).entries);
  expect(received.map((entry) => ({ ...entry, data: Buffer.from(entry.data) }))).toEqual(entries);
  expect(received.map(({ data }) => data.buffer === frame.buffer)).toEqual([false, isShared, isShared]);
});
