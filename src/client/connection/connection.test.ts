import { expect, it } from 'vitest';
import { AuthService } from '../../../proto/gen/auth.js';
import { DescribeResponse, ServerService } from '../../../proto/gen/hexkeep.js';
import { KVService, PutResponse } from '../../../proto/gen/rpc.js';
import { IDEMPOTENCY_CAPABILITY } from '../../../proto/metadata.js';
import { clientErrors } from '../../errors/client.js';
import { Code, RpcError } from '../../errors.js';
import type { Channel, ClientEnvironment } from '../base/environment.js';
import { EndpointsConnection } from './connection.js';

/** Simulates servers on which every request fails, by default with an unknown outcome. Each timer advances the clock at once. */
class Silent {
  nowMs = 0;
  readonly sentAtMs: number[] = [];
  readonly deadlinesMs: number[] = [];
  readonly connection: EndpointsConnection;

  constructor(failure = new RpcError(Code.unavailable, 'etcdserver: request timed out')) {
    const after = (delayMs: number, fn: () => void) => {
      let isCancelled = false;
      setImmediate(() => {
        if (isCancelled) return;
        this.nowMs += delayMs;
        fn();
      });
      return {
        cancel: () => {
          isCancelled = true;
        },
      };
    };
    const channel: Pick<Channel, 'connect' | 'isUnreachable' | 'unary'> = {
      connect: () => true,
      isUnreachable: false,
      unary: (path, _request, deadlineMs, done) => {
        this.deadlinesMs.push(deadlineMs);
        const isAsked = path === ServerService.describe.path;
        if (!isAsked) this.sentAtMs.push(this.nowMs);
        queueMicrotask(() => {
          if (isAsked) done(undefined, DescribeResponse.encode({ capabilities: [IDEMPOTENCY_CAPABILITY] }));
          else done(failure, undefined);
        });
        return { cancel: () => {} };
      },
    };
    const environment = {
      nowMs: () => this.nowMs,
      random: () => 0.5,
      after,
      defer: (fn: () => void) => void setImmediate(fn),
      channel: () => channel,
    } as unknown as ClientEnvironment;
    this.connection = new EndpointsConnection({
      endpoints: ['a:1', 'b:1'],
      environment,
      pipelining: false,
      routing: false,
    });
  }
}

it('retries a write only while servers keep its idempotency record, and a read until its deadline', async () => {
  const timeoutMs = 200_000;
  const [writer, reader] = [new Silent(), new Silent()];
  await expect(writer.connection.unary(KVService.put, {}, 'once', { timeoutMs })).rejects.toMatchObject({
    retryable: false,
  });
  await expect(reader.connection.unary(KVService.range, {}, 'read', { timeoutMs })).rejects.toThrow();
  expect(writer.sentAtMs.length).toBeGreaterThan(50);
  expect(writer.sentAtMs.at(-1)).toBeLessThan(60_000);
  expect(reader.sentAtMs.at(-1)).toBeGreaterThan(190_000);
});

it.each([
  [false, 500],
  [true, 1_000],
])('with runsLong %s, gives the first attempt %i of 1000 ms, and retries after a failure', async (runsLong, ms) => {
  const { connection, deadlinesMs } = new Silent();
  await expect(connection.unary(KVService.range, {}, 'read', { timeoutMs: 1_000, runsLong })).rejects.toThrow();
  expect(deadlinesMs[0]).toBe(ms);
  expect(deadlinesMs.length).toBeGreaterThan(1);
});

it('waits at least as long as the server asks before each retry', async () => {
  const retryAfterMs = 3_000;
  const { connection, sentAtMs } = new Silent(
    clientErrors.fromStatus(Code.resourceExhausted, 'busy', { retryAfterMs }),
  );
  await expect(connection.unary(KVService.put, {}, 'write', { timeoutMs: 20_000 })).rejects.toThrow('busy');
  const pausesMs = sentAtMs.slice(1).map((atMs, i) => atMs - sentAtMs[i]!);
  expect(pausesMs.length).toBeGreaterThan(3);
  expect(Math.min(...pausesMs)).toBeGreaterThanOrEqual(retryAfterMs);
});

it.each([Code.unavailable, Code.failedPrecondition])(
  'repeats a write that a learner refuses with code %i',
  async (code) => {
    const { connection, sentAtMs } = new Silent(new RpcError(code, 'etcdserver: rpc not supported for learner'));
    await expect(connection.unary(KVService.put, {}, 'write')).rejects.toMatchObject({ retryable: true });
    expect(sentAtMs.length).toBeGreaterThan(1);
  },
);

it('recognises errors created by a custom channel', async () => {
  const channel: Pick<Channel, 'connect' | 'isUnreachable' | 'unary'> = {
    connect: () => true,
    isUnreachable: false,
    unary: (path, _request, _deadlineMs, done) => {
      const isLogin = path === AuthService.authenticate.path;
      const refusal = new RpcError(Code.failedPrecondition, 'etcdserver: authentication is not enabled');
      queueMicrotask(() => (isLogin ? done(refusal, undefined) : done(undefined, PutResponse.encode({}))));
      return { cancel: () => {} };
    },
  };
  const environment = { nowMs: () => 0, random: () => 0, channel: () => channel } as unknown as ClientEnvironment;
  const credentials = { username: 'u', password: 'p' };
  const connection = new EndpointsConnection({ endpoints: ['a:1'], environment, credentials, pipelining: false });
  await expect(connection.unary(KVService.put, {}, 'write')).resolves.toEqual(PutResponse.empty());
});
