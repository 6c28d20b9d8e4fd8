// A split finishes while clients keep writing, and none of their writes fails (rule I6).

import { expect, it } from 'vitest';
import { KEYS, leavesInSplit, SplittingCluster } from '../../../jepsen-lite/sim/splitting.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import type { Client } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';

const [FIRST, LAST] = [KEYS.find(leavesInSplit), KEYS.findLast(leavesInSplit)] as [string, string];
const STAYING = KEYS.findLast((key) => !leavesInSplit(key)) as string;

/** `n` counts the writes of all clients. */
type Write = (client: Client, n: number) => Promise<unknown>;

/** Splits while each of `writers` clients writes in a loop. Resolves to whether writes were throttled. */
async function splitWhile(writers: number, pauseMs: number, write: Write): Promise<boolean> {
  const splitting = await SplittingCluster.start(3);
  const { cluster } = splitting;
  let [isOn, wasThrottled, writes] = [true, false, 0];
  const writing = Array.from({ length: writers }, async (_, i) => {
    const client = cluster.client(`writer${i}`, { retryWrites: true });
    while (isOn) await write(client, writes++).then(() => sleep(cluster.world, pauseMs));
  });
  const { routing } = splitting.services().router.system.store;
  routing.onChange(() => {
    wasThrottled ||= routing.table.throttled;
  });
  await splitting.wait(splitting.begin({ slots: { from: 1, to: 2 } }));
  await cluster.world.advance(20);
  await cluster.world.until('the split is over', 3_000, () => !splitting.table.pending);
  isOn = false;
  await splitting.wait(Promise.all(writing));
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
  return wasThrottled;
}

const replace =
  (key: string, bytes: number): Write =>
  ({ kv }) =>
    kv.put(key, Buffer.alloc(bytes), { prevKv: true });

it('finishes during retryable writes of large values, without throttling', async () => {
  expect(await splitWhile(2, 10, replace(LAST, 50_000))).toBe(false);
});

it('throttles writes whose idempotency records accumulate faster than the split copies them', () =>
  withLimits({ idempotencyPageBytes: 1_000 }, async () => {
    expect(await splitWhile(8, 0, replace(LAST, 2_000))).toBe(true);
  }));

it('does not wait for the idempotency records of keys that stay', () =>
  withLimits({ idempotencyPageBytes: 20_000 }, async () => {
    expect(await splitWhile(8, 0, replace(STAYING, 20_000))).toBe(false);
  }));

it('finishes despite a hot key that gets a new lease with every write', async () => {
  const write: Write = async ({ kv, lease }) => kv.put(FIRST, 'alive', { lease: (await lease.grant(60)).id });
  expect(await splitWhile(2, 0, write)).toBe(true);
});

/** Appends a hundred keys after all other keys of the prefix. */
const append =
  (prefix: string): Write =>
  ({ kv }, n) => {
    const keys = Array.from({ length: 100 }, (_, i) => `${prefix}/${`${100 * n + i}`.padStart(8, '0')}`);
    return kv
      .txn()
      .do(...keys.map((key) => ({ requestPut: { key: Buffer.from(key) } })))
      .commit();
  };

it('overtakes writers that append moving keys ahead of the cursor', async () => {
  expect(await splitWhile(2, 10, append(LAST))).toBe(true);
});

it('overtakes writers that append non-moving keys ahead of the cursor, without throttling', () =>
  withLimits({ movePageScanKeys: 100 }, async () => {
    expect(await splitWhile(1, 20, append(STAYING))).toBe(false);
  }));
