// Forwards connections from one loopback port to another, so that a test can break them.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const HOST = '127.0.0.1';

export class TcpRelay {
  /** While this is set, new connections are closed at once. */
  isRefusing = false;
  readonly #server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  readonly #targetPort: number;
  readonly #pairs = new Set<{ readonly inbound: Socket; readonly outbound: Socket }>();

  private constructor(targetPort: number) {
    this.#targetPort = targetPort;
  }

  /** Listens on a free port. */
  static async start(targetPort: number): Promise<TcpRelay> {
    const relay = new TcpRelay(targetPort);
    await once(relay.#server.listen(0, HOST), 'listening');
    return relay;
  }

  /** `host:port`, until the relay is closed. */
  get address(): string {
    return `${HOST}:${(this.#server.address() as AddressInfo).port}`;
  }

  #accept(inbound: Socket): void {
    if (this.isRefusing) {
      inbound.destroy();
      return;
    }
    const outbound = connect({ host: HOST, port: this.#targetPort, noDelay: true });
    const pair = { inbound, outbound };
    this.#pairs.add(pair);
    const end = (): void => {
      inbound.destroy();
      outbound.destroy();
      this.#pairs.delete(pair);
    };
    // After an orderly end of the target, the pipe first delivers its last bytes.
    inbound.on('error', end).on('close', end).pipe(outbound.on('error', end)).pipe(inbound);
  }

  /**
   * Closes the connection that the target knows as `peer`, or all of them, and discards what has not been forwarded.
   * Returns whether there was one.
   */
  drop(peer?: string): boolean {
    const pairs = [...this.#pairs].filter(
      ({ outbound }) => peer === undefined || peer === `${HOST}:${outbound.localPort}`,
    );
    for (const { inbound, outbound } of pairs) {
      inbound.destroy();
      outbound.destroy();
    }
    return pairs.length > 0;
  }

  close(): void {
    this.#server.close();
    this.drop();
  }
}
