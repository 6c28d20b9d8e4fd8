import { once } from 'node:events';
import { constants, createServer, type ServerHttp2Session } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startTimer } from '../../../src/timer.js';
import { http2Environment } from './http2-channel.js';

vi.mock('../../../src/timer.js', { spy: true });

const INTERVAL_MS = 100_000;

it('the calls of a connection share their pings, which halve whenever the server asks for fewer', async () => {
  const sessions: ServerHttp2Session[] = [];
  const server = createServer().on('stream', (stream) => stream.on('error', () => {}));
  server.on('session', (session) => sessions.push(session.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const settings = { connectTimeoutMs: 600_000, keepaliveTimeMs: INTERVAL_MS, keepaliveTimeoutMs: 1 };
  let onChange = (): void => {};
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const channel = http2Environment().channel(address, settings, () => onChange());
  onTestFinished(() => {
    channel.close();
    server.close();
  });
  const call = (): Promise<unknown> =>
    new Promise((onEnd) => void channel.stream('/s/m', false, { onMessage: () => {}, onEnd }));
  const intervals: number[][] = [];
  for (const reason of ['too_many_pings', 'too_many_pings', 'another reason', 'too_many_pings']) {
    while (!channel.connect()) await new Promise<void>((resolve) => (onChange = resolve));
    vi.mocked(startTimer).mockClear();
    const ended = Promise.all([call(), call(), call()]);
    intervals.push(vi.mocked(startTimer).mock.calls.map(([ms]) => ms / INTERVAL_MS));
    await once(server, 'stream');
    sessions.at(-1)?.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from(reason));
    await ended;
  }
  expect(intervals).toEqual([[1], [2], [4], [4]]);
  for (const session of sessions) session.destroy();
});
