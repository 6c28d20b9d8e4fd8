// Reserves an address that refuses connections and that no other process can listen on.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

export interface Refusing {
  /**
   * `127.0.0.1:port`, the client end of a loopback connection: the port is in use, but connections to it are refused.
   */
  readonly address: string;
  close(): void;
}

export async function refusing(): Promise<Refusing> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const accepted = once(server, 'connection');
  // Without the explicit bind, a client could get the same local port, and would then connect to itself.
  const near = connect({ port: (server.address() as AddressInfo).port, host: '127.0.0.1', localAddress: '127.0.0.1' });
  await Promise.all([accepted, once(near, 'connect')]);
  server.close();
  return { address: `127.0.0.1:${near.localPort}`, close: () => near.destroy() };
}
