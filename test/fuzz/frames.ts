// Sends random HTTP/2 frames on a client connection.

import { expect } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { Flag, FrameType, frame, H2Code, settings, uint32 } from '../../src/net/http2/frames.js';
import type { RpcMethod } from '../../src/rpc/handlers.js';
import type { Random } from '../../src/runtime/ports.js';
import { block, H2Caller } from '../support/fakes/h2-caller.js';

const codecs = { request: KeyValue, response: KeyValue };
const METHODS: readonly RpcMethod[] = [
  { kind: 'unary', path: '/t.S/Echo', ...codecs, handler: (request) => request },
  { kind: 'unary', path: '/t.S/Long', ...codecs, handler: async () => ({ value: Buffer.alloc(100_000) }) },
  {
    kind: 'bidi',
    path: '/t.S/Each',
    ...codecs,
    handler: (input, out) => {
      input.onMessage((message) => out.send(message));
      input.onEnd(() => out.end());
    },
  },
];

/** A frame that a client might send on one of a few streams, in any order. */
function anyFrame(random: Random): Buffer {
  const stream = random.below(8) === 0 ? random.below(5) : 1 + 2 * random.below(6);
  const isLast = random.below(2) === 0 ? Flag.endStream : 0;
  switch (random.below(9)) {
    case 0:
    case 1:
    case 2: {
      const path = METHODS[random.below(METHODS.length)]?.path ?? '';
      const head = block([
        [':method', random.below(9) === 0 ? 'GET' : 'POST'],
        [':scheme', 'http'],
        [':path', path],
        ['content-type', 'application/grpc'],
      ]);
      return frame(FrameType.headers, Flag.endHeaders | (random.below(5) === 0 ? Flag.endStream : 0), stream, head);
    }
    case 3:
    case 4: {
      const message = KeyValue.encode({ value: Buffer.alloc(random.below(300)) });
      const sent = Buffer.concat([Buffer.from([0]), uint32(message.length), message]);
      return frame(FrameType.data, isLast, stream, sent.subarray(0, random.below(4) === 0 ? 7 : undefined));
    }
    case 5:
      return frame(FrameType.windowUpdate, 0, random.below(2) * stream, uint32(random.below(100_000)));
    case 6:
      return frame(FrameType.settings, 0, 0, settings([[1 + random.below(6), random.below(2 ** random.below(32))]]));
    case 7:
      return frame(FrameType.rstStream, 0, stream, uint32(random.below(14)));
    default:
      return frame(random.below(12), random.below(64), stream, Buffer.alloc(random.below(12), random.below(256)));
  }
}

/** Checks that the connection ends as the protocol requires, and that its resources are released. */
export async function converse(random: Random): Promise<void> {
  const caller = new H2Caller(METHODS, 10_000).begin();
  for (let n = random.below(20); n > 0; n--) {
    const sent = anyFrame(random);
    if (random.below(10) === 0) sent[random.below(sent.length)] = random.below(256);
    const cut = random.below(sent.length);
    caller.send(sent.subarray(0, cut));
    if (random.below(4) === 0) await new Promise(setImmediate);
    caller.send(sent.subarray(cut));
  }
  // The zeros complete any partial frame; the rest parses as DATA on stream 0, which is a protocol error.
  caller.send(Buffer.alloc(20_000));
  const heard = await caller.heard();
  expect(heard.at(-1)).toMatch(/^goaway /);
  expect(heard.at(-1)).not.toBe(`goaway ${H2Code.internalError}`);
  expect(caller.isClosed).toBe(true);
  caller.leave();
  await new Promise(setImmediate);
  expect([caller.open, caller.heldBytes]).toEqual([0, 0]);
}
