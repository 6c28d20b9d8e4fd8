import { expect, it } from 'vitest';
import { checkOwnUrls, checkResolvedOwnUrls } from './own-urls.js';

const HOSTS: Readonly<Record<string, readonly string[]>> = {
  short: ['10.0.0.1', '::1'],
  'short.long': ['10.0.0.1'],
  other: ['10.0.0.2'],
};

/** The first `failures` lookups fail. Resolves with the number of lookups. */
async function check(listed: string, advertised: string, failures = 0): Promise<number> {
  const peers = { name: 'a', initialCluster: [{ name: 'a', peerUrls: [listed] }], advertisePeerUrls: [advertised] };
  let lookups = 0;
  const addressesOf = async (host: string) => (++lookups > failures && HOSTS[host]) || Promise.reject(new Error(host));
  checkOwnUrls(peers);
  await checkResolvedOwnUrls(peers, { addressesOf, timeoutMs: failures > 0 ? 10_000 : 0, retryMs: 1 });
  return lookups;
}

it.each([
  ['http://short:1', 'http://10.0.0.1:1', 1],
  ['http://short:1', 'http://short.long:1', 2],
  ['http://[0:0::1]:1', 'http://short:1', 1],
  ['http://[0:0::1]:1', 'http://[::1]:1', 0],
  ['http://unknown:1', 'http://unknown:1', 0],
  ['unix:///run/a', 'unix:///run/a', 0],
])('%s and %s are the same member', async (listed, advertised, lookups) => {
  expect(await check(listed, advertised)).toBe(lookups);
});

it.each([
  ['http://other:1', 'http://10.0.0.1:1', '(other resolves to 10.0.0.2)'],
  ['http://unknown:1', 'http://10.0.0.1:1', '(unknown resolves to no address)'],
  ['http://short:2', 'http://10.0.0.1:1', 'but missing from'],
  ['https://short:1', 'http://10.0.0.1:1', 'but missing from'],
  ['unix://short:1', 'unix://10.0.0.1:1', 'but missing from'],
])('%s and %s are different members', async (listed, advertised, message) => {
  await expect(check(listed, advertised)).rejects.toThrow(message);
});

it('waits for a name that does not resolve yet', async () => {
  expect(await check('http://short:1', 'http://10.0.0.1:1', 3)).toBe(4);
});
