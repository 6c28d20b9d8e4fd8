// Links between processes that can be cut. Each process connects through its own HTTP CONNECT proxy, which gRPC finds
// in the `grpc_proxy` environment variable. Nothing else about the process changes.

import { createServer, type IncomingMessage, type Server } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { Gate, tie } from '../../../cli/kvctl/commands/local/cluster/pipe.js';
import { lookupBothFamilies } from '../../../src/net/lookup.js';
import { hostAndPort } from './client-proxies.js';
import type { Lines } from './lines.js';

const ESTABLISHED = 'HTTP/1.1 200 Connection Established\r\n\r\n';
const UNREACHABLE = 'HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n';

export class ConnectProxies implements Lines {
  readonly #nameOf: (address: string) => string | undefined;
  readonly #servers = new Map<string, Server>();
  readonly #gates = new Map<string, Gate>();
  readonly #sockets = new Set<Socket>();

  /** `nameOf` maps a `host:port` to the node that listens there. Other addresses are unreachable. */
  constructor(nameOf: (address: string) => string | undefined) {
    this.#nameOf = nameOf;
  }

  /** Starts the proxy for a process's outgoing connections. */
  async add(name: string): Promise<void> {
    const proxy = createServer();
    proxy.on('connect', (request: IncomingMessage, near: Socket, head: Buffer) => {
      this.#connect(name, request.url ?? '', near, head);
    });
    await new Promise<void>((resolve, reject) => {
      proxy.once('error', reject);
      proxy.listen(0, '127.0.0.1', resolve);
    });
    this.#servers.set(name, proxy);
  }

  /** The environment variables that make the process use its proxy. */
  environment(name: string): Readonly<Record<string, string>> {
    const port = (this.#servers.get(name)?.address() as AddressInfo | undefined)?.port;
    return {
      grpc_proxy: `http://127.0.0.1:${port}`,
      no_grpc_proxy: '',
      no_proxy: '',
      // Otherwise Node.js would send gRPC's requests to this proxy through the one in `http_proxy`.
      NODE_USE_ENV_PROXY: '0',
      // By default gRPC logs every refused connection to stderr.
      GRPC_VERBOSITY: 'NONE',
    };
  }

  #connect(from: string, address: string, near: Socket, head: Buffer): void {
    this.#track(near);
    near.on('error', () => {});
    if (head.length > 0) near.unshift(head);
    const to = this.#nameOf(address);
    if (to === undefined) {
      near.end(UNREACHABLE);
      return;
    }
    const outward = this.#gate(from, to);
    const inward = this.#gate(to, from);
    // As with a TCP handshake, connecting needs both directions to be open.
    outward.whenOpen(() => inward.whenOpen(() => this.#reach(address, near, outward, inward)));
  }

  #reach(address: string, near: Socket, outward: Gate, inward: Gate): void {
    if (near.destroyed) return;
    const [host, port] = hostAndPort(address);
    const far = connect({ host, port, lookup: lookupBothFamilies });
    this.#track(far);
    const refused = (): void => {
      near.end(UNREACHABLE);
    };
    far.once('error', refused);
    far.once('connect', () => {
      far.off('error', refused);
      near.write(ESTABLISHED);
      tie(near, far, outward, inward);
    });
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  #gate(from: string, to: string): Gate {
    const key = `${from} ${to}`;
    const gate = this.#gates.get(key) ?? new Gate();
    this.#gates.set(key, gate);
    return gate;
  }

  async setCut(from: string, to: string, cut: boolean): Promise<void> {
    this.#gate(from, to).cut = cut;
  }

  async setDelay(from: string, to: string, ms: number): Promise<void> {
    this.#gate(from, to).delayMs = ms;
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await Promise.all(
      [...this.#servers.values()].map((proxy) => {
        proxy.closeAllConnections();
        return new Promise((resolve) => proxy.close(resolve));
      }),
    );
  }
}
