// Compatibility with members of earlier releases, whose side of a peer stream uses grpc-js.

import * as grpc from '@grpc/grpc-js';
import { afterEach, expect, it, vi } from 'vitest';
import type { Link } from '../../runtime/ports.js';
import { freePorts } from '../free-ports.js';
import { GrpcNetwork } from './network.js';

const PATH = '/hexkeep.peer.v1.Peer/Exchange';
const raw = (bytes: Buffer): Buffer => bytes;
const OPTIONS = {
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  'grpc.keepalive_time_ms': 300,
  'grpc.keepalive_timeout_ms': 1_300,
  'grpc.keepalive_permit_without_calls': 1,
};
type Former = grpc.ClientDuplexStream<Buffer, Buffer> | grpc.ServerDuplexStream<Buffer, Buffer>;

const onEnd: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of onEnd.splice(0).reverse()) await end();
});

/** Returns both ends of a stream between a member of an earlier release and a current one. */
async function connected(dialling: 'former' | 'today'): Promise<{ former: Former; today: Link; ends: string[] }> {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const ends: string[] = [];
  let former: Former | undefined;
  let today: Link | undefined;
  if (dialling === 'former') {
    const listener = await new GrpcNetwork().listen(address, (link) => {
      today = link;
    });
    const client = new grpc.Client(address, grpc.credentials.createInsecure(), OPTIONS);
    former = client.makeBidiStreamRequest(PATH, raw, raw, new grpc.Metadata());
    former.write(Buffer.from('hello'));
    onEnd.push(
      () => client.close(),
      () => listener.close(),
    );
  } else {
    const server = new grpc.Server(OPTIONS);
    const exchange = { path: PATH, requestStream: true, responseStream: true } as const;
    const codecs = { requestSerialize: raw, requestDeserialize: raw, responseSerialize: raw, responseDeserialize: raw };
    server.addService({ exchange: { ...exchange, ...codecs } } as never, {
      exchange: (call: grpc.ServerDuplexStream<Buffer, Buffer>) => {
        former = call;
      },
    });
    await new Promise((resolve) => server.bindAsync(address, grpc.ServerCredentials.createInsecure(), resolve));
    today = new GrpcNetwork().dial(address);
    today.send(Buffer.from('hello'));
    onEnd.push(() => server.forceShutdown());
  }
  await vi.waitFor(() => expect([former, today]).not.toContain(undefined), 5_000);
  former?.on('error', () => {});
  for (const event of ['end', 'cancelled']) former?.on(event, () => void ends.push('former'));
  today?.onClose(() => void ends.push('today'));
  return { former: former as Former, today: today as Link, ends };
}

const SIZES = [1, 0, 300, 20_000, 3_000_000, 5, 16_379, 16_380, 70_000, 1];
const sized = (size: number): Buffer => Buffer.alloc(size, String(size));

it.each(['former', 'today'] as const)(
  'frames of any size cross a stream that the %s side has dialled',
  async (dialler) => {
    const { former, today, ends } = await connected(dialler);
    const [there, here]: [Buffer[], Buffer[]] = [[], []];
    former.on('data', (frame) => there.push(frame));
    today.onFrame((frame) => here.push(Buffer.from(frame)));
    for (const size of SIZES) {
      today.send(sized(size));
      former.write(sized(size));
    }
    const expected = SIZES.map(sized);
    const toFormer = dialler === 'today' ? [Buffer.from('hello'), ...expected] : expected;
    const toToday = dialler === 'former' ? [Buffer.from('hello'), ...expected] : expected;
    await vi.waitFor(() => expect([there.length, here.length]).toEqual([toFormer.length, toToday.length]), 10_000);
    expect(Buffer.concat(there).equals(Buffer.concat(toFormer))).toBe(true);
    expect(Buffer.concat(here).equals(Buffer.concat(toToday))).toBe(true);
    // Both sides send keepalive pings and get responses. A ping without one would end the stream within this time.
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    expect(ends).toEqual([]);
  },
);

it.each([
  ['former', 'former'],
  ['former', 'today'],
  ['today', 'former'],
  ['today', 'today'],
] as const)('a stream that the %s side has dialled is ended by the %s side', async (dialler, ending) => {
  const { former, today, ends } = await connected(dialler);
  former.resume();
  today.onFrame(() => {});
  if (ending === 'today') today.close();
  else if ('cancel' in former) former.cancel();
  else former.end();
  await vi.waitFor(() => expect(new Set(ends)).toEqual(new Set(['former', 'today'])), 5_000);
});
