import { expect, it, onTestFinished, vi } from 'vitest';
import { closeWhenSilent } from './silence.js';

it('the first call on an unused connection has the whole time until a ping', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const socket = { bytesRead: 0, destroyed: false, destroy: () => Object.assign(socket, { destroyed: true }) };
  let hasCalls = false;
  closeWhenSilent(
    socket,
    { connectTimeoutMs: 20_000, keepaliveTimeMs: 6_000, keepaliveTimeoutMs: 2_000 },
    () => hasCalls,
  );
  const isClosedAfter = (ms: number): boolean => vi.advanceTimersByTime(ms) && socket.destroyed;
  socket.bytesRead = 9;
  expect(isClosedAfter(60_000)).toBe(false);
  hasCalls = true;
  expect([isClosedAfter(8_000), isClosedAfter(1_000)]).toEqual([false, true]);
});
