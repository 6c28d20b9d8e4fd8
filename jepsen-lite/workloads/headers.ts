import { AuthService } from '../../proto/gen/auth.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import {
  KVService,
  LeaseService,
  MaintenanceService,
  type ResponseHeader,
  type WatchResponse,
  WatchService,
} from '../../proto/gen/rpc.js';
import { ElectionService } from '../../proto/gen/v3election.js';
import { LockService } from '../../proto/gen/v3lock.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import type { Connection } from '../../src/client/connection/connection.js';
import type { Client } from '../../src/client/index.js';
import { RpcError } from '../../src/errors.js';
import { checkHeaders, type HeaderOutput, type HeaderPromise } from '../checkers/headers.js';
import { Exchange } from './exchange.js';
import { reachesSequencer } from './fault-classes.js';
import { NoEffect, operate, workload } from './operate.js';
import type { Worker, World } from './types.js';

const PREFIXES = 6;
const TTL_SECONDS = 600;
/** The share of maintenance steps that begin a snapshot. A member serves only a few at once. */
const SNAPSHOT_SHARE = 0.1;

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

const nameOf = ({ path }: { readonly path: string }): string => path.replace(/.*\//, '');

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
    await operate(world, worker, nameOf(method), null, 'read', async () => {
      response = await client.call(method, request, 'write');
      const revision = response.header?.revision ?? 0;
      const change = changed && (await observe(client, changed, revision));
      return { promise, revision, ...(change && { change }) };
    });
    return response;
  };

/** The header of a stream's response and the keys that it shows. Undefined for a response without a revision. */
type Reading = { header: ResponseHeader | undefined; kvs?: readonly (KeyValue | undefined)[] } | undefined;

/** Sends `request`, if any, and records the next response. Resolves to false if there is none. */
type Next<ReqInit> = (promise: HeaderPromise, request?: ReqInit) => Promise<boolean>;

/** Returns a function that runs `use` on a new stream. Each response is an operation of its own. */
const streamerOf =
  (world: World, worker: Worker, connection: Connection) =>
  async <Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    read: (response: Res) => Reading,
    use: (next: Next<ReqInit>) => Promise<unknown>,
  ): Promise<void> => {
    const exchange = new Exchange(connection, method);
    const record = async (promise: HeaderPromise, request: ReqInit | undefined): Promise<HeaderOutput> => {
      const reading = read(await exchange.next(request));
      if (reading === undefined) throw new NoEffect('the response has no revision');
      const shown = Math.max(0, ...(reading.kvs ?? []).map((kv) => kv?.modRevision ?? 0));
      return { promise, revision: reading.header?.revision ?? 0, shown };
    };
    const next: Next<ReqInit> = async (promise, request) =>
      (await operate(world, worker, nameOf(method), null, 'read', () => record(promise, request))) !== undefined;
    await use(next).finally(() => exchange.close());
  };

/** As in etcd, a response with which the server cancels a watch may have no revision. */
const readWatch = ({ header, events, compactRevision, cancelReason }: WatchResponse): Reading =>
  compactRevision !== 0 || cancelReason !== '' ? undefined : { header, kvs: events.map(({ kv }) => kv) };

const readHeader = ({ header }: NonNullable<Reading>): Reading => ({ header });

// RPCs that would disturb the other workloads of a run, such as Compact, are checked in test/sim/kv/every-header.long.test.ts.
export const headers = workload(
  'headers',
  'RPCs and streams on keys, watches, leases, locks, elections and status: each header has the revision that its RPC promises',
  4,
  (world, clients) => {
    const connections = clients.map((_, i) => world.connection(`c${i}`));
    const isSingle = world.partitions === 1;
    const ofRead: HeaderPromise = isSingle || reachesSequencer(world) ? 'current' : 'known';
    const ofLog: HeaderPromise = isSingle ? 'current' : 'known';
    let next = 0;
    type Call = ReturnType<typeof callerOf>;
    type Stream = ReturnType<typeof streamerOf>;
    type Script = (call: Call, key: Buffer, stream: Stream) => Promise<unknown>;

    // The model checks the headers of transactions and deletions. Reads are also compared with the other RPCs here.
    const keys: Script = async (call, key, stream) => {
      if (!(await call(KVService.put, { key }, 'exact', { kind: 'put', key }))) return;
      await call(KVService.range, { key }, ofRead);
      await stream(
        KVService.rangeStream,
        ({ rangeResponse }) => rangeResponse ?? { header: undefined },
        (next) => next(ofRead, { key }),
      );
    };

    // As in etcd, a member serves watches from its own state, which may lag.
    const watches: Script = async (call, key, stream) => {
      await stream(WatchService.watch, readWatch, async (next) => {
        if (!(await next('known', { createRequest: { key } }))) return;
        if (!(await call(KVService.put, { key }, 'exact')) || !(await next('known'))) return;
        if (await next('known', { progressRequest: {} })) await next('known', { cancelRequest: { watchId: 0 } });
      });
    };

    /** Runs `use` with a new lease that has `key`, and revokes the lease. */
    const withLease =
      (use: (call: Call, name: Buffer, lease: bigint, stream: Stream) => Promise<unknown>): Script =>
      async (call, key, stream) => {
        const { ID } = (await call(LeaseService.leaseGrant, { TTL: TTL_SECONDS }, ofLog)) ?? {};
        if (ID === undefined || !(await call(KVService.put, { key, lease: ID }, 'exact'))) return;
        await use(call, Buffer.from(`${key}-name`), ID, stream);
        // A lease with keys in other partitions is revoked in steps, and its header comes from after the last.
        await call(LeaseService.leaseRevoke, { ID }, isSingle ? 'exact' : ofRead, { kind: 'delete', key });
      };

    const scripts: readonly Script[] = [
      keys,
      watches,
      withLease(async (call, _, ID, stream) => {
        await stream(LeaseService.leaseKeepAlive, readHeader, (next) => next('known', { ID }));
        await call(LeaseService.leaseTimeToLive, { ID }, 'known');
        await call(LeaseService.leaseLeases, {}, 'known');
      }),
      withLease(async (call, name, lease) => {
        const { key } = (await call(LockService.lock, { name, lease }, ofLog)) ?? {};
        if (key !== undefined) await call(LockService.unlock, { key }, 'exact', { kind: 'delete', key });
      }),
      withLease(async (call, name, lease, stream) => {
        const { leader } = (await call(ElectionService.campaign, { name, lease }, ofLog)) ?? {};
        if (leader === undefined) return;
        const { key } = leader;
        await call(ElectionService.leader, { name }, ofRead);
        await stream(
          ElectionService.observe,
          ({ header, kv }) => ({ header, kvs: [kv] }),
          async (next) => {
            const isObserving = await next(ofRead, { name });
            const proclaimed = await call(ElectionService.proclaim, { leader }, 'exact', { kind: 'put', key });
            if (isObserving && proclaimed) await next('known');
          },
        );
        await call(ElectionService.resign, { leader }, 'exact', { kind: 'delete', key });
      }),
      async (call, _, stream) => {
        await call(MaintenanceService.status, {}, 'known');
        await call(MaintenanceService.hashKV, {}, 'known');
        await call(AuthService.authStatus, {}, 'known');
        if (world.random.float() >= SNAPSHOT_SHARE) return;
        await stream(MaintenanceService.snapshot, readHeader, (next) => next('known', {}));
      },
    ];
    return {
      step(worker, client) {
        const key = Buffer.from(`headers-${world.random.below(PREFIXES)}/${next++}`);
        const stream = streamerOf(world, worker, connections[worker.number] as Connection);
        return (scripts[world.random.below(scripts.length)] as Script)(callerOf(world, worker, client), key, stream);
      },
      check: (history) => [checkHeaders(history)],
    };
  },
);
