// Keeps a fixed number of requests in flight. It uses callbacks, which cost less CPU than promises.

import type { Sample } from '../rows/row.js';
import type { Receiver } from './call.js';
import type { Connection } from './connection.js';
import { sampleSince } from './loops.js';
import type { Requests } from './requests.js';

export interface Caller {
  readonly connection: Connection;
  readonly requests: Requests;
}

/** Each caller sends its next request when it has a response. Rejects at the first error or wrong response. */
export async function closedLoop(callers: readonly Caller[], seconds: number): Promise<Sample> {
  const latencies: number[] = [];
  const start = performance.now();
  const end = start + seconds * 1_000;
  const run = ({ connection, requests }: Caller): Promise<void> =>
    new Promise((resolve, reject) => {
      let sentAt = performance.now();
      let responses = 0;
      const receiver: Receiver = {
        onMessage: (response) => {
          requests.check(response);
          responses++;
        },
        onEnd: (error) => {
          if (error !== undefined || responses !== 1)
            return reject(error ?? new Error(`${requests.path} returned ${responses} responses`));
          const now = performance.now();
          latencies.push(now - sentAt);
          if (now >= end) return resolve();
          sentAt = now;
          responses = 0;
          connection.call(requests.path, requests.next(), receiver);
        },
      };
      connection.call(requests.path, requests.next(), receiver);
    });
  await Promise.all(callers.map(run));
  return sampleSince(start, latencies);
}
