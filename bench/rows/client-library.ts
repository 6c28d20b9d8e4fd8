// Workloads that use the client library. It batches requests to Hexkeep on one stream, and sends etcd one RPC per
// request.

import { Client, type Session } from '../../src/client/index.js';
import { BENCH_KEYS, randomBelow, randomValue } from '../load/data.js';
import { runLoops } from '../load/loops.js';
import { fillKeys } from './connections.js';
import type { Row, RowContext, Sample } from './row.js';

const LOCK_NAMES = 1_000;

/** Runs `callers` concurrent loops on one client for the row's duration. `prepare` returns each loop's step. */
async function loops(
  { endpoints, seconds }: RowContext,
  callers: number,
  prepare: (client: Client, caller: number) => Promise<() => Promise<unknown>>,
): Promise<Sample> {
  const client = new Client({ endpoints, callTimeoutMs: 60_000 });
  try {
    const steps = await Promise.all(Array.from({ length: callers }, (_, i) => prepare(client, i)));
    return await runLoops(steps, seconds);
  } finally {
    client.close();
  }
}

const put =
  ({ keys }: RowContext) =>
  async (client: Client): Promise<() => Promise<unknown>> =>
  () =>
    client.kv.put(BENCH_KEYS.at(randomBelow(keys)), randomValue());

const lockAndUnlock = async (client: Client, caller: number): Promise<() => Promise<unknown>> => {
  const session: Session = await client.lease.session(600);
  let n = caller * 7_919;
  return async () => {
    n += 613;
    const lock = await client.lock.acquire(`bench-lock-${n % LOCK_NAMES}`, session);
    await lock.release();
  };
};

export const clientRows: readonly Row[] = [
  ...[64, 1_000].map(
    (n): Row => ({
      name: `cput${n}`,
      title: `put, ${n} in flight in one client`,
      fill: fillKeys,
      run: (c) => loops(c, n, put(c)),
    }),
  ),
  { name: 'clock64', title: 'lock + unlock, 64 at once in one client', run: (c) => loops(c, 64, lockAndUnlock) },
];
