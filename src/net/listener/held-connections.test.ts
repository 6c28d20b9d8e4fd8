import { once } from 'node:events';
import { connect } from 'node:http2';
import { text } from 'node:stream/consumers';
import { connectivityState } from '@grpc/grpc-js';
import { afterEach, describe, expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { call, client, closeServed, key, serve, served, unary } from '../../../test/support/listener.js';

afterEach(closeServed);

async function startingListener(): Promise<{ address: string; handled: string[]; join: () => void }> {
  let join = (): void => {};
  const grpcAfter = new Promise<void>((resolve) => {
    join = resolve;
  });
  const handled: string[] = [];
  const echo = unary('/t.T/Echo', (request) => {
    handled.push(String(request.key));
    return request;
  });
  return { address: await serve([echo], { grpcAfter }), handled, join };
}

/**
 * Sends a request over a new HTTP/2 connection. Its round trip also shows that the listener has seen earlier
 * connections.
 */
async function versionOverHttp2(address: string): Promise<string> {
  const session = connect(`http://${address}`);
  try {
    return await text(session.request({ ':path': '/version?q=2' }));
  } finally {
    session.destroy();
  }
}

describe('a listener whose member has not joined', () => {
  it('serves plain HTTP in both versions', async () => {
    const { address } = await startingListener();
    expect(await (await fetch(`http://${address}/version?q=1`)).text()).toBe('GET 1 ');
    expect(await versionOverHttp2(address)).toBe('GET 2 ');
  });

  it('does not look ready to a gRPC client, and serves its request after the join', async () => {
    const { address, handled, join } = await startingListener();
    const grpc = client(address);
    const response = call(grpc, '/t.T/Echo', KeyValue.encode(key('a')));
    for (let i = 0; i < 5; i++) await versionOverHttp2(address);
    expect(grpc.getChannel().getConnectivityState(false)).toBe(connectivityState.CONNECTING);
    expect(handled).toEqual([]);
    join();
    expect(String((await response).key)).toBe('a');
  });

  it('delays a gRPC request that was sent without waiting for SETTINGS, and drops it if its client has disconnected', async () => {
    const { address, handled, join } = await startingListener();
    const send = (name: string) => {
      const session = connect(`http://${address}`).on('error', () => {});
      const headers = { ':method': 'POST', ':path': '/t.T/Echo', 'content-type': 'application/grpc' };
      const message = KeyValue.encode(key(name));
      const stream = session.request(headers).on('error', () => {});
      stream.end(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]));
      return { session, stream };
    };
    const [gone, waiting] = [send('gone'), send('waiting')];
    await versionOverHttp2(address);
    gone.session.destroy();
    for (let i = 0; i < 3; i++) await versionOverHttp2(address);
    expect(handled).toEqual([]);
    join();
    await once(waiting.stream, 'response');
    waiting.session.destroy();
    expect(handled).toEqual(['waiting']);
  });

  it('closes the connections that wait for the join at once when it stops', async () => {
    const { address } = await startingListener();
    const session = connect(`http://${address}`).on('error', () => {});
    const closed = new Promise((resolve) => session.once('close', resolve));
    await versionOverHttp2(address);
    await served()?.close(600_000);
    await closed;
    expect(session.destroyed).toBe(true);
  });
});
