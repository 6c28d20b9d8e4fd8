// Uses the server's lock services directly, as a client without a lock library would.

import { type LockAcquireRequestInit, LockKind, LocksService } from '../../proto/gen/hexkeep.js';
import { LockService } from '../../proto/gen/v3lock.js';
import { type Client, type Session, when } from '../../src/client/index.js';
import { Code, RpcError } from '../../src/errors.js';
import type { Holding } from './turns.js';

/**
 * Abandons the session if the call fails. The server may still be processing the call, and its key then expires with
 * the lease.
 */
async function orAbandon<T>(session: Session, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    session.abandon();
    throw error;
  }
}

/** Acquires a lock through etcd's v3lock service. */
export const byService = (client: Client, name: string, session: Session, timeoutMs: number): Promise<Holding> =>
  orAbandon(session, async () => {
    const request = { name: Buffer.from(name), lease: session.lease };
    const { key } = await client.call(LockService.lock, request, 'write', { timeoutMs });
    const found = await client.kv.get(key);
    if (found === undefined) throw new RpcError(Code.aborted, 'the lock was lost again');
    return holding(session, key, found.createRevision, () => client.call(LockService.unlock, { key }, 'write'));
  });

type LockRequest = Omit<LockAcquireRequestInit, 'name' | 'lease' | 'kind'> & {
  readonly name: string;
  readonly kind: 'SEMAPHORE' | 'SHARED' | 'EXCLUSIVE';
};

/**
 * Acquires a kind of lock that etcd lacks, through hexkeep.v1.Locks. Resolves to undefined if a try-lock found it
 * taken.
 */
export const byKind = (
  client: Client,
  wish: LockRequest,
  session: Session,
  timeoutMs: number,
): Promise<Holding | undefined> =>
  orAbandon(session, async () => {
    const request = { ...wish, name: Buffer.from(wish.name), kind: LockKind[wish.kind], lease: session.lease };
    const { acquired, key, token } = await client.call(LocksService.acquire, request, 'write', { timeoutMs });
    if (!acquired) return undefined;
    return holding(session, key, token, () => client.call(LocksService.release, { key, token }, 'read'));
  });

function holding(session: Session, key: Uint8Array, token: number, unlock: () => Promise<unknown>): Holding {
  const over = new AbortController();
  const end = (): void => over.abort();
  if (session.signal.aborted) end();
  else session.signal.addEventListener('abort', end, { once: true });
  return {
    token,
    signal: over.signal,
    get held() {
      return !over.signal.aborted && session.alive;
    },
    guard: () => when.held({ key, token }),
    async release() {
      end();
      await orAbandon(session, unlock);
    },
  };
}
