// Sends random HTTP/2 frames to either end of a peer connection.

import { expect } from 'vitest';
import { Flag, FrameType, frame, settings, uint32 } from '../../src/net/http2/frames.js';
import type { Random } from '../../src/runtime/ports.js';
import { block } from '../support/fakes/h2-caller.js';
import { PeerLine } from '../support/fakes/peer-line.js';

function anyFrame(random: Random): Buffer {
  const stream = random.below(4) === 0 ? random.below(5) : 1;
  const isLast = random.below(20) === 0 ? Flag.endStream : 0;
  switch (random.below(8)) {
    case 0:
    case 1:
    case 2: {
      const body = Buffer.alloc(random.below(300), 'x');
      const sent = Buffer.concat([Buffer.from([0]), uint32(body.length), body]);
      return frame(FrameType.data, isLast, stream, sent.subarray(0, random.below(3) === 0 ? 7 : undefined));
    }
    case 3:
      return frame(FrameType.headers, Flag.endHeaders | isLast, stream, block([['grpc-status', '0']]));
    case 4:
      return frame(FrameType.windowUpdate, 0, random.below(2) * stream, uint32(random.below(100_000)));
    case 5:
      return frame(FrameType.settings, 0, 0, settings([[1 + random.below(6), random.below(2 ** random.below(32))]]));
    case 6:
      return frame(FrameType.ping, random.below(2), 0, Buffer.alloc(8));
    default:
      return frame(random.below(12), random.below(64), stream, Buffer.alloc(random.below(12), random.below(256)));
  }
}

/** Checks that the link closes with a reason, and that its resources are released. */
export async function fuzzPeerConnection(random: Random): Promise<void> {
  const side = random.below(2) === 0 ? 'caller' : 'server';
  const line = new PeerLine(side);
  if (random.below(5) > 0) line.begin(side);
  for (let n = random.below(20); n > 0; n--) {
    line.link.send(Buffer.alloc(random.below(2) * random.below(40_000)));
    const sent = anyFrame(random);
    if (random.below(10) === 0) sent[random.below(sent.length)] = random.below(256);
    const cut = random.below(sent.length);
    line.send(sent.subarray(0, cut));
    if (random.below(4) === 0) await new Promise(setImmediate);
    line.send(sent.subarray(cut));
  }
  // The zeros complete any partial frame; the rest parses as DATA on stream 0, which is a protocol error.
  line.send(Buffer.alloc(20_000));
  expect(await line.last()).toMatch(/^goaway (?!internalError)/);
  expect([line.closed.length, line.assembling.bytes]).toEqual([1, 0]);
  line.leave();
}
