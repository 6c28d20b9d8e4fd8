import { expect, it } from 'vitest';
import { LeaseSample } from './lease-sample.js';
import type { SourceControl } from './source-control.js';

const { signal } = new AbortController();
const QUIET_MS = 25_000;

interface Lease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly leftAt: (seconds: number) => number;
}

const renewed = (id: number, ttlSeconds: number): Lease => ({
  id: BigInt(id),
  ttlSeconds,
  leftAt: (seconds) => ttlSeconds - ((seconds + 0.1) % (ttlSeconds / 3)),
});

/** The source never gets round to revoking it, and reports 0 from its deadline on. */
const abandoned = (id: number, ttlSeconds: number): Lease => ({
  id: BigInt(id),
  ttlSeconds,
  leftAt: (seconds) => Math.max(0, ttlSeconds - 0.1 - seconds),
});

const many = (count: number, ttlSeconds: number): Lease[] =>
  Array.from({ length: count }, (_, i) => abandoned(100 + i, ttlSeconds));

/** Samples the leases before and after the quiet period. The source reports 400 per second, as from 80 ms away. */
async function check(leases: readonly Lease[]) {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const byId = new Map(leases.map((lease) => [lease.id, lease]));
  const timesOf = (id: bigint) => {
    const { ttlSeconds, leftAt } = byId.get(id) as Lease;
    nowMs += 2.5;
    return [id, { ttlSeconds, leftSeconds: Math.floor(leftAt(nowMs / 1_000)) }] as const;
  };
  const control: SourceControl = {
    leaseTimes: async (ids) => new Map(ids.map(timesOf)),
    fence: async () => true,
    close: () => {},
  };
  const sample = await LeaseSample.take(control, leases, clock, signal);
  nowMs += QUIET_MS;
  return { ...(await sample.compare(signal)), omitted: sample.omitted, spentMs: nowMs - QUIET_MS };
}

it.each([1, 2, 3, 10, 60])('detects the renewals of a lease of %i s', async (ttlSeconds) => {
  expect((await check([renewed(1, ttlSeconds)])).renewed).toBe(1n);
});

it.each([2, 10, 60])('does not take an abandoned lease of %i s for a renewed one', async (ttlSeconds) => {
  expect(await check([abandoned(1, ttlSeconds)])).toMatchObject({ renewed: undefined, undecided: 0, omitted: 0 });
});

it('limits its time, and counts the leases that it leaves out', async () => {
  const { renewed, undecided, omitted, spentMs } = await check(many(20_000, 3_600));
  expect([renewed, undecided + omitted]).toEqual([undefined, 20_000]);
  expect(spentMs).toBeLessThan(12_000);
});

it('finds a short lease that is renewed among many long ones', async () => {
  expect((await check([...many(20_000, 3_600), renewed(1, 60)])).renewed).toBe(1n);
});
