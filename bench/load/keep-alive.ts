// Renews a lease over its own stream.

import { LeaseService } from '../../proto/gen/rpc.js';
import type { Connection } from './connection.js';

/** Grants a lease and returns a function that renews it. Only one renewal may be in flight. */
export async function keepAlive(connection: Connection): Promise<() => Promise<void>> {
  const { ID } = await connection.unary(LeaseService.leaseGrant, { TTL: 600 });
  let pending: { resolve(): void; reject(error: Error): void } | undefined;
  let failure: Error | undefined;
  const stream = connection.stream(
    LeaseService.leaseKeepAlive,
    ({ TTL }) => (TTL > 0 ? pending?.resolve() : pending?.reject(new Error('a lease was lost'))),
    (error) => {
      failure = error ?? new Error('a keep-alive stream ended');
      pending?.reject(failure);
    },
  );
  return () =>
    new Promise((resolve, reject) => {
      if (failure !== undefined) return reject(failure);
      pending = { resolve, reject };
      stream.send({ ID });
    });
}
