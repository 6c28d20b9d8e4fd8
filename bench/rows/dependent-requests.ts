// Workloads in which a request depends on an earlier response: compare-and-set, locks and keep-alives.

import { CompareResult, CompareTarget, KVService, LeaseService } from '../../proto/gen/rpc.js';
import { LockService } from '../../proto/gen/v3lock.js';
import { runLoops } from '../load/loops.js';
import { UnaryClient } from '../load/unary-client.js';
import { WireClient } from '../load/wire-client.js';
import type { Row, RowContext, Sample } from './row.js';

const VALUE = Buffer.alloc(256, 'v');
const CONNECTIONS_PER_NODE = 2;
const unary = (endpoint: string): UnaryClient => new UnaryClient(endpoint);
const streaming = (endpoint: string): WireClient => new WireClient(endpoint);

/** Runs `work` in `callers` loops over a few connections to each node until the time is over. */
async function loops<C extends { close(): void }>(
  { endpoints, seconds }: RowContext,
  callers: number,
  connect: (endpoint: string) => C,
  work: (client: C, caller: number) => Promise<() => Promise<void>>,
): Promise<Sample> {
  const clients = Array.from({ length: CONNECTIONS_PER_NODE * endpoints.length }, (_, i) =>
    connect(endpoints[i % endpoints.length] as string),
  );
  try {
    const steps = await Promise.all(
      Array.from({ length: callers }, (_, i) => work(clients[i % clients.length] as C, i)),
    );
    return await runLoops(steps, seconds);
  } finally {
    for (const client of clients) client.close();
  }
}

/** A transaction that writes the key if it is unchanged. Each caller has its own key, so every transaction succeeds. */
const cas =
  (run: number, readFirst: boolean) =>
  async (client: UnaryClient, caller: number): Promise<() => Promise<void>> => {
    const key = Buffer.from(`bench-${run}-${caller}/cas`);
    const first = await client.unary(KVService.put, { key, value: VALUE });
    let modRevision = first.header?.revision ?? 0;
    return async () => {
      if (readFirst) modRevision = (await client.unary(KVService.range, { key })).kvs[0]?.modRevision ?? 0;
      const response = await client.unary(KVService.txn, {
        compare: [{ key, target: CompareTarget.MOD, result: CompareResult.EQUAL, modRevision }],
        success: [{ requestPut: { key, value: VALUE } }],
      });
      if (!response.succeeded) throw new Error('a compare-and-set without contention failed');
      modRevision = response.header?.revision ?? 0;
    };
  };

/**
 * A transaction of two puts. Their keys hash to the same partition or, with `apart`, are hashed separately, so that
 * they may be in different partitions.
 */
const pair =
  (run: number, apart: boolean) =>
  async (client: UnaryClient, caller: number): Promise<() => Promise<void>> => {
    const name = (i: number): string =>
      apart ? `bench-${run}-${caller}-${i}/pair` : `bench-${run}-${caller}/pair-${i}`;
    const success = [0, 1].map((i) => ({ requestPut: { key: Buffer.from(name(i)), value: VALUE } }));
    return async () => void (await client.unary(KVService.txn, { success }));
  };

const LOCK_NAMES = 1_000;

const lockAndUnlock = async (client: UnaryClient, caller: number): Promise<() => Promise<void>> => {
  const { ID: lease } = await client.unary(LeaseService.leaseGrant, { TTL: 600 });
  let n = caller * 7_919;
  return async () => {
    n += 613;
    const { key } = await client.unary(LockService.lock, { name: Buffer.from(`bench-lock-${n % LOCK_NAMES}`), lease });
    await client.unary(LockService.unlock, { key });
  };
};

/** Each caller renews one lease on its own stream, sending the next renewal as soon as the response arrives. */
const keepAlive = async (client: WireClient): Promise<() => Promise<void>> => {
  const { ID } = await client.unary(LeaseService.leaseGrant, { TTL: 600 });
  let onRenewed: (() => void) | undefined;
  let failed: ((error: Error) => void) | undefined;
  const stream = client.stream(LeaseService.leaseKeepAlive, (response) => {
    if (response.TTL > 0) onRenewed?.();
    else failed?.(new Error('a lease was lost'));
  });
  return () =>
    new Promise((resolve, reject) => {
      onRenewed = resolve;
      failed = reject;
      stream.send({ ID });
    });
};

export const dependentRows: readonly Row[] = [
  { name: 'cas64', title: 'CAS txn, 64 callers', run: (c) => loops(c, 64, unary, cas(c.run, false)) },
  { name: 'getcas64', title: 'get + CAS txn, 64 callers', run: (c) => loops(c, 64, unary, cas(c.run, true)) },
  {
    name: 'pair64',
    title: 'txn of two puts in one slot, 64 callers',
    run: (c) => loops(c, 64, unary, pair(c.run, false)),
  },
  {
    name: 'apart64',
    title: 'txn of two puts in different slots, 64 callers',
    run: (c) => loops(c, 64, unary, pair(c.run, true)),
  },
  { name: 'lock64', title: 'lock + unlock, 1,000 names, 64 workers', run: (c) => loops(c, 64, unary, lockAndUnlock) },
  { name: 'keepalive64', title: 'lease keep-alive, 64 in flight', run: (c) => loops(c, 64, streaming, keepAlive) },
];
