// The messages in these tests do not contain the delay, so it can only have arrived as data.

import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { IDLE_NODE } from '../../jepsen-lite/sim/idle-parts.js';
import { Frame } from '../../proto/gen/peer.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { closeServed, serve, unary } from '../../test/support/listener.js';
import type { Channel } from '../client/base/environment.js';
import { grpcEnvironment } from '../client/connection/grpc-environment.js';
import { Pipeline } from '../client/connection/pipeline.js';
import { Code, copyError, errors, RpcError } from '../errors.js';
import type { GroupHandle, LeaderHandler } from '../multiraft/group-handle.js';
import { outcomesOf, serveSubmitted, submitted } from '../multiraft/remote/submit.js';
import { Peer } from '../multiraft/transport/peer.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { Link, Runtime } from '../runtime/ports.js';
import { refusal } from '../server/gateway/over-http.js';
import { createPipelineMethod } from '../server/pipeline.js';
import { withRetryDelay } from './rpc-error.js';

afterEach(closeServed);

const PATH = '/t.S/Busy';
const busy = (message = 'busy'): RpcError => withRetryDelay(new RpcError(Code.resourceExhausted, message, true), 1_250);
const RECEIVED = { code: Code.resourceExhausted, message: 'busy', retryAfterMs: 1_250 };

/** Starts a listener whose only method fails with `error`, directly or through a pipeline. */
async function channelTo(error: RpcError): Promise<Channel> {
  const method = unary(PATH, () => Promise.reject(error));
  const runtime = {
    clock: { monotonicMs: () => performance.now() },
    timers: { every: () => ({ cancel: () => {} }), defer: setImmediate },
  } as unknown as Runtime;
  const address = await serve([method, createPipelineMethod([method], runtime)]);
  const settings = { connectTimeoutMs: 10_000, keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 10_000 };
  const channel = grpcEnvironment.channel(address, settings, () => {});
  onTestFinished(() => channel.close());
  return channel;
}

const failureOn = (channel: Pick<Channel, 'unary'>): Promise<RpcError | undefined> =>
  new Promise((resolve) => channel.unary(PATH, new Uint8Array(), grpcEnvironment.nowMs() + 20_000, resolve));

describe('a retry delay', () => {
  it('is set by the table entries', () => {
    const limited = errors.limited('a', '1 request a second', 250);
    const all = [limited, copyError(limited), errors.memoryExhausted(500), errors.overloaded(101)];
    expect(all.map((error) => error.retryAfterMs)).toEqual([250, 250, 500, 200]);
  });

  it('reaches the client in a gRPC trailer', async () => {
    expect(await failureOn(await channelTo(busy()))).toMatchObject({ ...RECEIVED, retryable: true });
  });

  it('in a gRPC trailer is ignored unless the code is RESOURCE_EXHAUSTED', async () => {
    const channel = await channelTo(withRetryDelay(new RpcError(Code.unavailable, 'busy'), 1_250));
    expect(await failureOn(channel)).toMatchObject({ message: 'busy', retryAfterMs: undefined, retryable: false });
  });

  it('reaches the client in a pipeline response', async () => {
    const channel = await channelTo(busy());
    channel.unary = () => expect.unreachable('the request bypassed the pipeline');
    expect(await failureOn(new Pipeline(grpcEnvironment, channel))).toMatchObject({ ...RECEIVED, retryable: true });
  });

  it("becomes the gateway's Retry-After header, even if the message is truncated", () => {
    for (const error of [busy(), busy('x'.repeat(10_000))])
      expect(refusal(error).headers).toMatchObject({ 'retry-after': '2' });
    expect(refusal(errors.noSpace()).headers).not.toHaveProperty('retry-after');
  });

  it('reaches a peer in a reply', () => {
    // The peer's link is a loopback, so the peer replies to its own request.
    const frames: Uint8Array[] = [];
    const link = { send: (bytes: Uint8Array) => frames.push(bytes) > 0, onDrain: () => {} };
    const peer: Peer = new Peer(2n, 1n, 40, {
      raft: () => {},
      call: (_, { id }) => peer.replier(id)(busy()),
      beatFor: () => ({}),
      wantsFlush: () => {},
    });
    peer.attach(link as unknown as Link, { clock: new Scheduler().host().runtime.clock, silenceMs: 1_000 });
    let received: unknown;
    peer.call(1, 1, 1, new Uint8Array(), (error) => {
      received = error;
    });
    for (peer.flush(); frames.length > 0; peer.flush()) peer.receive(Frame.decode(frames.shift() as Uint8Array), 1);
    expect(received).toMatchObject(RECEIVED);
  });

  it('reaches a peer in the outcomes of a batch of commands', async () => {
    const handlers = new Map<number, LeaderHandler>();
    const group = {
      store: { quotaBytes: 0 },
      propose: () => Promise.reject(busy()),
      setLeaderHandler: (method: number, handler: LeaderHandler) => void handlers.set(method, handler),
    };
    serveSubmitted(group as unknown as GroupHandle, () => [], IDLE_NODE.disks, IDLE_NODE.pauses);
    const command = { kind: CommandKind.put, payload: new Uint8Array(), waitMs: 100 };
    const [method, body] = submitted([command, command]);
    const response = (await handlers.get(method)?.(body)) as Uint8Array;
    expect(outcomesOf(response, 2)).toMatchObject([RECEIVED, RECEIVED]);
  });
});
