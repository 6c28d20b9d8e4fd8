import { describe, expect, it } from 'vitest';
import { SilentConnections } from './keepalive.js';

describe('a silent connection', () => {
  /** Runs for 30 s, and returns what happened to the connection. `onCheck` plays the client. */
  function eventsOf(onCheck: (socket: { bytesRead: number; paused: boolean }, pings: number) => void): string[] {
    const silent = new SilentConnections({ intervalMs: 10_000, timeoutMs: 4_000 });
    const events: string[] = [];
    let nowMs = 0;
    const state = { bytesRead: 0, paused: false, isPaused: (): boolean => state.paused };
    const socket = Object.assign(state, {
      destroy(): never {
        events.push(`closed at ${nowMs}`);
        return silent.delete(socket) as never;
      },
    });
    silent.add(socket, () => events.push(`ping at ${nowMs}`));
    for (nowMs = silent.checkMs; nowMs <= 30_000; nowMs += silent.checkMs) {
      silent.check();
      onCheck(socket, events.length);
    }
    return events;
  }

  it('is pinged once, and closed after the timeout', () => {
    expect(eventsOf(() => {})).toEqual(['ping at 10000', 'closed at 14000']);
  });

  it('stays open while it responds', () => {
    expect(eventsOf((socket, pings) => Object.assign(socket, { bytesRead: 17 * pings }))).toEqual([
      'ping at 10000',
      'ping at 21000',
    ]);
  });

  it('is left alone while data arrives, or while the member does not read it', () => {
    expect(eventsOf((socket) => socket.bytesRead++)).toEqual([]);
    expect(eventsOf((socket) => Object.assign(socket, { paused: true }))).toEqual([]);
  });
});
