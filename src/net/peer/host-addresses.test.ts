import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { limits } from '../../limits.js';
import { HostAddresses } from './host-addresses.js';

let address: string | undefined;
let lookupMs: number;
let lookups: number;
let hosts: HostAddresses;

beforeEach(() => {
  vi.useFakeTimers();
  [address, lookupMs, lookups] = ['10.0.0.1', 6_000, 0];
  hosts = new HostAddresses(async () => {
    lookups++;
    await new Promise((resolve) => setTimeout(resolve, lookupMs));
    if (address === undefined) throw new Error('ENOTFOUND');
    return [{ address, family: 4 }];
  });
});
afterEach(() => void vi.useRealTimers());

/** What a connection attempt that gives up after `waitMs` gets. */
async function attempt(waitMs: number): Promise<unknown> {
  let outcome: unknown = 'timeout';
  hosts.lookup('peer.test', {}, (error, found) => {
    outcome = error?.message ?? found;
  });
  await vi.advanceTimersByTimeAsync(waitMs);
  return outcome;
}

it('shares a slow lookup between attempts, and gives its result to later ones', async () => {
  expect([await attempt(2_500), await attempt(2_500), lookups]).toEqual(['timeout', 'timeout', 1]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([await attempt(limits.peerLookupWaitMs), lookups]).toEqual(['10.0.0.1', 2]);
});

it('follows a changed address: at once if lookups are quick, and otherwise after one lookup', async () => {
  await attempt(lookupMs);
  address = '10.0.0.2';
  expect([await attempt(lookupMs), await attempt(lookupMs)]).toEqual(['10.0.0.1', '10.0.0.2']);
  [address, lookupMs] = ['10.0.0.3', 5];
  expect(await attempt(lookupMs)).toBe('10.0.0.3');
});

it('forgets the address of a name that no longer resolves', async () => {
  await attempt(lookupMs);
  address = undefined;
  expect([await attempt(lookupMs), await attempt(lookupMs)]).toEqual(['10.0.0.1', 'ENOTFOUND']);
});
