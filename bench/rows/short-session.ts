import { type Client, Code, type RpcError, type Session } from '../../src/client/index.js';

/**
 * Opens a session that expires soon after its connection closes. etcd lacks these, so it gets its shortest lease,
 * of 2 s.
 */
export function briefSession({ lease }: Client, ttlSeconds: number, graceMs: number): Promise<Session> {
  return lease.session(ttlSeconds, { graceMs }).catch((error: RpcError) => {
    if (error.code !== Code.unimplemented) throw error;
    return lease.session(2);
  });
}
