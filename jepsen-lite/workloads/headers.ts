import { KVService, LeaseService, MaintenanceService, type ResponseHeader } from '../../proto/gen/rpc.js';
import { ElectionService } from '../../proto/gen/v3election.js';
import { LockService } from '../../proto/gen/v3lock.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import type { Client } from '../../src/client/index.js';
import { RpcError } from '../../src/errors.js';
import { checkHeaders, type HeaderOutput, type HeaderPromise } from '../checkers/headers.js';
import { operate, workload } from './operate.js';
import { reachesSequencer } from './revision.js';
import type { Worker, World } from './types.js';

const PREFIXES = 6;
const TTL_SECONDS = 600;

interface Change {
  readonly kind: 'put' | 'delete';
  readonly key: Uint8Array;
}

/** Reads a key at the revision of its change and just before it. Undefined if a read fails. */
async function observe({ kv }: Client, { kind, key }: Change, revision: number): Promise<HeaderOutput['change']> {
  const modRevisionAt = async (at: number): Promise<number> => (await kv.get(key, { revision: at }))?.modRevision ?? 0;
  try {
    return { kind, at: await modRevisionAt(revision), before: await modRevisionAt(revision - 1) };
  } catch (error) {
    if (error instanceof RpcError) return undefined;
    throw error;
  }
}

/** Returns a function that makes and records one call. It resolves to undefined if the call fails. */
const callerOf =
  (world: World, worker: Worker, client: Client) =>
  async <Req, ReqInit, Res extends { header: ResponseHeader | undefined }, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: NoInfer<ReqInit>,
    promise: HeaderPromise,
    changed?: Change,
  ): Promise<Res | undefined> => {
    let response: Res | undefined;
    await operate(world, worker, method.path.replace(/.*\//, ''), null, 'read', async () => {
      response = await client.call(method, request, 'write');
      const revision = response.header?.revision ?? 0;
      const change = changed && (await observe(client, changed, revision));
      return { promise, revision, ...(change && { change }) };
    });
    return response;
  };

export const headers = workload(
  'headers',
  'the unary RPCs on keys, leases, locks, elections and status: each header has the revision that its RPC promises',
  4,
  (world) => {
    const isSingle = world.partitions === 1;
    const ofRead: HeaderPromise = isSingle || reachesSequencer(world) ? 'current' : 'known';
    const ofLog: HeaderPromise = isSingle ? 'current' : 'known';
    let next = 0;
    type Call = ReturnType<typeof callerOf>;
    type Script = (call: Call, key: Buffer) => Promise<unknown>;

    const keys: Script = async (call, key) => {
      if (!(await call(KVService.put, { key }, 'exact', { kind: 'put', key }))) return;
      await call(KVService.range, { key }, ofRead);
      await call(KVService.txn, { success: [{ requestRange: { key } }] }, ofRead);
      if (!(await call(KVService.txn, { success: [{ requestPut: { key } }] }, 'exact', { kind: 'put', key }))) return;
      await call(KVService.deleteRange, { key }, 'exact', { kind: 'delete', key });
    };

    /** Runs `use` with a new lease that has `key`, and revokes the lease. */
    const withLease =
      (use: (call: Call, name: Buffer, lease: bigint) => Promise<unknown>): Script =>
      async (call, key) => {
        const { ID } = (await call(LeaseService.leaseGrant, { TTL: TTL_SECONDS }, ofLog)) ?? {};
        if (ID === undefined || !(await call(KVService.put, { key, lease: ID }, 'exact'))) return;
        await use(call, Buffer.from(`${key}-name`), ID);
        // A lease with keys in other partitions is revoked in steps, and its header comes from after the last.
        await call(LeaseService.leaseRevoke, { ID }, isSingle ? 'exact' : ofRead, { kind: 'delete', key });
      };

    const scripts: readonly Script[] = [
      keys,
      withLease(async (call, _, ID) => {
        await call(LeaseService.leaseTimeToLive, { ID }, 'known');
        await call(LeaseService.leaseLeases, {}, 'known');
      }),
      withLease(async (call, name, lease) => {
        const { key } = (await call(LockService.lock, { name, lease }, ofLog)) ?? {};
        if (key !== undefined) await call(LockService.unlock, { key }, 'exact', { kind: 'delete', key });
      }),
      withLease(async (call, name, lease) => {
        const { leader } = (await call(ElectionService.campaign, { name, lease }, ofLog)) ?? {};
        if (leader === undefined) return;
        const { key } = leader;
        await call(ElectionService.leader, { name }, ofRead);
        await call(ElectionService.proclaim, { leader }, 'exact', { kind: 'put', key });
        await call(ElectionService.resign, { leader }, 'exact', { kind: 'delete', key });
      }),
      async (call) => {
        await call(MaintenanceService.status, {}, 'known');
        await call(MaintenanceService.hashKV, {}, 'known');
      },
    ];
    return {
      step(worker, client) {
        const key = Buffer.from(`headers-${world.random.below(PREFIXES)}/${next++}`);
        return (scripts[world.random.below(scripts.length)] as Script)(callerOf(world, worker, client), key);
      },
      check: (history) => [checkHeaders(history)],
    };
  },
);
