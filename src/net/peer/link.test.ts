// Invalid data from a broken or hostile member closes its own stream and affects nothing else.

import { expect, it } from 'vitest';
import { PeerLine } from '../../../test/support/fakes/peer-line.js';
import { Flag, FrameType, frame, settings, uint32 } from '../http2/frames.js';

const SIDES = ['caller', 'server'] as const;
const data = (payload: Uint8Array, flags = 0, stream = 1): Buffer => frame(FrameType.data, flags, stream, payload);
const message = (text: string): Buffer => Buffer.concat([Buffer.from([0]), uint32(text.length), Buffer.from(text)]);

it.each(SIDES)('the %s reassembles a frame however it was split', (side) => {
  const line = new PeerLine(side).begin(side);
  const sent = Buffer.concat(['one', '', 'three'].map(message));
  for (const byte of Buffer.concat([data(sent.subarray(0, 2)), data(sent.subarray(2))])) line.send(Buffer.from([byte]));
  line.send(data(sent));
  expect(line.frames).toEqual(['one', '', 'three', 'one', '', 'three']);
  expect(line.assembling.bytes).toBe(0);
  line.leave();
});

it.each<[what: string, sent: Buffer, expectedCode: string]>([
  ['a message above the size limit', data(Buffer.concat([Buffer.from([0]), uint32(100_001)])), 'enhanceYourCalm'],
  ['a compressed message', data(Buffer.from([1, 0, 0, 0, 1, 0])), 'protocolError'],
  [
    'a window update that overflows the window',
    frame(FrameType.windowUpdate, 0, 1, uint32(0x7fffffff)),
    'flowControlError',
  ],
  ['a window update of zero', frame(FrameType.windowUpdate, 0, 0, uint32(0)), 'flowControlError'],
  ['an oversized initial window', frame(FrameType.settings, 0, 0, settings([[4, 2 ** 31]])), 'flowControlError'],
  ['a malformed header block', frame(FrameType.headers, Flag.endHeaders, 1, Buffer.from([0xff])), 'compressionError'],
  ['a PUSH_PROMISE frame', frame(FrameType.pushPromise, 0, 1, Buffer.alloc(8)), 'protocolError'],
  ['an oversized frame', Buffer.from([0xff, 0, 0, 0, 0, 0, 0, 0, 1]), 'frameSizeError'],
])('%s', async (_, sent, expectedCode) => {
  for (const side of SIDES) {
    const line = new PeerLine(side).begin(side);
    line.send(data(message('before')));
    line.send(sent);
    line.send(data(message('behind')));
    expect([side, await line.last()]).toEqual([side, `goaway ${expectedCode}`]);
    expect([line.frames, line.closed.length, line.assembling.bytes]).toEqual([['before'], 1, 0]);
    line.leave();
  }
});

const widen = (stream: number, bytes: number): Buffer => frame(FrameType.windowUpdate, 0, stream, uint32(bytes));
const initialWindow = (bytes: number): Buffer => frame(FrameType.settings, 0, 0, settings([[4, bytes]]));

it.each(SIDES)('the %s sends only what both windows allow, and signals drain afterwards', async (side) => {
  const line = new PeerLine(side).begin(side);
  let drained = 0;
  line.link.onDrain(() => drained++);
  expect(line.link.send(Buffer.alloc(200_000))).toBe(false);
  expect(await line.dataBytes()).toBe(65_535);
  for (const [widens, bytes] of [
    [initialWindow(100_000), 65_535],
    [widen(0, 300_000), 100_000],
    [initialWindow(120_000), 120_000],
    [initialWindow(110_000), 120_000],
    [widen(1, 20_000), 130_000],
  ] as const) {
    line.send(widens);
    expect([await line.dataBytes(), drained]).toEqual([bytes, 0]);
  }
  line.send(widen(1, 100_000));
  expect([await line.dataBytes(), drained]).toEqual([200_005, 1]);
  line.leave();
});

it('data that the server side sent before closing is delivered, however slowly the peer reads', async () => {
  const line = new PeerLine('server').begin('server');
  line.link.send(Buffer.alloc(100_000));
  line.link.close();
  expect([await line.dataBytes(), await line.last()]).toEqual([65_535, 'data']);
  line.send(widen(0, 100_000)).send(widen(1, 100_000));
  expect([await line.dataBytes(), await line.last()]).toEqual([100_005, 'goaway noError']);
  line.leave();
});

it.each(SIDES)('the %s returns the window, including padding, once the frames are consumed', async (side) => {
  const line = new PeerLine(side, false).begin(side);
  const padded = Buffer.concat([Buffer.from([255]), message('x'), Buffer.alloc(255)]);
  const many = Buffer.concat(Array.from({ length: 5_000 }, () => data(padded, Flag.padded)));
  line.send(many);
  expect(await line.widened()).toBe(0);
  line.listen();
  expect([await line.widened(), line.frames.length]).toEqual([5_000 * padded.length, 5_000]);
  line.leave();
});

it('a peer that keeps sending pings and never reads is disconnected', () => {
  const line = new PeerLine('server').begin('server');
  line.isStuck = true;
  const pings = Buffer.concat(Array.from({ length: 10_000 }, () => frame(FrameType.ping, 0, 0, Buffer.alloc(8))));
  for (let i = 0; i < 40; i++) line.send(pings);
  expect(line.closed).toEqual(['broken HTTP/2: the peer is not reading']);
  line.leave();
});

it('a partly received message counts against the memory limit until its stream ends', () => {
  const line = new PeerLine('server').begin('server');
  line.send(data(Buffer.concat([Buffer.from([0]), uint32(90_000)])));
  expect(line.assembling.bytes).toBe(90_000);
  line.link.close();
  expect(line.assembling.bytes).toBe(0);
  line.leave();
});

it('a call of an unknown method is rejected', async () => {
  const line = new PeerLine('server');
  line.send(frame(FrameType.headers, Flag.endHeaders, 1, Buffer.from([0x83, 0x86, 0x84])));
  expect([await line.last(), line.closed]).toEqual(['rstStream', []]);
  line.leave();
});
