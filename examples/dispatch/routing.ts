// Sends each ride to the leader of its cell over HTTP. The library's router finds the leader, and repeats the
// ride until a leader has assigned it.

import { once } from 'node:events';
import { Agent, createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { Owner, OwnerRouter } from '../../src/client/index.js';
import { resourceOf } from './keys.js';
import type { Ride } from './rides.js';

const ASSIGNED = 204;
const BAD_REQUEST = 400;
const FORBIDDEN = 403;
const MISDIRECTED = 421;
/** A service recognises a repeated call for five minutes. The demo's own waits end a stalled run long before this. */
const RIDE_TIMEOUT_MS = 240_000;

/** Listens on a loopback port, and resolves to its address. `assign` resolves to whether the ride has a driver. */
export async function serveRides(assign: (ride: Ride) => Promise<boolean>): Promise<string> {
  const server = createServer(async (incoming, response) => {
    // Only a web page sends this header.
    if (incoming.headers.origin !== undefined) return void response.writeHead(FORBIDDEN).end();
    response.statusCode = await json(incoming)
      .then((ride) => assign(ride as Ride))
      .then(
        (isAssigned) => (isAssigned ? ASSIGNED : MISDIRECTED),
        () => BAD_REQUEST,
      );
    response.end();
  });
  // The server alone does not keep the process alive.
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export class RideRouter {
  readonly #router: Pick<OwnerRouter, 'send' | 'close'>;
  readonly #agent = new Agent({ keepAlive: true });

  constructor(router: Pick<OwnerRouter, 'send' | 'close'>) {
    this.#router = router;
  }

  /** Resolves when the ride is assigned. */
  send(ride: Ride): Promise<void> {
    const post = ({ address }: Owner, signal: AbortSignal) => this.#post(address, ride, signal);
    return this.#router.send(resourceOf(ride.cell), post, { timeoutMs: RIDE_TIMEOUT_MS });
  }

  #post(address: string, ride: Ride, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      request(address, { method: 'POST', agent: this.#agent, signal }, (response) => {
        if (response.resume().statusCode === ASSIGNED) resolve();
        else reject(new Error(`the leader responded with status ${response.statusCode}`));
      })
        .on('error', reject)
        .end(JSON.stringify(ride));
    });
  }

  close(): void {
    this.#router.close();
    this.#agent.destroy();
  }
}
