import { describe, expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { block, H2Caller } from '../../../test/support/fakes/h2-caller.js';
import { NEVER } from '../../../test/support/fakes/scheduler.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { type BidiHandler, type CallContext, LongMessage, type RpcMethod } from '../../rpc/handlers.js';
import { MemoryBudget } from '../../rpc/memory-budget.js';
import {
  Flag,
  FRAME_BYTES_MAX,
  FrameType,
  frame,
  PREFACE,
  Setting,
  settings,
  uint32,
  WINDOW_MAX,
} from '../http2/frames.js';
import { BUFFER_OVERHEAD_BYTES } from './request-reader.js';

const codecs = { request: KeyValue, response: KeyValue };
const METHODS: readonly RpcMethod[] = [
  { kind: 'unary', path: '/t.S/Echo', ...codecs, handler: (request) => request },
  { kind: 'unary', path: '/t.S/Hang', ...codecs, handler: () => new Promise(() => {}) },
];

const { data, headers, priority, rstStream, pushPromise, ping, goaway, windowUpdate, continuation } = FrameType;
const END = Flag.endHeaders | Flag.endStream;
const NONE = Buffer.alloc(0);

type Fields = readonly (readonly [string, string])[];
const HEAD: Fields = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/t.S/Echo'],
  [':authority', 'x'],
  ['content-type', 'application/grpc'],
  ['te', 'trailers'],
];
const without = (name: string): Fields => HEAD.filter((field) => field[0] !== name);
const PAGE: Fields = [
  [':method', 'GET'],
  [':scheme', 'http'],
  [':path', '/'],
];
const MESSAGE = Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x6b]);

const set = (id: number, value: number): Buffer => frame(FrameType.settings, 0, 0, settings([[id, value]]));
const begin = (stream: number, fields = HEAD, flags: number = Flag.endHeaders): Buffer =>
  frame(headers, flags, stream, block(fields));
const say = (stream: number, payload: Uint8Array = MESSAGE, flags: number = Flag.endStream): Buffer =>
  frame(data, flags, stream, payload);
const hanging = (stream: number): Buffer[] => [
  begin(stream, [...without(':path').slice(0, 2), [':path', '/t.S/Hang'], ...without(':path').slice(2)]),
  say(stream),
];
const widen = (stream: number, bytes: number): Buffer => frame(windowUpdate, 0, stream, uint32(bytes));
const dependent = (on: number): Buffer => Buffer.concat([uint32(on), Buffer.from([0]), block(HEAD)]);
const fields = (...bytes: number[]): Buffer => frame(headers, END, 1, Buffer.from(bytes));

const RESPONSE = (stream: number): string[] => [`headers ${stream}`, `data ${stream}`, `headers ${stream}`];

describe('a connection fails when its client', () => {
  it.each<[what: string, error: string, ...frames: Buffer[]]>([
    ['sends DATA on stream 0', 'protocolError', say(0)],
    ['sends DATA on an idle stream', 'protocolError', say(1)],
    ['sends HEADERS on stream 0', 'protocolError', begin(0)],
    ['opens a stream with an even ID', 'protocolError', begin(2)],
    ['opens a stream with a lower ID than the last', 'streamClosed', begin(3), say(3), begin(1)],
    ['sends PRIORITY on stream 0', 'protocolError', frame(priority, 0, 0, Buffer.alloc(5))],
    ['sends a four-byte PRIORITY', 'frameSizeError', frame(priority, 0, 1, Buffer.alloc(4))],
    ['lets a stream depend on itself', 'protocolError', frame(priority, 0, 1, Buffer.from([0, 0, 0, 1, 0]))],
    ['resets an idle stream', 'protocolError', frame(rstStream, 0, 1, uint32(8))],
    ['sends WINDOW_UPDATE on an idle stream', 'protocolError', widen(1, 1)],
    ['reopens a stream that was reset', 'streamClosed', begin(1), frame(rstStream, 0, 1, uint32(8)), begin(1)],
    ['resets a stream without a code', 'frameSizeError', begin(1), frame(rstStream, 0, 1, NONE)],
    ['sends SETTINGS on a stream', 'protocolError', frame(FrameType.settings, 0, 1, NONE)],
    ['sends a truncated setting', 'frameSizeError', frame(FrameType.settings, 0, 0, Buffer.alloc(3))],
    [
      'sends a SETTINGS acknowledgement with a payload',
      'frameSizeError',
      frame(FrameType.settings, Flag.ack, 0, Buffer.alloc(6)),
    ],
    ['sets ENABLE_PUSH to 2', 'protocolError', set(Setting.enablePush, 2)],
    ['sets INITIAL_WINDOW_SIZE too high', 'flowControlError', set(Setting.initialWindowSize, WINDOW_MAX + 1)],
    ['overflows a stream window through SETTINGS', 'flowControlError', begin(1), widen(1, 9), set(4, WINDOW_MAX)],
    ['sets MAX_FRAME_SIZE too low', 'protocolError', set(Setting.maxFrameSize, FRAME_BYTES_MAX - 1)],
    ['sends PUSH_PROMISE', 'protocolError', begin(1), frame(pushPromise, 0, 1, uint32(2))],
    ['pings on a stream', 'protocolError', frame(ping, 0, 1, Buffer.alloc(8))],
    ['pings with seven bytes', 'frameSizeError', frame(ping, 0, 0, Buffer.alloc(7))],
    ['sends GOAWAY on a stream', 'protocolError', frame(goaway, 0, 1, Buffer.alloc(8))],
    ['increments the connection window by 0', 'protocolError', widen(0, 0)],
    ['overflows the connection window', 'flowControlError', widen(0, WINDOW_MAX)],
    ['sends a three-byte WINDOW_UPDATE', 'frameSizeError', frame(windowUpdate, 0, 0, Buffer.alloc(3))],
    ['sends CONTINUATION without HEADERS', 'protocolError', frame(continuation, Flag.endHeaders, 1, NONE)],
    ['interrupts a header block', 'protocolError', begin(1, HEAD, 0), frame(ping, 0, 0, Buffer.alloc(8))],
    ['interrupts a header block with an unknown frame', 'protocolError', begin(1, HEAD, 0), frame(0x99, 0, 0, NONE)],
    ['interrupts a header block with another stream', 'protocolError', begin(1, HEAD, 0), begin(3)],
    [
      'continues a complete header block',
      'protocolError',
      begin(1),
      frame(continuation, Flag.endHeaders, 1, block(HEAD)),
    ],
    ['lets a new stream depend on itself', 'protocolError', frame(headers, END | Flag.priority, 1, dependent(1))],
    [
      'declares more padding than its HEADERS frame holds',
      'protocolError',
      frame(headers, END | Flag.padded, 1, Buffer.from([9, 0x82])),
    ],
    ['sends CONTINUATION on the wrong stream', 'protocolError', begin(1, HEAD, 0), frame(continuation, 0, 3, NONE)],
    [
      'sends too many CONTINUATION frames',
      'enhanceYourCalm',
      begin(1, HEAD, 0),
      ...Array(70).fill(frame(continuation, 0, 1, NONE)),
    ],
    ['declares an oversized frame', 'frameSizeError', Buffer.from([0, 0x40, 1, 0, 0, 0, 0, 0, 1])],
    [
      'declares more padding than its DATA frame holds',
      'protocolError',
      begin(1),
      say(1, Buffer.from([5, 0, 0]), Flag.padded),
    ],
    ['references HPACK index 0', 'compressionError', fields(0x80)],
    ['references a missing HPACK entry', 'compressionError', fields(0xc6)],
    ['truncates a header field', 'compressionError', fields(0x00, 5, 0x61)],
    ['sends an oversized HPACK integer', 'compressionError', fields(0xff, 0xff, 0xff, 0xff, 0xff, 0xff)],
    ['exceeds the allowed HPACK table size', 'compressionError', fields(0x3f, 0xe2, 0x1f)],
    ['resizes its HPACK table after a field', 'compressionError', fields(0x82, 0x20)],
    ['pads a Huffman code with zeros', 'compressionError', fields(0x00, 0x81, 0x18, 0)],
    ['pads a Huffman code with a whole byte', 'compressionError', fields(0x00, 0x82, 0x1f, 0xff, 0)],
    ['includes EOS in a Huffman string', 'compressionError', fields(0x00, 0x84, 0xff, 0xff, 0xff, 0xfc, 0)],
  ])('%s', async (_what, error, ...frames) => {
    const caller = new H2Caller(METHODS).begin(...frames);
    expect((await caller.heard()).at(-1)).toBe(`goaway ${error}`);
    expect(caller.isClosed).toBe(true);
  });

  it('does not start with the preface and SETTINGS', async () => {
    for (const bytes of [Buffer.from('PRI * HTTP/2.0\r\n\r\nXX'), Buffer.concat([PREFACE, begin(1)])]) {
      expect(await new H2Caller(METHODS).send(bytes).heard()).toEqual(['goaway protocolError']);
    }
  });
});

describe('a stream is reset, and its connection survives, when its client', () => {
  it.each<[what: string, error: string, ...frames: Buffer[]]>([
    ['sends DATA after END_STREAM', 'streamClosed', ...hanging(1), say(1)],
    ['sends DATA after both sides have ended', 'streamClosed', begin(1), say(1), say(1)],
    ['sends DATA after RST_STREAM', 'streamClosed', begin(1), frame(rstStream, 0, 1, uint32(8)), say(1)],
    ['sends HEADERS after END_STREAM', 'streamClosed', ...hanging(1), begin(1, [['a', 'b']], END)],
    ['sends headers twice', 'protocolError', begin(1), begin(1)],
    ['sends :path in trailers', 'protocolError', begin(1), begin(1, [[':path', '/']], END)],
    ['increments the stream window by 0', 'protocolError', begin(1), widen(1, 0)],
    ['overflows the stream window', 'flowControlError', begin(1), widen(1, WINDOW_MAX)],
    ['sends more than its content-length', 'protocolError', begin(1, [...HEAD, ['content-length', '7']]), say(1)],
    ['sends less than its content-length', 'protocolError', begin(1, [...HEAD, ['content-length', '9']]), say(1)],
    ['declares a content-length but sends no body', 'protocolError', begin(1, [...PAGE, ['content-length', '9']], END)],
    ...[
      without(':method'),
      without(':scheme'),
      without(':path'),
      [...without(':path'), [':path', '/t.S/Echo']] as const,
      [[':path', ''], ...without(':path')] as const,
      [[':path', '/'], ...HEAD] as const,
      [[':status', '200'], ...HEAD] as const,
      [...HEAD, ['Key', 'value']] as const,
      [...HEAD, ['a b', 'value']] as const,
      [...HEAD, ['key', 'a\nb']] as const,
      [...HEAD, ['connection', 'close']] as const,
      [...HEAD, ['te', 'gzip']] as const,
      [...HEAD, ['content-length', 'x']] as const,
    ].map((head): [string, string, Buffer] => [
      `sends the headers ${JSON.stringify(head)}`,
      'protocolError',
      begin(1, head),
    ]),
  ])('%s', async (_what, error, ...frames) => {
    const caller = new H2Caller(METHODS).begin(...frames);
    expect((await caller.heard()).at(-1)).toBe(`rstStream 1 ${error}`);
    caller.frames.length = 0;
    expect(await caller.send(begin(3), say(3)).heard()).toEqual(RESPONSE(3));
  });
});

describe('a client gets a response when it', () => {
  const padded = Buffer.concat([Buffer.from([2]), MESSAGE, Buffer.alloc(2)]);
  const long = block(HEAD);
  it.each<[what: string, ...frames: Buffer[]]>([
    ['sends a simple request', begin(1), say(1)],
    ['declares a content-length', begin(1, [...HEAD, ['content-length', '8']]), say(1)],
    ['pads its data', begin(1), say(1, padded, Flag.padded | Flag.endStream)],
    ['ends with an empty frame', begin(1), say(1, MESSAGE, 0), say(1, NONE)],
    ['ends with trailers', begin(1), say(1, MESSAGE, 0), begin(1, [['a', 'b']], END)],
    [
      'sends its head in three frames',
      frame(headers, 0, 1, long.subarray(0, 9)),
      frame(continuation, 0, 1, NONE),
      frame(continuation, Flag.endHeaders, 1, long.subarray(9)),
      say(1),
    ],
    [
      'gives priorities',
      frame(priority, 0, 1, Buffer.alloc(5)),
      frame(headers, Flag.endHeaders | Flag.priority, 1, Buffer.concat([Buffer.alloc(5), long])),
      say(1),
    ],
    ['sends unknown settings and frame types', set(0x99, 1), frame(0x99, 0xff, 7, Buffer.alloc(9)), begin(1), say(1)],
  ])('%s', async (_what, ...frames) => {
    expect(await new H2Caller(METHODS).begin(...frames).heard()).toEqual(RESPONSE(1));
    // The result is the same when the bytes arrive one at a time.
    const slow = new H2Caller(METHODS).begin();
    for (const byte of Buffer.concat(frames)) slow.send(Buffer.from([byte]));
    expect(await slow.heard()).toEqual(RESPONSE(1));
  });

  it('keeps sending on a stream that was already rejected', async () => {
    const caller = new H2Caller(METHODS).begin(begin(1, [[':path', '/t.S/Nope'], ...without(':path')]));
    expect(await caller.heard()).toEqual(['headers 1', 'rstStream 1 noError']);
    caller.send(say(1, MESSAGE, 0), say(1), begin(3), say(3));
    expect((await caller.heard()).slice(2)).toEqual(RESPONSE(3));
  });

  it('has sent unknown error codes', async () => {
    const unknown = uint32(0xff);
    const caller = new H2Caller(METHODS).begin(begin(1), frame(rstStream, 0, 1, unknown), begin(3));
    caller.send(frame(goaway, 0, 0, Buffer.concat([uint32(0), unknown])), say(3));
    expect(await caller.heard()).toEqual(RESPONSE(3));
  });

  it('sends a PING', async () => {
    const caller = new H2Caller(METHODS).begin(frame(ping, 0, 0, Buffer.from('12345678')));
    expect(await caller.heard()).toEqual(['ping 0']);
    expect(String(caller.frames.at(-1)?.payload)).toBe('12345678');
  });

  it('sends endless padding, which counts toward flow control', async () => {
    const caller = new H2Caller(METHODS).begin(begin(1));
    const nothing = say(1, Buffer.concat([Buffer.from([255]), Buffer.alloc(255)]), Flag.padded);
    const many = Buffer.concat(Array.from({ length: 100 }, () => nothing));
    const MiB = 1024 * 1024;
    let sent = 0;
    for (; sent < 8 * MiB; sent += 100 * 256) caller.send(many);
    await caller.heard();
    const widened = (stream: number): number =>
      caller.frames
        .filter((heard) => heard.type === windowUpdate && heard.stream === stream)
        .reduce((sum, { payload }) => sum + payload.readUInt32BE(0), 0);
    expect(sent - widened(1)).toBeLessThan(64 * 1024);
    // This includes the initial window update.
    expect(widened(0)).toBeGreaterThan(20 * MiB);
  });

  it('requests a plain HTTP page, within its flow-control window', async () => {
    const caller = new H2Caller(METHODS).begin(set(Setting.initialWindowSize, 3), begin(1, PAGE, END));
    expect(await caller.heard()).toEqual(['headers 1', 'data 1']);
    expect(String(caller.frames.at(-1)?.payload)).toBe('404');
    expect(await caller.send(set(Setting.initialWindowSize, 1), widen(1, 3)).heard()).toHaveLength(3);
    await caller.send(widen(1, 1_000)).heard();
    expect(String(caller.frames.at(-2)?.payload)).toMatch(/found\n$/);
    expect(caller.frames.at(-1)).toMatchObject({ type: data, flags: Flag.endStream });
  });
});

it('a call that waited to be read has a shorter deadline or is rejected; finished calls do not count as load', async () => {
  const left: (number | undefined)[] = [];
  const handler = (request: KeyValue, { deadlineMs }: CallContext): KeyValue => {
    left.push(deadlineMs);
    return request;
  };
  const caller = new H2Caller([{ kind: 'unary', path: '/t.S/Echo', ...codecs, isBulk: true, handler }]).begin();
  let stream = -1;
  const ask = (timeout: string): Buffer => {
    stream += 2;
    return Buffer.concat([begin(stream, [...HEAD, ['grpc-timeout', timeout]]), say(stream)]);
  };
  caller.send(...Array.from({ length: limits.overloadedCallsMax }, () => ask('9S')));
  left.length = 0;
  const much = Buffer.concat(Array.from({ length: 5 }, () => frame(0x99, 0, 0, Buffer.alloc(FRAME_BYTES_MAX))));
  caller.send(much);
  caller.nowMs = 300;
  caller.send(much, ask('400m'), ask('9S'));
  expect(left).toEqual([8_700]);
  caller.leave();
});

it('data that waits for the rest of its request, or for its handler, is charged to the memory budget', async () => {
  let resume = (): void => {};
  const slow: RpcMethod = {
    kind: 'bidi',
    path: '/t.S/Slow',
    ...codecs,
    handler: (input) => {
      input.pause();
      input.onMessage(() => {});
      resume = () => input.resume();
    },
  };
  const caller = new H2Caller([...METHODS, slow]).begin();
  // Large header blocks are charged too.
  const long = Array.from({ length: 9 }, (_, i): [string, string] => [`x-${i}`, 'x'.repeat(120)]);
  caller.send(begin(9, [...HEAD, ...long]));
  expect(caller.heldBytes).toBeGreaterThan(limits.callOverheadBytes + 1_080);
  caller.send(frame(rstStream, 0, 9, uint32(8)));
  expect(caller.heldBytes).toBe(0);
  caller.send(begin(11), say(11, MESSAGE, 0), begin(13, [[':path', '/t.S/Slow'], ...without(':path')]));
  const message = 3 + BUFFER_OVERHEAD_BYTES;
  expect(caller.heldBytes).toBe(limits.callOverheadBytes + limits.streamOverheadBytes + message);
  caller.send(say(13), say(11, NONE));
  expect(caller.heldBytes).toBe(limits.streamOverheadBytes + message);
  resume();
  expect(caller.heldBytes).toBe(limits.streamOverheadBytes);
  caller.leave();
});

it('the window for a large request opens only when the budget has memory for it, and small requests pass it', async () => {
  const caller = new H2Caller(METHODS, 2_000_000, new MemoryBudget(5_000_000, NEVER)).begin();
  const header = Buffer.concat([Buffer.from([0]), uint32(2_000_000)]);
  const widened = async (): Promise<number[]> => {
    await caller.heard();
    return caller.frames
      .filter(({ type, stream }) => type === FrameType.windowUpdate && stream > 0)
      .map(({ stream }) => stream);
  };
  // The first request fits in the client's share of the memory budget. The second is the one call that may exceed the
  // budget.
  for (const stream of [1, 3, 5]) caller.send(begin(stream), say(stream, header, 0));
  caller.send(begin(7), say(7));
  expect(await widened()).toEqual([1, 3]);
  expect(await caller.heard()).toEqual(['headers 7', 'data 7', 'headers 7']);
  caller.send(frame(rstStream, 0, 1, uint32(8)));
  expect(await widened()).toEqual([1, 3, 5]);
  caller.leave();
  await caller.heard();
  expect(caller.heldBytes).toBe(0);
});

it('requests keep waiting for memory while their own buffered bytes delay the requests that have it', async () => {
  let periodEnds = (): void => {};
  const after = (_ms: number, fn: () => void) => {
    periodEnds = fn;
    return { cancel() {} };
  };
  const budget = new MemoryBudget(5_000_000, { after, defer: setImmediate });
  const caller = new H2Caller(METHODS, 2_000_000, budget).begin();
  const header = Buffer.concat([Buffer.from([0]), uint32(2_000_000)]);
  for (const stream of [1, 3, 5]) caller.send(begin(stream), say(stream, header, 0));
  caller.send(say(5, Buffer.alloc(1_000), 0));
  periodEnds();
  expect(await caller.heard()).toEqual([]);
  periodEnds();
  expect(await caller.heard()).toContain('headers 5');
  caller.leave();
});

it('large requests that wait for memory leave capacity for small requests from the same client', async () => {
  const caller = new H2Caller(METHODS, 2_000_000, new MemoryBudget(5_000_000, NEVER)).begin();
  const header = Buffer.concat([Buffer.from([0]), uint32(2_000_000)]);
  for (let stream = 1; stream < 200; stream += 2) {
    const early = Array.from({ length: 60 }, () => say(stream, Buffer.alloc(1_000), 0));
    caller.send(begin(stream), say(stream, header, 0), ...early);
  }
  for (let stream = 201; stream < 240; stream += 2) caller.send(...hanging(stream));
  caller.send(begin(241), say(241));
  expect((await caller.heard()).filter((line) => Number(line.split(' ')[1]) > 200)).toEqual(RESPONSE(241));
  caller.leave();
});

it.each([
  ['a watch stream', false, 0, errors.streamOutOfMemory()],
  ['a pipeline that has begun calls', true, 1, errors.streamOutOfMemory()],
  ['a pipeline without calls', true, 0, errors.memoryExhausted(limits.memoryRetryMs)],
])('%s is closed for lack of memory with a status that its client can act on', async (_, drains, sent, error) => {
  const budget = new MemoryBudget(1_000_000, NEVER);
  const handler: BidiHandler<unknown, unknown> = (input) => input.onMessage(() => {});
  const method: RpcMethod = { kind: 'bidi', path: '/t.S/Echo', ...codecs, drains, handler };
  const caller = new H2Caller([method], undefined, budget).begin(begin(1));
  for (let i = 0; i < sent; i++) caller.send(say(1, MESSAGE, 0));
  budget.forUser('a').add(budget.bytesMax);
  budget.forUser('b').add(budget.bytesMax);
  caller.send(say(1, MESSAGE, 0));
  await caller.heard();
  expect(caller.frames.find(({ type }) => type === headers)?.payload.toString()).toContain(error.message);
  caller.leave();
});

/** Frames that open the flow-control windows to their maximum. */
const wide = [set(Setting.initialWindowSize, WINDOW_MAX), widen(0, WINDOW_MAX - 65_535)];

it('the server stops reading from a client that keeps sending requests, until the client reads the responses', async () => {
  const caller = new H2Caller(METHODS).begin(...wide);
  caller.reads = false;
  const request = KeyValue.encode({ value: Buffer.alloc(16_000) });
  const message = Buffer.concat([Buffer.of(0), uint32(request.length), request]);
  let asked = 0;
  for (; caller.isRead && asked < 1_000; asked++) {
    caller.send(begin(1 + 2 * asked), say(1 + 2 * asked, message));
    await new Promise(setImmediate);
  }
  expect(asked).toBeLessThan(500);
  caller.reads = true;
  await expect.poll(() => caller.isRead, LONG_WAIT).toBe(true);
});

it('small responses are charged to the memory budget until they are sent', async () => {
  const caller = new H2Caller(METHODS).begin(set(Setting.initialWindowSize, 0), begin(1), say(1), begin(3), say(3));
  await caller.heard();
  const each = limits.callOverheadBytes + 3 + BUFFER_OVERHEAD_BYTES + MESSAGE.length;
  expect(caller.heldBytes).toBe(2 * each);
  caller.send(widen(1, 100));
  await caller.heard();
  expect(caller.heldBytes).toBe(each);
  caller.send(frame(rstStream, 0, 3, uint32(8)));
  expect(caller.heldBytes).toBe(0);
});

describe('a large response', () => {
  const LONG = 300_000;

  it('is overtaken by a small one, and is released once sent or cancelled', async () => {
    let released = 0;
    const pieces = [Buffer.alloc(LONG), Buffer.alloc(LONG)];
    const long = (): LongMessage => new LongMessage(pieces, 2 * LONG, () => released++);
    const caller = new H2Caller([{ kind: 'unary', path: '/t.S/Long', ...codecs, handler: long }, ...METHODS]);
    const ask = (stream: number): Buffer[] => [
      begin(
        stream,
        HEAD.map(([k, v]) => [k, v.replace('Echo', 'Long')]),
      ),
      say(stream),
    ];
    caller.begin(...wide, ...ask(1), begin(3), say(3));
    await caller.heard();
    const order = caller.frames.filter(({ type }) => type === data).map(({ stream }) => stream);
    expect(order.indexOf(3)).toBeLessThan(20);
    const bytes = caller.frames.reduce(
      (sum, { type, stream, payload }) => sum + (type === data && stream === 1 ? payload.length : 0),
      0,
    );
    expect([bytes, released]).toEqual([5 + 2 * LONG, 1]);
    caller.send(set(Setting.initialWindowSize, 9), ...ask(5), frame(rstStream, 0, 5, uint32(8)));
    expect(released).toBe(2);
    caller.send(...ask(7)).leave();
    await caller.heard();
    expect(released).toBe(3);
  });

  it('of many messages yields to other work, even when its client reads immediately', async () => {
    let [left, turns] = [100, 0];
    const handler: BidiHandler<KeyValue, unknown> = (_input, out) => {
      const next = (): void => {
        while (left-- > 0) if (!out.send(Buffer.alloc(2_000_000))) return;
        out.end();
      };
      out.onDrain(next);
      next();
    };
    const caller = new H2Caller([{ kind: 'bidi', path: '/t.S/Echo', ...codecs, handler }]).begin(...wide, begin(1));
    for (; left > 0 && turns < 10_000; turns++) await new Promise(setImmediate);
    expect(turns).toBeGreaterThan(100);
    caller.leave();
  });
});

it('ends each call at its own deadline', async () => {
  const calls = ['3S', '1S', '2S'].map((timeout, i) => begin(2 * i + 1, [...HEAD, ['grpc-timeout', timeout]]));
  const caller = new H2Caller(METHODS).checkAt(0).begin(...calls);
  for (const [i, dueMs] of [1_000, 2_000, 3_000].entries()) {
    expect(caller.checkDueMs).toBe(dueMs);
    expect([caller.checkAt(dueMs - 1).open, caller.checkAt(dueMs).open]).toEqual([3 - i, 2 - i]);
  }
  const ends = (await caller.heard()).filter((text) => text.startsWith('headers'));
  expect(ends).toEqual(['headers 3', 'headers 5', 'headers 1']);
});
