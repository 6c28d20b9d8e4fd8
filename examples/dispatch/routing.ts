// Sends each ride to the leader of its cell over HTTP. The sender finds the leader in its local directory, and repeats the
// ride until a leader has assigned it.

import { once } from 'node:events';
import { Agent, createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { OwnerDirectory } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { resourceOf } from './keys.js';
import type { Ride } from './rides.js';

const ASSIGNED = 204;
const BAD_REQUEST = 400;
const MISDIRECTED = 421;
/** After a failure, the same leader is tried again this much later, unless the directory shows another one before. */
const RETRY_MS = 100;

export interface RoutedRide {
  readonly ride: Ride;
  /** The token of the leader that the sender has looked up. */
  readonly token: number;
}

/** Listens on a loopback port, and resolves to its address. `assign` resolves to whether the ride has a driver. */
export async function serveRides(assign: (routed: RoutedRide) => Promise<boolean>): Promise<string> {
  const server = createServer(async (incoming, response) => {
    response.statusCode = await json(incoming)
      .then((routed) => assign(routed as RoutedRide))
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
  readonly #directory: Pick<OwnerDirectory, 'waitFor' | 'close'>;
  readonly #agent = new Agent({ keepAlive: true });

  constructor(directory: Pick<OwnerDirectory, 'waitFor' | 'close'>) {
    this.#directory = directory;
  }

  /** Resolves when the ride is assigned. Rejects only if the router is closed first. */
  async send(ride: Ride): Promise<void> {
    const resource = resourceOf(ride.cell);
    for (let isAssigned = false; !isAssigned; ) {
      const { address, token } = await this.#directory.waitFor(resource);
      const attempt = new AbortController();
      // A leader that is paused or cut off does not respond, so a new leader gets the ride without waiting for it.
      const replaced = this.#directory.waitFor(resource, { afterToken: token, signal: attempt.signal });
      const responded = this.#post(address, { ride, token }).then(async (isDone) => isDone || pause(RETRY_MS));
      isAssigned = (await Promise.race([responded, replaced])) === true;
      attempt.abort();
    }
  }

  #post(address: string, routed: RoutedRide): Promise<boolean> {
    return new Promise((resolve) => {
      request(address, { method: 'POST', agent: this.#agent }, (response) =>
        resolve(response.resume().statusCode === ASSIGNED),
      )
        .on('error', () => resolve(false))
        .end(JSON.stringify(routed));
    });
  }

  close(): void {
    this.#directory.close();
    this.#agent.destroy();
  }
}
