import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { closeServed, serve } from '../../../test/support/listener.js';
import { PREFACE } from '../http2/frames.js';

afterEach(closeServed);

it('a listener keeps pinging a client that responds, and closes one that does not', async () => {
  const address = await serve([], { keepalive: { intervalMs: 1_000, timeoutMs: 1_000 } });
  const session = connectHttp2(`http://${address}`);
  const mute = connect(Number(address.split(':')[1]), '127.0.0.1').resume();
  mute.write(PREFACE);
  const pingedTwice = once(session, 'ping').then(() => once(session, 'ping'));
  await Promise.all([pingedTwice, once(mute, 'close')]);
  expect(session.closed).toBe(false);
  session.destroy();
});
