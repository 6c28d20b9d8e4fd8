// Implements puts with a TTL. Each put gets its own lease, which is never renewed.

import { createHash } from 'node:crypto';
import { KVService, LeaseService, type PutRequestInit, type PutResponse } from '../../../proto/gen/rpc.js';
import { Code, errors, RpcError } from '../../errors.js';
import type { Connection } from '../connection/connection.js';
import type { CallOptions } from '../connection/options.js';
import { sharingTimeout } from '../connection/serial.js';

const SALT_MAX = 2 ** 31 - 1;

/** Computes the lower 32 bits of a lease ID, which identify the key. `salt` is the random upper half. */
function keyHash(key: Uint8Array, salt: number): bigint {
  return BigInt(createHash('sha256').update(`${salt}/`).update(key).digest().readUInt32BE(0));
}

function newLease(key: Uint8Array, random: number): bigint {
  const salt = 1 + Math.floor(random * SALT_MAX);
  return (BigInt(salt) << 32n) | keyHash(key, salt);
}

/** Whether `putExpiring`, in any client, created this lease for this key. If so, no other key is attached to it. */
const isLeaseOfKey = (lease: bigint, key: Uint8Array): boolean =>
  lease > 0n && (lease & 0xffff_ffffn) === keyHash(key, Number(lease >> 32n));

/** Whether the server rejected the request, which shows that the server is reachable. */
const isRefused = ({ code }: RpcError): boolean =>
  code !== Code.deadlineExceeded && code !== Code.canceled && code !== Code.unavailable;

/**
 * Writes `put.key` with a new lease of `ttlSeconds`, and revokes the lease of an earlier such put of the key. If the
 * put fails, the new lease is revoked, which also deletes the key if it was written.
 */
export async function putExpiring(
  connection: Connection,
  put: PutRequestInit & { readonly key: Uint8Array },
  ttlSeconds: number,
  options: CallOptions,
): Promise<PutResponse> {
  const { environment } = connection;
  const { key } = put;
  const lease = newLease(key, environment.random());
  // Revoking a lease and granting one with a chosen ID are both idempotent, so they are retried like reads.
  const revoke = (ID: bigint): Promise<void> =>
    connection.unary(LeaseService.leaseRevoke, { ID }, 'read').then(
      () => {},
      () => {}, // The lease expires anyway.
    );
  const remainingOptions = sharingTimeout(environment, options);
  try {
    await connection
      .unary(LeaseService.leaseGrant, { TTL: ttlSeconds, ID: lease }, 'read', options)
      .catch((error: RpcError) => {
        if (!errors.leaseExists.is(error)) throw error;
      });
    const success = [{ requestRange: { key, keysOnly: true } }, { requestPut: { ...put, lease } }];
    const { header, responses } = await connection.unary(KVService.txn, { success }, 'once', remainingOptions());
    const previousLease = responses[0]?.responseRange?.kvs[0]?.lease ?? 0n;
    if (previousLease !== lease && isLeaseOfKey(previousLease, key)) void revoke(previousLease);
    return { header, prevKv: responses[1]?.responsePut?.prevKv };
  } catch (error) {
    const revoked = revoke(lease);
    if (error instanceof RpcError && isRefused(error)) await revoked;
    throw error;
  }
}
