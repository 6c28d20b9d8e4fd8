import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { describe, expect, it } from 'vitest';
import { serve } from '../../../test/support/listener.js';
import { PREFACE } from '../http2/frames.js';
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

it('a listener keeps pinging a client that responds, and closes one that does not', async () => {
  const address = await serve([], { keepalive: { intervalMs: 1_000, timeoutMs: 1_000 } });
  const session = connectHttp2(`http://${address}`);
  const mute = connect(Number(address.split(':')[1]), '127.0.0.1').resume();
  mute.write(PREFACE);
  const pingedTwice = once(session, 'ping').then(() => once(session, 'ping'));
  await Promise.all([pingedTwice, once(mute, 'close')]);
  expect(session.closed).toBe(false);
  session.destroy();
}, 30_000);
